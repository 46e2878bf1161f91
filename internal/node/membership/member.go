package membership

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/auth/audit"
	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
	"gregor/internal/network/listeners"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/ident"
)

// Options are the arguments of New. Only Dial, Audit and Problems may be nil.
type Options struct {
	Live      *config.Live
	Disk      vfs.FS
	Listeners *listeners.Set
	Dial      peer.Dialer      // connects without TLS and SASL; nil means plain TCP
	Now       func() time.Time // the wall clock
	Fail      func(error)      // called if the node cannot stay in the cluster
	Audit     *audit.Log       // records the logins at the startup server
	Problems  *health.Board
	Logger    *slog.Logger
	// NoOlderCluster promises that no earlier cluster has used this node's address. The first start
	// then skips the wait for requests from the nodes of such a cluster.
	NoOlderCluster bool
}

// Member decides whether this node may start, and represents the node to the others in its cluster.
// A node calls OpenStartupServer, then JoinQuorum or JoinZooKeeper, locks its directories, and
// calls DirsLocked, Watch and AwaitMetadata. A broker then opens its logs, and calls LogsOpened.
// The caller must Close the Member.
type Member struct {
	o    Options
	id   Identity
	role string // health.Broker or health.Controller

	// Only the goroutine that starts the node changes the following fields.
	facts  Facts
	plan   Plan
	warned map[Finding]bool

	who           atomic.Pointer[peer.Identity]   // what this node reports to others, see Hello
	journal       atomic.Pointer[journal.Journal] // nil until the metadata log is open
	startupServer *startupServer
	peers         *peers
	history       *history
	stateWriter   *stateWriter
	waits         *waiting
	relay         relay

	witnesses witnesses
	founding  atomic.Pointer[founding] // nil unless this process has begun a cluster by itself

	news          chan struct{} // wakes decide when another node has responded or connected
	imported      metadata.UUID // the incarnation that a migration has registered for this process, or zero
	heartbeatSoon chan struct{} // wakes the heartbeat goroutine

	ctx        context.Context // canceled to stop the background goroutines
	cancel     context.CancelFunc
	background sync.WaitGroup
}

// New returns a Member with the identity that [Identify] has found. It asks no other node yet.
func New(id Identity, o Options) *Member {
	m := &Member{
		o:             o,
		id:            id,
		facts:         id.facts,
		warned:        map[Finding]bool{},
		news:          make(chan struct{}, 1),
		heartbeatSoon: make(chan struct{}, 1),
	}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.facts.Process = ident.NewUUID()
	m.facts.Listened = o.NoOlderCluster
	m.role = health.Controller
	if m.facts.Settings.Roles.Broker {
		m.role = health.Broker
	}
	m.waits = &waiting{problems: o.Problems, newStartupServer: m.serveDoctor}
	m.peers = newPeers(m)
	m.witnesses.byNode = map[int32]witness{}
	m.history = newHistory()
	m.who.Store(&peer.Identity{
		ClusterID: id.ClusterID, NodeID: id.NodeID, Process: m.facts.Process,
		Controller: m.facts.Settings.Roles.Controller, Voters: m.facts.Settings.configuredVoters(),
	})
	m.reportDisks()
	return m
}

// ID returns the identity of this node. It is complete after JoinQuorum or JoinZooKeeper.
func (m *Member) ID() Identity { return m.id }

// Plan returns the parameters for the next steps of the start, as far as [Decide] has determined
// them.
func (m *Member) Plan() Plan { return m.plan }

// Seen returns the newest metadata batch that the node state recorded before this start.
func (m *Member) Seen() journal.Mark { return m.facts.Disks.state().Seen }

// SeenNextProducerID returns the next producer id that the node state recorded before this start.
func (m *Member) SeenNextProducerID() int64 { return m.facts.Disks.state().NextProducerID }

// Quorum returns the configured controllers.
func (m *Member) Quorum() config.Quorum { return m.facts.Settings.Quorum }

// Alone reports whether this node is the only voter, and its settings name no other voter. The
// result changes if voters are added at run time.
func (m *Member) Alone() bool {
	j := m.journal.Load()
	return m.plan.Alone && (j == nil || len((*j).Status().Voters) <= 1)
}

// DirectoryID returns the id of the metadata directory, or zero if it has none yet.
func (m *Member) DirectoryID() [16]byte { return m.who.Load().DirectoryID }

// Hello returns the identity that this node reports to others.
func (m *Member) Hello() peer.Identity {
	who := *m.who.Load()
	who.ClockMs = m.o.Now().UnixMilli()
	if latest := m.history.latest(); !latest.IsZero() {
		who.HasPast, who.Newcomers = true, nil
		who.SeenOffset, who.SeenEpoch, who.SeenTimestampMs = latest.Offset, latest.Epoch, latest.TimestampMs
	}
	if j := m.journal.Load(); j != nil {
		s := (*j).Status()
		who.HasLog, who.Quorum = who.HasLog || s.EndOffset > 0 || s.Epoch > 0, s.Voters
		who.Leads = s.Leader == who.NodeID
	}
	return who
}

// updateIdentity changes the identity that this node reports to others.
func (m *Member) updateIdentity(change func(*peer.Identity)) {
	next := *m.who.Load()
	change(&next)
	m.who.Store(&next)
}

// reportDisks updates the identity that this node reports to others with what was last read from
// its directories.
func (m *Member) reportDisks() {
	s := newSituation(m.facts)
	m.updateIdentity(func(who *peer.Identity) {
		who.ClusterID, who.DirectoryID, who.HasLog, who.HasPast = s.clusterID, s.own.id(), s.own.MetadataLog.Used, s.past != nil
		who.SeenOffset, who.SeenEpoch, who.SeenTimestampMs = s.state.Seen.Offset, s.state.Seen.Epoch, s.state.Seen.TimestampMs
		who.Newcomers, who.Quorum = s.newcomers(), s.quorum()
	})
}

// OpenStartupServer answers Hello on the controller listeners until CloseStartupServer. The
// listeners must be open.
func (m *Member) OpenStartupServer() {
	m.facts.Settings.BrokerAddr = m.o.Listeners.Addr(m.facts.Settings.BrokerListener)
	m.startupServer = newStartupServer(m.o.Listeners.Controller(), m.Hello,
		m.recordCaller, newStartupLogins(m.o.Audit, m.o.Logger), m.diagnosis())
}

// CloseStartupServer stops the startup server, so that the controller's own server can take over
// the listeners.
func (m *Member) CloseStartupServer() {
	if m.startupServer != nil {
		m.startupServer.stop()
	}
}

// Imported is called after the wait for a migration from Apache Kafka. incarnation is the
// incarnation that the migration has registered for this process, or zero if there is none.
//
// Imported surveys the directories again, because Apache Kafka may have changed them. A migration
// begins a new metadata log, so after one the node state and the broker epochs in the directories
// are ignored.
func (m *Member) Imported(incarnation metadata.UUID) {
	m.imported = incarnation
	m.facts.Disks = SurveyDisks(m.o.Disk, m.o.Live.Load())
	if incarnation.IsZero() {
		return
	}
	for i := range m.facts.Disks {
		m.facts.Disks[i].State, m.facts.Disks[i].CleanStopEpoch = nil, 0
	}
}

// Watch attaches the Member to the metadata log j. It returns a wrapper of h, with which the caller
// must start j.
func (m *Member) Watch(j journal.Journal, h journal.Handler) journal.Handler {
	m.journal.Store(&j)
	return m.history.watch(h, m.Seen())
}

// StopAsking stops the node's background requests, except for heartbeats. It also stops the
// temporary server that answers on the broker's listeners during the start.
func (m *Member) StopAsking() {
	m.cancel()
	m.LeaveBrokerListeners().Close()
}

// Close stops answering and asking other nodes.
func (m *Member) Close() {
	m.StopAsking()
	m.CloseStartupServer()
	m.background.Wait()
}
