package node

import (
	"cmp"
	"context"
	"sync"
	"time"

	"gregor/internal/base/vfs"
)

func (n *Node) hangTimeout() time.Duration { return n.live.Load().Millis("log.dir.hang.timeout.ms") }

// maxDiskPatience is the longest time for which one disk delays a change of the metadata.
const maxDiskPatience = 3 * time.Second

// diskPatience is how long work for all disks waits for one of them.
func (n *Node) diskPatience() time.Duration {
	return min(cmp.Or(n.hangTimeout()/5, maxDiskPatience), maxDiskPatience)
}

// hangChanged is called when the disk of a log directory has begun or ceased to hang.
func (n *Node) hangChanged(hung bool) {
	if n.storage.reportFailure.Load() == nil {
		return // the broker does not serve yet, and its first heartbeat tells the controller
	}
	n.member.HeartbeatNow()
	if !hung {
		return
	}
	n.broker.replicas.DiskHangs()
	// No request reaches the disk any more. So after this pause each connection that waits for the disk has been silent for as long.
	silence := n.diskPatience() / 2
	time.Sleep(silence)
	if closed := n.broker.server.Server().CloseStuck(silence); closed > 0 {
		n.log.Info("closed the connections that may wait for a hung disk", "connections", closed)
	}
}

// handoverTime is the new deadline of a stop whose time a hung disk has used up.
const handoverTime = 5 * time.Second

// stopper runs the steps of a stop, and leaves those behind that wait for a hung disk. For their files that is no worse than a crash.
type stopper struct {
	node     *Node
	ctx      context.Context
	metadata *vfs.Watchdog // nil unless the metadata log has a directory of its own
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

// try runs a step, and returns its error unless it is left behind.
func (s *stopper) try(step func(context.Context) error) error {
	ctx := s.ctx
	result := make(chan error, 1)
	go func() { result <- step(ctx) }()
	for {
		select {
		case err := <-result:
			return err
		case <-time.After(s.node.diskPatience() / 2):
		}
		if s.diskHangs() {
			renewed, cancel := context.WithTimeout(context.WithoutCancel(ctx), handoverTime)
			s.ctx = renewed
			s.cancels = append(s.cancels, cancel)
			return nil
		}
	}
}

// do is try for steps without a result, one after the other.
func (s *stopper) do(steps ...func()) {
	for _, step := range steps {
		s.within(func(context.Context) { step() })
	}
}

// within is try for a step without a result.
func (s *stopper) within(step func(context.Context)) {
	_ = s.try(func(ctx context.Context) error {
		step(ctx)
		return nil
	})
}
