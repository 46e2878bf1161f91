package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/auth/acl"
	"gregor/internal/broker"
	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/coordinator/txn"
	"gregor/internal/forward"
	"gregor/internal/journal"
	"gregor/internal/journal/zk"
	"gregor/internal/log"
	"gregor/internal/log/vfs"
	"gregor/internal/metadata"
	"gregor/internal/metrics/collect"
	"gregor/internal/peer"
	"gregor/internal/replica"
	"gregor/internal/timing"
	"gregor/internal/web"
)

// Options are the arguments of Start.
type Options struct {
	Config *config.Values // from ParseBroker
	Logs   *Logs          // nil: no log
	Dial   peer.Dialer    // connects to other nodes; nil: TCP
	Hooks  Hooks
	Now    func() time.Time
}

// Node is a running process of a cluster: a broker, a controller, or both. A single node is both.
type Node struct {
	id              identity
	roles           config.Roles
	quorum          config.Quorum
	alone           bool
	live            *config.Live
	logs            *Logs
	log             *slog.Logger
	dial            peer.Dialer // to other nodes, without TLS and login
	dialBrokers     peer.Dialer // to the listener between brokers
	dialControllers peer.Dialer // to the active controller and the voters
	secure          *secure
	hooks           Hooks
	disk            vfs.FS
	now             func() time.Time
	who             atomic.Pointer[peer.Identity] // what this node reports to others, see hello

	ls       *config.Listeners
	control  []*bound          // controller listeners
	ctlAddrs []config.Listener // their advertised addresses
	greeter  *greeter

	listenerUpdates sync.WaitGroup
	listenMu        sync.Mutex        // guards bound and addrs, which change with the setting listeners (see listeners.go)
	bound           []*bound          // listeners for clients and brokers
	addrs           []config.Listener // their advertised addresses

	dirs          *log.Dirs    // read after dirsOpened is closed; nil if they could not be opened, or if this node is not a broker
	lock          *metadataDir // nil unless metadata.log.dir is separate from log.dirs
	zoo           *zk.Client   // nil unless the metadata is in ZooKeeper
	mirror        *zk.Mirror   // nil unless the metadata is in ZooKeeper
	journal       journal.Journal
	opened        atomic.Bool // journal is set
	ctrl          *controller.Controller
	authorizer    *acl.Authorizer                  // nil: everybody may do everything
	ctlSrv        atomic.Pointer[controllerServer] // serves requests to the controller; with ZooKeeper it is brk
	fwd           *forward.Forwarder
	dynamicConfig *configPublisher
	repl          *replica.Manager
	group         *group.Service
	groupConfig   *groupConfig
	shares        *shares
	txns          *transactions
	brk           *broker.Broker
	ready         chan struct{} // closed when brk may serve clients
	reg           *registration
	imported      metadata.UUID // the incarnation that a migration has registered for this process, or zero
	heartbeatSoon chan struct{} // see heartbeatNow

	web         *web.Server // nil without web.listener
	collector   *collect.Collector
	metricLinks *links
	syncs       timing.Histogram // of the files in the log directories
	webURL      string
	running     atomic.Bool // the parts above can be used for HTTP requests
	caughtUp    atomic.Bool // see readiness

	dirsOpened chan struct{}
	dirsFailed atomic.Pointer[func()] // see watchDirs
	serving    sync.WaitGroup
	background sync.WaitGroup
	end        context.CancelFunc // ends the background goroutines
	closed     sync.Once
	failed     chan struct{} // closed when the node cannot continue
	failure    error
	failOnce   sync.Once
	err        error // returned by Close
}

// Start starts a node and returns when it serves its listeners. In a quorum it may have to wait until a majority of
// the voters is running. ctx limits only the start. Start checks the configuration before it writes anything. If it
// returns an error, everything that it started has stopped.
func Start(ctx context.Context, o Options) (*Node, error) {
	began := time.Now()
	n := &Node{logs: o.Logs, dial: o.Dial, hooks: o.Hooks, disk: o.Hooks.disk(vfs.OS{}), now: o.Now, dirsOpened: make(chan struct{}), failed: make(chan struct{}), heartbeatSoon: make(chan struct{}, 1),
		ready: make(chan struct{})}
	if n.logs == nil {
		n.logs = NewLogs(discard{}, levelFatal)
	}
	if n.now == nil {
		n.now = time.Now
	}
	n.log = n.logs.Part("node")
	values, err := n.configure(o.Config)
	if err != nil {
		return nil, err
	}
	// Open the ports first: if the same node is started twice, the second start fails here and does not touch the
	// directories of the first.
	started, err := n.listenAfterMigration(ctx, values)
	if err != nil {
		return nil, err
	}
	defer started()
	// Stop waiting for other nodes if a part of this one fails.
	starting, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case <-n.failed:
			cancel(n.failure)
		case <-starting.Done():
		}
	}()
	if err = n.listenWeb(ctx, values); err == nil {
		err = n.start(starting, values)
	}
	if err == nil {
		err = n.startWeb(starting, n.live.Load())
	}
	if err != nil {
		if failure := n.Err(); failure != nil && ctx.Err() == nil {
			err = failure
		}
		_ = n.Close(context.Background())
		return nil, err
	}
	n.log.Info("started", "node_id", n.id.nodeID, "roles", n.roles.String(), "cluster_id", n.id.clusterID, "listening", fmt.Sprint(listening(append(n.openListeners(), n.control...))),
		"advertised", fmt.Sprint(n.advertised()), "took", time.Since(began).Round(time.Millisecond))
	return n, nil
}

// configure reads the identity and the roles of this node from the configuration and the directories.
func (n *Node) configure(v *config.Values) (*config.Values, error) {
	values, err := singleNode(v)
	if err != nil {
		return nil, err
	}
	n.roles, n.alone = values.Roles(), values.IsAlone()
	if n.quorum, err = values.Quorum(); err != nil {
		return nil, err
	}
	if n.ls, err = values.Listeners(); err != nil {
		return nil, err
	}
	if n.id, err = identify(n.disk, values); err != nil {
		return nil, err
	}
	if values, err = n.id.applyTo(values); err != nil {
		return nil, err
	}
	n.live = config.NewLive(values)
	if err := n.secureConnections(); err != nil {
		return nil, err
	}
	if err := n.prepareLogins(); err != nil {
		return nil, err
	}
	n.who.Store(&peer.Identity{ClusterID: n.id.clusterID, NodeID: n.id.nodeID, Process: newProcess(), Controller: n.roles.Controller})
	return values, nil
}

// listen opens all listeners. The controller listeners answer Hello at once.
func (n *Node) listen(ctx context.Context, dirs []string) (err error) {
	if n.bound, err = listen(ctx, n.ls.Broker, dirs, n.secure, n.hooks); err != nil {
		return err
	}
	if n.roles.Controller {
		if n.control, err = listen(ctx, n.ls.Controller, dirs, n.secure, n.hooks); err != nil {
			closeAll(n.bound)
			return err
		}
		for _, b := range n.control {
			b.login = loginAt(n.live.Load(), b.Listener)
		}
		n.greeter = greet(n.control, n.hello)
	}
	n.addrs = advertised(n.ls.Advertised, n.bound)
	n.ctlAddrs = advertised(n.ls.AdvertisedController, n.control)
	return nil
}

type discard struct{}

func (discard) Write(b []byte) (int, error) { return len(b), nil }

// start starts the parts, from the directories to the listeners.
func (n *Node) start(ctx context.Context, values *config.Values) error {
	background, end := context.WithCancel(context.Background())
	n.end = end
	values, joining, err := n.joinCluster(ctx, values)
	if err != nil {
		return err
	}
	if err := n.openDirs(values); err != nil {
		return err
	}
	n.updateIdentity(func(who *peer.Identity) { who.ClusterID, who.DirectoryID = n.id.clusterID, directoryID(n.disk, values) })
	if err := n.openController(ctx, values, joining); err != nil {
		return err
	}
	n.registerController(background)
	if !n.alone {
		n.verifyQuorum(background)
	}
	if !n.roles.Broker {
		return nil
	}
	if err := n.startBroker(ctx, values); err != nil {
		return err
	}
	n.checkAdvertised(background)
	n.followListeners(background)
	return nil
}

// startBroker starts the parts that serve clients. The broker registers before it follows the metadata, as in Kafka:
// after a kill the metadata may still name it as leader, and it would become leader only to step down at once.
func (n *Node) startBroker(ctx context.Context, values *config.Values) error {
	n.newRegistration(values)
	n.openGroups()
	n.openTransactions()
	n.newReplicas()
	n.openShares()
	n.newBroker()
	if n.zoo != nil {
		// The other brokers may need this one as the active controller before it can serve clients.
		n.serveClients()
		if err := n.registerInZooKeeper(ctx, values); err != nil {
			return err
		}
	}
	if err := n.reg.register(ctx); err != nil {
		return err
	}
	n.log.Debug("registered", "epoch", n.reg.epoch.Load())
	if err := n.reg.caughtUp(ctx); err != nil {
		return err
	}
	n.log.Debug("caught up with the metadata log")
	if err := n.openReplicas(ctx); err != nil {
		return err
	}
	n.log.Debug("opened the replicas")
	if err := n.reg.start(ctx); err != nil {
		return err
	}
	close(n.ready)
	if n.zoo == nil {
		n.serveClients()
	} else {
		n.brk.PrepareProducerIDs(context.WithoutCancel(ctx)) // so that producers can still start while ZooKeeper is unreachable
	}
	return nil
}

// newBroker creates the server for clients.
func (n *Node) newBroker() {
	o := broker.Options{
		NodeID:     n.id.nodeID,
		ClusterID:  n.id.clusterID,
		Config:     n.live,
		Image:      n.ctrl.Image,
		Controller: n.fwd,
		Replicas:   n.repl,
		Dirs:       n.dirs,
		Groups:     n.group,
		Txns:       n.txns.Service,
		Shares:     n.shares.manager,
		Private:    []broker.PrivateAPI{n.helloAPI()},

		KRaftVersion:  n.ctrl.KRaftVersion,
		CheckSecurity: n.secure.Check,
		Ready:         n.ready,
		Loggers:       n.logs,
		Authorizer:    n.authorizer,
		Audit:         n.logs.Part(auditLog),
		Logger:        n.logs.Part("broker"),
	}
	if n.zoo != nil {
		o.ControlPlane = &broker.ControlPlane{Listener: n.ls.ControlPlane, Controller: n.zkController(), Leader: n.ctrl.Leader, Dial: n.dial}
	}
	n.brk = broker.New(o)
	if n.zoo != nil {
		var srv controllerServer = n.brk
		n.ctlSrv.Store(&srv)
		if n.ctrl.Active() {
			n.brk.ProbeBrokers(n.ctrl.Image())
		}
	}
}

// serveClients accepts connections on all broker listeners.
func (n *Node) serveClients() {
	for _, b := range n.bound {
		n.serveListener(b)
	}
}

func (n *Node) serveListener(b *bound) {
	n.serving.Go(func() {
		if err := n.brk.Serve(b.Name, b.net); err != nil && !errors.Is(err, net.ErrClosed) {
			n.fail(fmt.Errorf("listener %s: %w", b.Listener, err))
		}
	})
}

// newReplicas creates the manager of this broker's partitions.
func (n *Node) newReplicas() {
	n.repl = replica.NewManager(replica.Options{
		NodeID:      n.id.nodeID,
		Dirs:        n.dirs,
		TopicConfig: n.dynamicConfig.topicConfig,
		Logger:      n.logs.Part("replica"),
		OnLeader: func(topic string, partition, epoch int32, p *replica.Partition) {
			switch topic {
			case group.Topic:
				n.group.Elected(partition, epoch, broker.CoordinatorLog(p))
			case sharestate.Topic:
				n.shares.elected(partition, epoch, p)
			case txn.Topic:
				n.txns.Elected(partition, epoch, broker.CoordinatorLog(p))
			}
		},
		OnResign: func(topic string, partition, epoch int32) {
			switch topic {
			case group.Topic:
				n.group.Resigned(partition, epoch)
			case sharestate.Topic:
				n.shares.coordinator.Resigned(partition, epoch)
			case txn.Topic:
				n.txns.Resigned(partition, epoch)
			}
		},
		Alter:       n.alterPartition,
		AssignDirs:  n.assignReplicasToDirs,
		Nearest:     n.nearest(),
		Rates:       func() replica.Rates { return replicationRates(n.live.Load()) },
		BrokerEpoch: n.reg.epoch.Load,
		Connect:     n.connectBroker,
		LagTime:     func() time.Duration { return n.live.Load().Millis("replica.lag.time.max.ms") },
		Fetching:    n.fetching(),
		Verify:      n.txns.verify,
		Verified:    func() bool { return n.live.Load().Bool("transaction.partition.verification.enable") },
	})
}

// openReplicas subscribes the parts to the metadata. The order matters: a partition is opened with the configuration
// of the same metadata image, and the coordinators are told about partitions that exist.
//
// Retention and compaction begin here, so the broker must have caught up with its own registration. An older image, such as the
// node's own copy of the metadata log, may lack a setting that keeps records.
func (n *Node) openReplicas(ctx context.Context) error {
	for _, p := range []metadata.Publisher{
		n.groupConfig,
		n.txns,
		replicaPublisher{n.id.nodeID, n.repl},
		&groupPublisher{groups: n.group},
		markersPublisher{n.txns},
		quotaPublisher{n.brk},
		telemetryPublisher{n.brk.Telemetry(), n.log},
		n.reg,
	} {
		if err := n.ctrl.AddPublisher(ctx, p); err != nil {
			return err
		}
	}
	n.watchDirs()
	return nil
}

// Close stops the node. It moves its leaderships to other brokers, stops accepting requests, answers the pending
// ones, and closes its directories cleanly. It may take a little longer than ctx allows.
func (n *Node) Close(ctx context.Context) error {
	n.closed.Do(func() {
		began := time.Now()
		n.err = n.close(ctx)
		if n.err != nil {
			n.log.Error("stopped", "error", n.err.Error(), "took", time.Since(began).Round(time.Millisecond))
		} else if n.ctrl != nil {
			n.log.Info("stopped", "took", time.Since(began).Round(time.Millisecond))
		}
	})
	return n.err
}

func (n *Node) close(ctx context.Context) error {
	var errs []error
	if n.running.Store(false); n.web != nil {
		n.web.Drain()
		defer n.web.Close()
	}
	if n.end != nil {
		n.end()
	}
	n.listenerUpdates.Wait()
	if n.metricLinks != nil {
		n.metricLinks.close()
	}
	// Other brokers take over while this node still serves clients. A single node has no other, so it answers its
	// clients first.
	if n.reg != nil && !n.alone {
		n.reg.close(ctx)
	}
	if n.zoo != nil { // elect the next controller while this one can still be reached
		n.resign(ctx)
	}
	if n.brk != nil {
		errs = append(errs, n.brk.Close(ctx))
	}
	closeAll(n.bound)
	if n.reg != nil && n.alone {
		n.reg.close(ctx)
	}
	if n.shares != nil {
		n.shares.close()
	}
	if n.repl != nil {
		n.repl.Close()
	}
	if n.group != nil {
		n.group.Close()
	}
	if n.txns != nil {
		n.txns.close()
	}
	if n.zoo == nil {
		n.resign(ctx)
	}
	if n.fwd != nil {
		n.fwd.Close()
	}
	if srv := n.ctlSrv.Load(); srv != nil && *srv != n.brk {
		errs = append(errs, (*srv).Close(ctx))
	}
	if n.greeter != nil {
		n.greeter.stop()
	}
	closeAll(n.control)
	n.serving.Wait()
	n.background.Wait()
	if n.mirror != nil {
		n.mirror.Close()
	}
	if n.ctrl != nil {
		errs = append(errs, n.ctrl.Close())
	}
	if n.dirs != nil {
		errs = append(errs, n.dirs.Close())
	}
	if n.lock != nil {
		errs = append(errs, n.lock.close())
	}
	if n.zoo != nil { // last: other nodes see that this broker is gone when its session ends, and may then take over its directories
		n.zoo.Close()
	}
	return errors.Join(errs...)
}

// Failed returns a channel that is closed when the node cannot continue, for example because its disk failed. Err
// then returns the reason, and the caller must call Close.
func (n *Node) Failed() <-chan struct{} { return n.failed }

// Err returns why the node failed, or nil if it did not.
func (n *Node) Err() error {
	select {
	case <-n.failed:
		return n.failure
	default:
		return nil
	}
}

func (n *Node) fail(err error) {
	n.failOnce.Do(func() {
		n.log.Error("the node cannot continue and stops", "error", err.Error())
		n.failure = err
		close(n.failed)
	})
}

// NodeID returns the id of this node.
func (n *Node) NodeID() int32 { return n.id.nodeID }

// ClusterID returns the id of the cluster.
func (n *Node) ClusterID() string { return n.id.clusterID }

// Addr returns the advertised address (host:port) of a listener; of the first one if name is empty.
func (n *Node) Addr(name string) string {
	for _, a := range n.advertised() {
		if name == "" || a.Name == name {
			return a.Addr()
		}
	}
	return ""
}

// Config returns the current configuration.
func (n *Node) Config() *config.Values { return n.live.Load() }

// singleNode adapts the defaults for a node without process.roles and zookeeper.connect: the internal topics of a
// single node cannot have the three replicas that are the default in a cluster.
func singleNode(v *config.Values) (*config.Values, error) {
	if v.Has("process.roles") || v.OnZooKeeper() {
		return v, nil
	}
	set := map[string]string{}
	for _, key := range []string{
		"offsets.topic.replication.factor", "transaction.state.log.replication.factor", "transaction.state.log.min.isr",
		"share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr",
	} {
		if v.Source(key) == config.SourceDefault {
			set[key] = "1"
		}
	}
	return v.Set(set)
}

// applyTo sets the node id that was found on disk or created.
func (id identity) applyTo(v *config.Values) (*config.Values, error) {
	set := map[string]string{}
	if _, ok := v.NodeID(); !ok && id.nodeID != noNodeID {
		set["node.id"] = fmt.Sprint(id.nodeID)
	}
	return v.Set(set)
}
