package node

import (
	"log/slog"
	"sync"
	"time"

	"gregor/internal/auth/audit"
	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/network/listeners"
	"gregor/internal/network/peer"
	"gregor/internal/node/controlplane"
	"gregor/internal/node/membership"
	"gregor/internal/node/monitoring"
	"gregor/internal/node/settings"
	"gregor/internal/registry/service"
	"gregor/internal/storage/objstore"
)

// Options are the arguments of Start.
type Options struct {
	Config *config.Values // the result of config.ParseBroker
	Logs   *logging.Logs  // nil discards the log
	Dial   peer.Dialer    // connects to other nodes; nil means plain TCP
	Hooks  Hooks
	// Now is the wall clock for the metadata, the coordinators and Hello requests, but not for
	// partition logs. The default is [time.Now]. It only supplies timestamps, so a jump does not
	// affect sessions or timers, which use Go's monotonic clock.
	Now func() time.Time
	// NoOlderCluster promises that no existing cluster has used this node's addresses. Normally, a
	// node that starts for the first time waits a moment, in case members of an existing cluster
	// contact it. This option skips the wait.
	NoOlderCluster bool
	// ClusterIDFile, if not "", is a file outside the node's directories, in which the node
	// remembers its cluster. While the file exists, the node refuses to begin or join another one.
	ClusterIDFile string
	// InContainer says that clients may reach the node through published ports, which the node
	// cannot reach itself.
	InContainer bool
	// TemporaryData says that no later run will read the log directories after a power failure, so
	// that acks=all need not wait for the sync of a partition's only copy.
	TemporaryData bool
	// FitCoordinatorTopics is the option of that name in [broker.Options].
	FitCoordinatorTopics bool
	// ProcessProblems holds health problems that concern the whole process. The node reports them
	// along with its own. It may be nil.
	ProcessProblems *health.Board
	// Store, if not nil, is used for tiered storage instead of the configured object store. The
	// node closes it.
	Store objstore.Store
}

// Node is a running member of a cluster: a broker, a controller, or both.
type Node struct {
	hooks Hooks
	disk  vfs.FS
	dial  peer.Dialer // connects to other nodes, without TLS and SASL
	now   func() time.Time
	logs  *logging.Logs
	log   *slog.Logger

	problems health.Board

	fitCoordinatorTopics bool
	temporaryData        bool
	clusterIDFile        string

	live          *config.Live
	dynamicConfig *settings.Dynamic

	audit      *audit.Log // nil if the audit log is off
	listeners  *listeners.Set
	monitoring *monitoring.Listener
	registry   *service.Service // nil if the schema registry is off
	member     *membership.Member
	storage    storage
	plane      controlplane.Plane
	broker     brokerParts // empty if this node is not a broker
	tiering    *tiering    // nil if tiered storage is off
	backups    backups

	endLimitedWaits func() // nil during the start; see [userfile.LimitWaits]

	failure  failure
	closed   sync.Once
	closeErr error
}

func newNode(o Options) *Node {
	n := &Node{hooks: o.Hooks, disk: o.Hooks.disk(vfs.OS{}), dial: o.Dial, now: o.Now, logs: o.Logs}
	n.fitCoordinatorTopics = o.FitCoordinatorTopics
	n.temporaryData = o.TemporaryData
	n.clusterIDFile = o.ClusterIDFile
	if n.logs == nil {
		n.logs = logging.Discard()
	}
	if n.now == nil {
		n.now = time.Now
	}
	n.log = n.logs.Part("node")
	n.problems.Include(o.ProcessProblems)
	n.storage.opened = make(chan struct{})
	n.failure.done = make(chan struct{})
	return n
}

// NodeID returns the id of this node.
func (n *Node) NodeID() int32 { return n.member.ID().NodeID }

// ClusterID returns the id of the cluster.
func (n *Node) ClusterID() string { return n.member.ID().ClusterID }

// Addr returns the advertised address (host:port) of the named listener, or of the first listener
// if name is empty.
func (n *Node) Addr(name string) string { return n.listeners.Addr(name) }

// WebURL returns the address of web.listener, or "".
func (n *Node) WebURL() string { return n.monitoring.URL() }

// Config returns the current configuration.
func (n *Node) Config() *config.Values { return n.live.Load() }

// Problems returns what is wrong with this node now.
func (n *Node) Problems() []health.Problem { return n.problems.Problems() }
