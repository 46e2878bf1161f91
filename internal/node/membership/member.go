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
	Audit     *audit.Log       // records the logins on the controller listeners during startup
	Problems  *health.Board
	Logger    *slog.Logger
	// NoOlderCluster promises that no existing cluster has used this node's address. Normally, a
	// node that starts for the first time waits a moment, in case members of an existing cluster
	// contact it. This option skips the wait.
	NoOlderCluster bool
	// InContainer says that advertised addresses may be ports that the host has published.
	InContainer bool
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
	joiningTook   time.Duration // how long JoinZooKeeper took, which shows how far away ZooKeeper is
	peers         *peers
	history       *history
	stateWriter   *stateWriter
	waits         *waiting
	relay         relay

	witnesses witnesses
	// founding is nil unless this process has created a new cluster as its only voter.
	founding atomic.Pointer[founding]

	// news triggers the startup checks again when another node has responded or connected.
	news chan struct{}
	// imported is the incarnation id under which a migration from Apache Kafka has registered this
	// broker. It is zero if there was no such migration.
	imported      metadata.UUID
	heartbeatSoon chan struct{} // wakes the heartbeat goroutine

	catchUpTarget int64 // see hasCaughtUp; -1 until a leader is heard
	// lateStep runs the step of WithCurrentMetadata in the background, and sets lateError.
	lateStep  sync.WaitGroup
	lateError error

	ctx        context.Context // canceled to stop the background goroutines
	cancel     context.CancelFunc
	background sync.WaitGroup
}

// New returns a Member with the identity that [Identify] has found. It does not contact other
// nodes.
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

// Plan returns how the node should start, as far as [Decide] has determined that yet.
func (m *Member) Plan() Plan { return m.plan }

// Seen returns the newest metadata batch that this node recorded in gregor-node.json during an
// earlier run.
func (m *Member) Seen() journal.Mark { return m.facts.Disks.state().Seen }

// SeenNextProducerID returns the cluster's next producer id, as this node recorded it in
// gregor-node.json during an earlier run.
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

// reportDisks copies facts from this node's data directories, such as the cluster id and the newest
// metadata offset seen, into the identity that it sends to other nodes.
func (m *Member) reportDisks() {
	s := newSituation(m.facts)
	m.updateIdentity(func(who *peer.Identity) {
		who.ClusterID, who.DirectoryID, who.HasLog, who.HasPast = s.clusterID, s.own.id(), s.own.MetadataLog.Used, s.past != nil
		who.SeenOffset, who.SeenEpoch, who.SeenTimestampMs = s.state.Seen.Offset, s.state.Seen.Epoch, s.state.Seen.TimestampMs
		who.Newcomers, who.Quorum = s.newcomers(), s.quorum()
	})
}

// OpenStartupServer starts a temporary server on the controller listeners, which must be open. It
// answers Hello, the request with which nodes exchange their identities, until CloseStartupServer
// is called.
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

// Imported is called after the node has waited for a migration from Apache Kafka. The argument is
// the incarnation id under which the migration has registered this broker, or zero if no migration
// took place.
//
// Imported reads the data directories again, because Apache Kafka may have changed them during the
// wait. After a migration, it ignores gregor-node.json and the stored broker epochs, which refer to
// an earlier metadata log.
func (m *Member) Imported(incarnation metadata.UUID) {
	m.imported, m.facts.Imported = incarnation, !incarnation.IsZero()
	m.facts.Disks = SurveyDisks(m.o.Disk, m.o.Live.Load())
	if incarnation.IsZero() {
		return
	}
	for i := range m.facts.Disks {
		m.facts.Disks[i].State, m.facts.Disks[i].CleanStopEpoch = nil, 0
	}
}

// Watch lets the Member observe the metadata log j. The caller must start j with the returned
// handler, which wraps h.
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

// Close stops the Member's background requests and its startup servers.
func (m *Member) Close() {
	m.StopAsking()
	m.CloseStartupServer()
	m.lateStep.Wait()
	m.background.Wait()
}
