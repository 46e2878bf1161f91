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
	Config *config.Values // from ParseBroker
	Logs   *logging.Logs  // nil: no log
	Dial   peer.Dialer    // connects to other nodes; nil: TCP
	Hooks  Hooks
	// Now is the wall clock of the metadata, the coordinators and Hello; nil: [time.Now]. It may step at any moment. It is only for
	// timestamps: sessions and timers use Go's monotonic clock. The logs of partitions always use the clock of the machine.
	Now func() time.Time
	// NoOlderCluster says that no cluster has had this node's addresses before, so its first start need not listen for one.
	NoOlderCluster bool
	// ProcessProblems has what is wrong with the process around the node, which reports it as its own; nil: nothing.
	ProcessProblems *health.Board
	// Store stands in for the store that the settings of tiered storage name; nil: that one. The node closes it.
	Store objstore.Store
}

// Node is a running process of a cluster: a broker, a controller, or both. A single node is both.
type Node struct {
	hooks Hooks
	disk  vfs.FS
	dial  peer.Dialer // to other nodes, without TLS and login
	now   func() time.Time
	logs  *logging.Logs
	log   *slog.Logger

	problems health.Board

	live          *config.Live
	dynamicConfig *settings.Dynamic

	audit      *audit.Log // nil: off
	listeners  *listeners.Set
	monitoring *monitoring.Listener
	registry   *service.Service // nil: off
	member     *membership.Member
	storage    storage
	plane      controlplane.Plane
	broker     brokerParts // empty if this node is not a broker
	tiering    *tiering    // nil: off

	failure  failure
	closed   sync.Once
	closeErr error
}

func newNode(o Options) *Node {
	n := &Node{hooks: o.Hooks, disk: o.Hooks.disk(vfs.OS{}), dial: o.Dial, now: o.Now, logs: o.Logs}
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

// Addr returns the advertised address (host:port) of a listener; of the first one if name is empty.
func (n *Node) Addr(name string) string { return n.listeners.Addr(name) }

// WebURL returns the address of web.listener, or "".
func (n *Node) WebURL() string { return n.monitoring.URL() }

// Config returns the current configuration.
func (n *Node) Config() *config.Values { return n.live.Load() }

// Problems returns what is wrong with this node now.
func (n *Node) Problems() []health.Problem { return n.problems.Problems() }
