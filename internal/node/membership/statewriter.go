package membership

import (
	"context"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/turn"
	"gregor/internal/base/vfs"
	"gregor/internal/base/wake"
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/log/logfile"
)

const (
	// writeDelay is how long changes are collected before they are written to the directories.
	writeDelay = time.Second
	// urgentPause is the minimum time between two background writes of gregor-node.json.
	urgentPause = 50 * time.Millisecond
	// maxKnownDirectories limits how many directories gregor-node.json lists after the node has
	// stopped using them.
	maxKnownDirectories = 256
	// maxUnanswered limits how many unanswered registration attempts gregor-node.json lists.
	maxUnanswered = 32
)

// stateWriter keeps gregor-node.json ([NodeState]) up to date in each directory of a running node.
// Metadata changes never wait for these writes.
//
// If a write fails, the node continues, because it must be able to start on a full disk. That is
// safe: an outdated file only understates how much metadata the node has seen.
type stateWriter struct {
	m *Member

	// The following fields are set during the start, before the background goroutine runs.
	metadataDir logdirs.Dir          // its path is "" if the metadata is in ZooKeeper
	logDirs     func() []logdirs.Dir // nil until the logs are open, and on a node that is not a broker
	image       func() *metadata.Image
	copier      *copier // nil unless the metadata is in ZooKeeper
	started     bool

	urgent  chan struct{} // makes the goroutine skip the delay of writeDelay
	writing turn.Mutex    // held during a write, which may wait for a disk
	written NodeState     // the content last written to disk; guarded by w.writing
	failing map[string]bool
	writers dirWriters

	mu    sync.Mutex
	state NodeState
}

func newStateWriter(m *Member) *stateWriter {
	w := &stateWriter{m: m, state: m.facts.Disks.state().clone(), urgent: make(chan struct{}, 1), failing: map[string]bool{}}
	w.writers = dirWriters{}
	w.state.ClusterID, w.state.NodeID, w.state.ZooKeeper = m.id.ClusterID, m.id.NodeID, m.facts.Settings.ZooKeeper != nil
	w.state.ProcessID, w.state.Stopped, w.state.OlderCopyAccepted = os.Getpid(), false, false
	return w
}

// keepOldVoters records in gregor-node.json which voters wrote the existing metadata log. The node
// may now be configured with different voters. If those never elect a leader, the old list is still
// needed. So keepOldVoters must run before Raft overwrites the list in the quorum-state file.
//
// The other fields of gregor-node.json stay unchanged, because the node may still refuse to start.
func (w *stateWriter) keepOldVoters(own *Directory, ids []int32) {
	voters := w.votersOf(ids)
	w.change(func(m *NodeState) { m.Voters, m.VotersEpoch = voters, own.MetadataLog.LastEpoch })
	kept := NodeState{ClusterID: w.m.id.ClusterID, NodeID: w.m.id.NodeID, DirectoryID: w.metadataDir.ID}
	if own.State != nil {
		kept = *own.State
	}
	if slices.Equal(kept.Voters, voters) && kept.VotersEpoch >= own.MetadataLog.LastEpoch {
		return
	}
	kept.Voters, kept.VotersEpoch = voters, own.MetadataLog.LastEpoch
	w.report(own.Path, WriteNodeState(w.m.o.Disk, own.Path, &kept))
}

// accept is called once the startup checks have accepted the cluster's metadata. It updates the
// content of gregor-node.json to agree with that metadata.
func (w *stateWriter) accept(s *situation, plan Plan) {
	w.change(func(m *NodeState) {
		if plan.ForgetHistory {
			m.Seen, m.Registration, m.NextIncarnation = journal.Mark{}, KnownRegistration{}, ID{}
			for i := range m.Directories {
				m.Directories[i].KnownRegistration = KnownRegistration{}
			}
		}
		// Copy this broker's registration from the metadata into gregor-node.json, so that later
		// starts recognize the registration as their own.
		//
		// The file lacks the registration if the previous process died before the controller
		// responded. It then has only the incarnation id of the request (NextIncarnation), and this
		// process is about to overwrite that id.
		if b := s.registration(); b != nil && !plan.ForgetHistory {
			m.Registration = KnownRegistration{b.Epoch, ID(b.Incarnation)}
			for _, id := range b.Dirs {
				if known := m.directory(ID(id)); known != nil {
					known.KnownRegistration = m.Registration
				}
			}
		}
	})
}

// start starts the goroutine that rewrites gregor-node.json after each change of the metadata.
func (w *stateWriter) start() {
	w.started = true
	ctx := w.m.ctx
	w.m.background.Go(func() {
		var retry <-chan time.Time
		for {
			select {
			case <-retry:
			case <-w.m.history.changed:
			case <-ctx.Done():
				return
			}
			select {
			case <-time.After(writeDelay):
			case <-w.urgent:
			case <-ctx.Done():
				return
			}
			retry = nil
			if failed := w.write(); len(failed) > 0 {
				retry = time.After(dirTimeout)
			}
			clock.Sleep(ctx, urgentPause)
		}
	})
}

// registering records the incarnation id with which the broker is about to register. It writes
// gregor-node.json in all directories, and waits for these writes.
//
// A failed write leaves an outdated file, which the next start could mistake for a restored backup.
// The next start draws that conclusion if gregor-node.json and the lock file have the same process
// id. In a container, every run can have the same id. So after a failed write, registering erases
// the process id from gregor-node.json.
func (w *stateWriter) registering(incarnation ID) {
	w.change(func(m *NodeState) {
		if last := m.NextIncarnation; !last.IsZero() && last != m.Registration.Incarnation {
			m.Unanswered = append(m.Unanswered[max(0, len(m.Unanswered)+1-maxUnanswered):], last)
		}
		m.NextIncarnation = incarnation
	})
	for _, dir := range w.writeUntil(context.Background()) {
		_ = clearProcessID(w.m.o.Disk, dir) // writeUntil has already logged a warning for this directory.
	}
}

// registered is called when the controller has accepted this broker's registration. It records the
// registration for gregor-node.json, and schedules a write of that file.
func (w *stateWriter) registered(r KnownRegistration) {
	online := w.logDirs()
	w.change(func(m *NodeState) {
		m.Registration, m.Unanswered = r, nil
		for _, d := range online {
			if known := m.directory(d.ID); known != nil && d.Err == nil {
				known.KnownRegistration = r
			}
		}
	})
	w.writeSoon()
}

// NodeStatePublisher returns a publisher that writes gregor-node.json without the usual delay when
// a topic is created.
//
// The file records how much metadata the node has seen. Suppose that the node is killed before the
// write, and the metadata at its next start lacks the topic. The node could not tell whether that
// metadata is outdated or the topic was deleted.
func (m *Member) NodeStatePublisher() metadata.Publisher { return m.stateWriter }

// Publish implements metadata.Publisher.
func (w *stateWriter) Publish(delta *metadata.Delta, _ *metadata.Image) {
	for t := range delta.Topics() {
		if t.Created() {
			w.writeSoon()
			return
		}
	}
}

func (w *stateWriter) writeSoon() {
	wake.Up(w.urgent)
	wake.Up(w.m.history.changed)
}

// close writes gregor-node.json for the last time, unless the node's start failed before the logs
// were opened.
//
// After so early a failure, gregor-node.json still has the previous process's id, but the lock
// files have this process's id. The next start would conclude from the mismatch that another
// program has used the directories. So close puts the previous id back into the lock files.
func (w *stateWriter) close() {
	if w.started {
		w.change(func(m *NodeState) { m.Stopped = w.logDirs != nil })
		w.write()
		w.copier.close()
		return
	}
	for _, d := range w.m.facts.Disks {
		if d.ForLogs && d.LockedBy > 0 {
			// Ignore the error. At worst, the next start fails to detect that the directory was
			// restored from a backup, because that check compares the process ids.
			_ = vfs.RestoreOwner(w.m.o.Disk, logfile.LockPath(d.Path), d.LockedBy)
		}
	}
}

func (w *stateWriter) change(f func(*NodeState)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f(&w.state)
}

// onlineLogDirs returns the log directories that can be written to.
func (w *stateWriter) onlineLogDirs() []logdirs.Dir {
	if w.logDirs == nil {
		return nil
	}
	return slices.DeleteFunc(w.logDirs(), func(d logdirs.Dir) bool { return d.Err != nil })
}

func (w *stateWriter) dirs() []logdirs.Dir {
	dirs := w.onlineLogDirs()
	isMetadataDir := func(d logdirs.Dir) bool { return filepath.Clean(d.Path) == filepath.Clean(w.metadataDir.Path) }
	if w.metadataDir.Path != "" && !slices.ContainsFunc(dirs, isMetadataDir) {
		dirs = append(dirs, w.metadataDir)
	}
	return dirs
}

// write writes gregor-node.json to each directory, if its content has changed or an earlier write
// has failed. It returns the directories in which the write failed.
func (w *stateWriter) write() (failed []string) {
	ctx, cancel := context.WithTimeout(context.Background(), dirTimeout)
	defer cancel()
	return w.writeUntil(ctx)
}

// writeUntil is like write, but waits for slow directories until ctx ends.
func (w *stateWriter) writeUntil(ctx context.Context) (failed []string) {
	_ = w.writing.Lock(context.Background()) // Lock fails only if its context ends.
	defer w.writing.Unlock()
	dirs := w.dirs()
	next := w.refresh(dirs)
	if reflect.DeepEqual(next, w.written) && len(w.failing) == 0 {
		return nil
	}
	next.Sequence++
	w.change(func(m *NodeState) { m.Sequence = next.Sequence })
	w.written = next
	errs := w.writers.writeAll(ctx, dirs, func(d logdirs.Dir) error {
		own := next
		own.DirectoryID = d.ID
		return WriteNodeState(w.m.o.Disk, d.Path, &own)
	})
	for i, d := range dirs {
		w.report(d.Path, errs[i])
		if errs[i] != nil {
			failed = append(failed, d.Path)
		}
	}
	return failed
}

// report sets or clears the health problem for a failed write of gregor-node.json. Of consecutive
// failures, it logs only the first.
func (w *stateWriter) report(dir string, err error) {
	w.m.o.Problems.Track(health.NodeStateNotStored, filepath.Join(dir, NodeStateFile), err)
	if err == nil {
		delete(w.failing, dir)
		return
	}
	if !w.failing[dir] {
		w.m.o.Logger.Warn("cannot store what this node has seen of its cluster, so a later start may not notice older metadata",
			"dir", dir, "error", err.Error())
	}
	w.failing[dir] = true
}

// refresh updates the in-memory content of gregor-node.json from the metadata log and the given
// directories, and returns a copy of it.
func (w *stateWriter) refresh(dirs []logdirs.Dir) NodeState {
	status, latest, image := (*w.m.journal.Load()).Status(), w.m.history.latest(), w.image()
	voters := w.votersOf(status.Voters)
	w.mu.Lock()
	defer w.mu.Unlock()
	m := &w.state
	if !latest.IsZero() {
		m.Seen = latest
	}
	m.NextProducerID = max(m.NextProducerID, image.NextProducerID())
	// Record the voters only after they have elected a leader and committed a record. A
	// misconfigured list of voters must not replace the last list that worked.
	if !m.ZooKeeper && status.LeaderCommitted >= 0 && len(voters) > 0 {
		m.Voters, m.VotersEpoch = voters, status.Epoch
		m.Voter = w.m.facts.Settings.Roles.Controller && slices.Contains(status.Voters, m.NodeID)
	}
	for _, d := range dirs {
		if m.directory(d.ID) == nil {
			m.Directories = append(m.Directories, KnownDirectory{ID: d.ID})
		}
		m.directory(d.ID).Path = d.Path
	}
	for i := range m.Directories {
		m.Directories[i].MetadataLog = m.Directories[i].ID == w.metadataDir.ID
	}
	if i := slices.IndexFunc(m.Directories, func(known KnownDirectory) bool {
		return !slices.ContainsFunc(dirs, func(d logdirs.Dir) bool { return d.ID == known.ID })
	}); i >= 0 && len(m.Directories) > len(dirs)+maxKnownDirectories {
		m.Directories = slices.Delete(m.Directories, i, i+1)
	}
	return m.clone()
}

// votersOf returns the given voters with their addresses. An address comes from the metadata log,
// gregor-node.json or the settings, in this order of preference.
func (w *stateWriter) votersOf(ids []int32) (voters []KnownVoter) {
	addresses := map[int32]string{}
	for _, v := range w.m.facts.Settings.Quorum.Voters {
		addresses[v.ID] = v.Addr()
	}
	for _, v := range w.m.facts.Disks.state().Voters {
		addresses[v.ID] = v.Address
	}
	if j := w.m.journal.Load(); j != nil {
		if q, ok := (*j).(interface{ Voters() []journal.Voter }); ok {
			for _, v := range q.Voters() {
				addresses[v.ID] = addressOf(v, w.m.facts.Settings.ControllerListener)
			}
		}
	}
	for _, id := range slices.Sorted(slices.Values(ids)) {
		voters = append(voters, KnownVoter{ID: id, Address: addresses[id]})
	}
	return voters
}
