package node

import (
	"context"
	"fmt"
	"time"

	"gregor/internal/base/buildinfo"
	"gregor/internal/base/health"
	"gregor/internal/base/userfile"
	"gregor/internal/config"
	"gregor/internal/network/listeners"
	"gregor/internal/node/controlplane"
	"gregor/internal/node/membership"
	"gregor/internal/node/monitoring"
	"gregor/internal/node/settings"
	"gregor/internal/node/standby"
)

// Start starts a node and returns when it serves its listeners. In a quorum it may have to wait
// until a majority of the voters is running. ctx limits only the start. Start checks the
// configuration before it changes any file. If it returns an error, everything that it started has
// stopped.
func Start(ctx context.Context, o Options) (*Node, error) {
	began := time.Now()
	n := newNode(o)
	if err := n.leaveOutHungDirs(ctx, o.Config); err != nil {
		return nil, err
	}
	if err := n.configure(o); err != nil {
		return nil, err
	}
	// Open the ports first: if the same node is started twice, the second start fails here and
	// changes nothing in the directories of the first.
	started, err := n.listen(ctx)
	if err != nil {
		return nil, err
	}
	defer started()
	n.listeners.Logins.Start()
	// Stop waiting for other nodes if a part of this node fails.
	starting, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case <-n.failure.done:
			cancel(n.failure.err)
		case <-starting.Done():
		}
	}()
	err = n.monitoring.Open(ctx)
	if err == nil {
		err = n.registry.Open(ctx)
	}
	if err == nil {
		err = n.start(starting)
	}
	if err != nil {
		if failure := n.Err(); failure != nil && ctx.Err() == nil {
			err = failure
		}
		_ = n.Close(context.Background())
		return nil, err
	}
	n.endLimitedWaits = userfile.LimitWaits()
	n.log.Info("started", "node_id", n.NodeID(), "roles", n.live.Load().Roles().String(),
		"cluster_id", n.ClusterID(), "listening", fmt.Sprint(n.listeners.Listening()),
		"advertised", fmt.Sprint(n.listeners.Advertised()), "took", time.Since(began).Round(time.Millisecond),
		"version", buildinfo.Version())
	return n, nil
}

// configure reads the identity of this node from the configuration and the directories, and creates
// the parts that need no metadata. It opens no port and writes no file.
func (n *Node) configure(o Options) error {
	v, err := settings.SingleNode(o.Config)
	if err != nil {
		return err
	}
	id, err := membership.Identify(n.disk, v)
	if err != nil {
		return err
	}
	if v, err = id.ApplyTo(v); err != nil {
		return err
	}
	if err := n.newAudit(v); err != nil {
		return err
	}
	if err := n.configureTiering(v, o.Store); err != nil {
		return err
	}
	if err := n.configureBackups(v); err != nil {
		return err
	}
	n.live = config.NewLive(v)
	n.listeners, err = listeners.New(listeners.Options{
		Live: n.live, Disk: n.disk, Dial: n.dial, Listen: n.openPort, Intercept: n.hooks.intercept, Fail: n.fail, Logger: n.log,
	})
	if err != nil {
		return err
	}
	n.member = membership.New(id, membership.Options{
		Live: n.live, Disk: n.disk, Listeners: n.listeners, Dial: n.dial, Now: n.now, Fail: n.fail, Audit: n.audit, Logger: n.log,
		Problems: &n.problems, NoOlderCluster: o.NoOlderCluster, InContainer: o.InContainer,
	})
	n.plane = controlplane.New(controlplane.Options{
		Live: n.live, Disk: n.disk, Member: n.member, Listeners: n.listeners, Dial: n.dial, Now: n.now, Fail: n.fail, Logs: n.logs,
		Audit: n.audit, Publishers: n.settingsPublishers, Problems: &n.problems,
	})
	n.watchParts()
	n.monitoring = monitoring.New(monitoring.Options{
		Live:      n.live,
		Listeners: n.listeners,
		Health:    n.Err,
		Problems:  &n.problems,
		Audit:     n.audit,
		Logs:      n.logs,
		Logger:    n.log,
	})
	return n.configureRegistry()
}

// listen opens the listeners. If the directories were last used by Apache Kafka in ZooKeeper mode,
// it first waits for the operator to run `gregor migrate zookeeper`. The caller must call the
// returned function once the node's startup has succeeded or failed.
func (n *Node) listen(ctx context.Context) (started func(), err error) {
	v := n.live.Load()
	if !standby.Needed(n.disk, v) {
		return func() {}, n.listeners.Open(ctx)
	}
	zooKeeper, err := controlplane.ZooKeeperOptions(v, n.dial)
	if err != nil {
		return nil, err
	}
	zooKeeper.Logger = n.logs.Part("zookeeper")
	zooKeeper.Problems = &n.problems
	s, err := n.standBy(ctx, standby.Options{
		Config:    v,
		Disk:      n.disk,
		ID:        n.member.ID(),
		Listeners: n.listeners,
		ZooKeeper: zooKeeper,
		Logger:    n.log,
	})
	if err != nil {
		n.monitoring.Close()
		n.listeners.Wait()
		return nil, err
	}
	n.member.Imported(s.Incarnation)
	return s.Close, nil
}

// standBy waits for the migration from Apache Kafka. That may take days, so the node serves its
// metrics meanwhile. It can open that port because Apache Kafka does not use it.
func (n *Node) standBy(ctx context.Context, o standby.Options) (*standby.Standby, error) {
	if err := n.monitoring.Open(ctx); err != nil {
		return nil, err
	}
	n.problems.Set(health.StandingBy, "", "")
	defer n.problems.Clear(health.StandingBy, "")
	return standby.Wait(ctx, o)
}

// start starts the parts of the node. Two steps, Join and AwaitMetadata, check whether it is safe
// to continue (see [membership.Decide]). Either may wait, or refuse the start. Before Join, the
// node changes nothing but the audit log.
func (n *Node) start(ctx context.Context) error {
	// Open the audit log before any listener accepts a login. This needs the node id. If ZooKeeper
	// has yet to generate the id, the audit log is opened further below. No listener serves before
	// the id is known.
	if n.NodeID() >= 0 {
		if err := n.audit.Open(n.NodeID()); err != nil {
			return err
		}
	}
	// In Join, nodes exchange their identities with Hello requests. Start answering those first, or
	// nodes that start together would wait for each other forever.
	n.member.OpenStartupServer()
	// Join checks whether this node may start, and must run before the directories are locked or
	// formatted. An unmounted disk looks like an empty directory. Suppose the node formatted it,
	// and Join then refused the start. The next start would take the new meta.properties as proof
	// that the operator wants a new cluster.
	if err := n.plane.Join(ctx); err != nil {
		return err
	}
	if err := n.refuseNewCluster(); err != nil {
		return err
	}
	if err := n.lockDirs(n.live.Load()); err != nil {
		return err
	}
	if err := n.member.DirsLocked(); err != nil {
		return err
	}
	if err := n.audit.Open(n.NodeID()); err != nil {
		return err
	}
	// Open the metadata log after locking the directories, so that two processes never write it.
	// Open it before waiting for metadata, because the election of a leader may need this node's
	// vote.
	if err := n.plane.Open(ctx); err != nil {
		return err
	}
	// Before any partition is touched, AwaitMetadata makes sure that the cluster's metadata is not
	// outdated. Controllers that were restored from a backup lack the newer topics and settings.
	// With their metadata, the broker would treat logs as strays or delete records.
	if err := n.member.AwaitMetadata(ctx, n.plane.Controller().Committed); err != nil {
		return err
	}
	if err := n.rememberCluster(); err != nil {
		return err
	}
	// Before the logs are opened, wait until the dynamic settings in the current metadata are in
	// force.
	if err := n.member.WithCurrentMetadata(ctx, n.plane.Controller().Committed, n.applyStoredSettings); err != nil {
		return err
	}
	if err := n.plane.Controller().AddControllerPublisher(ctx, n.member.NodeStatePublisher()); err != nil {
		return err
	}
	if n.live.Load().Roles().Broker {
		if err := n.startBroker(ctx); err != nil {
			return err
		}
	}
	n.watchStorage()
	n.logBalancerNode()
	if err := n.monitoring.Start(ctx, n.monitoredParts()); err != nil {
		return err
	}
	// AutoJoin comes after every step that can fail, so that a failed start adds no dead voter.
	n.member.AutoJoin()
	return nil
}

func (n *Node) applyStoredSettings(ctx context.Context) error {
	if err := n.plane.Controller().AwaitPublished(ctx); err != nil {
		return err
	}
	if err := n.dynamicConfig.CheckStart(); err != nil {
		return err
	}
	return n.listeners.Security.ApplyStoredSettings()
}

// startBroker starts the parts that serve clients, and returns when the broker is unfenced.
func (n *Node) startBroker(ctx context.Context) error {
	if err := n.checkTiering(); err != nil {
		return err
	}
	// The logs must be opened at exactly this point:
	//   - After AwaitMetadata, which uses the clean shutdown markers to detect a directory that was
	//     restored from a backup. Opening the logs removes these markers.
	//   - Before the registration, which tells the controller whether the logs survived the last
	//     stop intact.
	if err := n.openLogs(n.member.Plan()); err != nil {
		return err
	}
	n.member.LogsOpened(n.storage.dirs)
	if err := n.plane.LogsOpened(ctx, n.storage.dirs); err != nil {
		return err
	}
	// Nothing between here and newBalancer can fail. closeBroker relies on that: either all of
	// these parts exist, or none does.
	n.newRegistration()
	n.openGroups()
	n.openTransactions()
	n.newReplicas()
	n.openShares()
	n.newSchemas()
	n.newBroker()
	n.watchBroker()
	n.newBalancer()
	if err := n.plane.AdmitBroker(ctx); err != nil {
		return err
	}
	// Register first. As in Kafka, the replicas are started only from metadata that contains this
	// broker's new registration. Older metadata could do harm in two ways:
	//   - If the previous process was killed, the metadata may still name this broker as a leader.
	//     The broker would begin to lead, only to step down at once.
	//   - The metadata may have a shorter retention than a topic has now, so records would be
	//     deleted too early.
	if err := n.broker.registration.Register(ctx); err != nil {
		return err
	}
	n.log.Debug("registered", "epoch", n.broker.registration.Epoch())
	if err := n.broker.registration.CaughtUp(ctx); err != nil {
		return err
	}
	n.log.Debug("caught up with the metadata log")
	if err := n.openReplicas(ctx); err != nil {
		return err
	}
	n.log.Debug("opened the replicas")
	// Tell the controller the state of this broker's logs before asking to be unfenced. An unfenced
	// broker can be elected leader, so the controller must already know which of the broker's
	// replicas have lost records.
	report := func(ctx context.Context) error {
		return n.broker.replicas.AwaitKnown(ctx, n.member.SeenNextProducerID())
	}
	if err := n.broker.registration.Start(ctx, report); err != nil {
		return err
	}
	// Wait until all components of this node have seen the metadata that unfences the broker.
	// Otherwise the first client of a single-node cluster could find the broker still fenced.
	if err := n.plane.Controller().AwaitPublished(ctx); err != nil {
		return err
	}
	// The audit log, tiered storage and the schema registry keep their data in topics, so they
	// start last. Startup does not wait for these topics, which may need brokers that are still
	// down.
	n.openAuditTopic()
	if err := n.startTiering(); err != nil {
		return err
	}
	n.startRegistry()
	n.broker.server.SampleArrivals()
	close(n.broker.ready)
	n.plane.BrokerReady(ctx)
	n.startBackups()
	n.member.CheckAdvertised()
	n.listeners.Follow(n.broker.server, n.broker.registration.Update)
	return nil
}
