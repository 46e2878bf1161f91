package node

import (
	"cmp"
	"context"
	"sync"
	"time"

	"gregor/internal/base/vfs"
)

func (n *Node) hangTimeout() time.Duration { return n.live.Load().Millis("log.dir.hang.timeout.ms") }

// maxDiskTimeout limits how long the broker waits for a slow disk while it applies a metadata
// change.
const maxDiskTimeout = 3 * time.Second

// diskTimeout returns how long an operation that involves all disks waits for a single disk.
func (n *Node) diskTimeout() time.Duration {
	return min(cmp.Or(n.hangTimeout()/5, maxDiskTimeout), maxDiskTimeout)
}

// hangChanged is called when the disk of a log directory has begun or ceased to hang.
func (n *Node) hangChanged(hung bool) {
	if n.storage.reportFailure.Load() == nil {
		return // The broker is still starting. Its first heartbeat will report the disk.
	}
	n.member.HeartbeatNow()
	if !hung {
		return
	}
	n.broker.replicas.DiskHangs()
	// Close the connections that are blocked on the hung disk. A connection counts as blocked if it
	// has made no progress for half the disk timeout. So sleep that long first, to include
	// connections that have only just blocked. None can block during the sleep, because new
	// requests no longer reach the disk.
	silence := n.diskTimeout() / 2
	time.Sleep(silence)
	if closed := n.broker.server.Server().CloseStuck(silence); closed > 0 {
		n.log.Info("closed the connections that may wait for a hung disk", "connections", closed)
	}
}

// handoverTime is the new timeout for the rest of a shutdown, after a step was abandoned because of
// a hung disk.
const handoverTime = 5 * time.Second

// stopper runs the steps of a node's shutdown, and abandons a step that is blocked while a disk
// hangs. That leaves the step's files in no worse a state than a crash would.
type stopper struct {
	node *Node
	ctx  context.Context
	// This watchdog detects a hung metadata directory. It is nil unless that directory is separate
	// from the log directories.
	metadata *vfs.Watchdog
	ended    chan struct{}
	watching sync.WaitGroup
	cancels  []context.CancelFunc
}

func (n *Node) newStopper(ctx context.Context) *stopper {
	s := &stopper{node: n, ctx: ctx, ended: make(chan struct{})}
	if n.storage.metadata != nil && n.plane.Controller() != nil {
		s.metadata = vfs.NewWatchdog(n.disk, n.live.Load().MetadataDir(), n.hangTimeout())
		s.watching.Go(func() { s.metadata.Run(s.ended, func() {}) })
	}
	return s
}

func (s *stopper) close() {
	close(s.ended)
	s.watching.Wait()
	for _, cancel := range s.cancels {
		cancel()
	}
}

func (s *stopper) diskHangs() bool {
	dirs := s.node.storage.dirs
	return s.metadata.Hung() || dirs != nil && len(dirs.Hung()) > 0
}

// try runs one step of the node's shutdown, and returns its error. If the step is slow and a disk
// hangs, try stops waiting for it and returns nil. The remaining steps then get a new deadline.
func (s *stopper) try(step func(context.Context) error) error {
	ctx := s.ctx
	result := make(chan error, 1)
	go func() { result <- step(ctx) }()
	for {
		select {
		case err := <-result:
			return err
		case <-time.After(s.node.diskTimeout() / 2):
		}
		if s.diskHangs() {
			renewed, cancel := context.WithTimeout(context.WithoutCancel(ctx), handoverTime)
			s.ctx = renewed
			s.cancels = append(s.cancels, cancel)
			return nil
		}
	}
}

// do is like try, but runs several steps in order, which take no context and cannot fail.
func (s *stopper) do(steps ...func()) {
	for _, step := range steps {
		s.within(func(context.Context) { step() })
	}
}

// within runs a shutdown step that cannot fail. It stops waiting for the step if a disk hangs.
func (s *stopper) within(step func(context.Context)) {
	_ = s.try(func(ctx context.Context) error {
		step(ctx)
		return nil
	})
}
