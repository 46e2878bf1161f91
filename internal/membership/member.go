package membership

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/config"
	"gregor/internal/journal"
	"gregor/internal/listeners"
	"gregor/internal/log/vfs"
	"gregor/internal/metadata"
	"gregor/internal/peer"
)

// Options are the arguments of New. Only Dial may be nil.
type Options struct {
	Live      *config.Live
	Disk      vfs.FS
	Listeners *listeners.Set
	Dial      peer.Dialer      // connects without TLS and login; nil: TCP
	Now       func() time.Time // the wall clock
	Fail      func(error)      // called if the node cannot stay in the cluster
	Logger    *slog.Logger
}

// Member is this process as a member of its cluster. The caller must Close it.
type Member struct {
	o       Options
	id      Identity
	quorum  config.Quorum
	who     atomic.Pointer[peer.Identity]   // what this node reports to others, see Hello
	journal atomic.Pointer[journal.Journal] // nil until the metadata log is open
	greeter *greeter

	imported      metadata.UUID // the incarnation that a migration has registered for this process, or zero
	heartbeatSoon chan struct{} // see HeartbeatNow

	ctx        context.Context // of the background goroutines
	cancel     context.CancelFunc
	background sync.WaitGroup
}

// New returns a Member with the identity that [Identify] has found. It asks no other node yet.
func New(id Identity, o Options) (*Member, error) {
	v := o.Live.Load()
	quorum, err := v.Quorum()
	if err != nil {
		return nil, err
	}
	m := &Member{o: o, id: id, quorum: quorum, heartbeatSoon: make(chan struct{}, 1)}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.who.Store(&peer.Identity{ClusterID: id.ClusterID, NodeID: id.NodeID, Process: newProcess(), Controller: v.Roles().Controller})
	return m, nil
}

// ID returns the identity of this node. It is complete after JoinQuorum or JoinZooKeeper.
func (m *Member) ID() Identity { return m.id }

// Quorum returns the configured controllers.
func (m *Member) Quorum() config.Quorum { return m.quorum }

// DirectoryID returns the id of the metadata directory, or zero if it has none yet.
func (m *Member) DirectoryID() [16]byte { return directoryID(m.o.Disk, m.o.Live.Load()) }

// Hello returns the identity that this node reports to others.
func (m *Member) Hello() peer.Identity {
	who := *m.who.Load()
	who.ClockMs = m.o.Now().UnixMilli()
	if j := m.journal.Load(); j != nil && !who.HasLog {
		s := (*j).Status()
		who.HasLog = s.EndOffset > 0 || s.Epoch > 0
	}
	return who
}

// updateIdentity changes the identity that this node reports to others.
func (m *Member) updateIdentity(change func(*peer.Identity)) {
	next := *m.who.Load()
	change(&next)
	m.who.Store(&next)
}

// Greet answers Hello on the controller listeners until StopGreeting.
func (m *Member) Greet() { m.greeter = greet(m.o.Listeners.Controller(), m.Hello) }

// StopGreeting leaves the controller listeners to the controller's own server.
func (m *Member) StopGreeting() {
	if m.greeter != nil {
		m.greeter.stop()
	}
}

// Imported tells the incarnation that a migration has registered for this process.
func (m *Member) Imported(incarnation metadata.UUID) { m.imported = incarnation }

// DirsOpened makes Hello report the ids that the directories have now.
func (m *Member) DirsOpened() {
	m.updateIdentity(func(who *peer.Identity) { who.ClusterID, who.DirectoryID = m.id.ClusterID, m.DirectoryID() })
}

// JournalOpened makes Hello report whether the metadata log has been part of a quorum.
func (m *Member) JournalOpened(j journal.Journal) { m.journal.Store(&j) }

// StopAsking ends the requests that this node sends in the background, except for heartbeats.
func (m *Member) StopAsking() { m.cancel() }

// Close stops answering and asking other nodes.
func (m *Member) Close() {
	m.cancel()
	m.StopGreeting()
	m.background.Wait()
}
