package node

import (
	"context"
	"fmt"
	"time"

	"gregor/internal/base/buildinfo"
	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/internal/network/listeners"
	"gregor/internal/node/controlplane"
	"gregor/internal/node/membership"
	"gregor/internal/node/monitoring"
	"gregor/internal/node/settings"
	"gregor/internal/node/standby"
)

// Start starts a node and returns when it serves its listeners. In a quorum it may have to wait until a majority of
// the voters is running. ctx limits only the start. Start checks the configuration before it writes anything. If it
// returns an error, everything that it started has stopped.
func Start(ctx context.Context, o Options) (*Node, error) {
	began := time.Now()
	n := newNode(o)
	if err := n.leaveOutHungDirs(ctx, o.Config); err != nil {
		return nil, err
	}
	if err := n.configure(o); err != nil {
		return nil, err
	}
	// Open the ports first: if the same node is started twice, the second start fails here and does not touch the
	// directories of the first.
	started, err := n.listen(ctx)
	if err != nil {
		return nil, err
	}
	defer started()
	n.listeners.Logins.Start()
	// Stop waiting for other nodes if a part of this one fails.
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
	n.log.Info("started", "node_id", n.NodeID(), "roles", n.live.Load().Roles().String(), "cluster_id", n.ClusterID(), "listening", fmt.Sprint(n.listeners.Listening()),
		"advertised", fmt.Sprint(n.listeners.Advertised()), "took", time.Since(began).Round(time.Millisecond),
		"version", buildinfo.Version())
	return n, nil
}

// configure reads the identity of this node from the configuration and the directories, and creates the parts that come before the
// metadata. It opens nothing.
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
	n.live = config.NewLive(v)
	n.listeners, err = listeners.New(listeners.Options{
		Live: n.live, Disk: n.disk, Dial: n.dial, Listen: n.openPort, Intercept: n.hooks.intercept, Fail: n.fail, Logger: n.log,
	})
	if err != nil {
		return err
	}
	n.member = membership.New(id, membership.Options{
		Live: n.live, Disk: n.disk, Listeners: n.listeners, Dial: n.dial, Now: n.now, Fail: n.fail, Audit: n.audit, Logger: n.log,
		Problems: &n.problems, NoOlderCluster: o.NoOlderCluster,
	})
	n.plane = controlplane.New(controlplane.Options{
		Live: n.live, Disk: n.disk, Member: n.member, Listeners: n.listeners, Dial: n.dial, Now: n.now, Fail: n.fail, Logs: n.logs,
		Audit: n.audit, Publishers: n.settingsPublishers, Problems: &n.problems,
	})
	n.watchParts()
	n.monitoring = monitoring.New(monitoring.Options{Live: n.live, Listeners: n.listeners, Health: n.Err, Problems: &n.problems, Audit: n.audit, Logs: n.logs, Logger: n.log})
	return n.configureRegistry()
}

// listen opens the listeners. A broker whose directories are those of Apache Kafka on ZooKeeper first waits for
// `gregor migrate zookeeper`. The caller must call started when the start has succeeded or failed.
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
	s, err := n.standBy(ctx, standby.Options{Config: v, Disk: n.disk, ID: n.member.ID(), Listeners: n.listeners, ZooKeeper: zooKeeper, Logger: n.log})
	if err != nil {
		n.monitoring.Close()
		n.listeners.Wait()
		return nil, err
	}
	n.member.Imported(s.Incarnation)
	return s.Close, nil
}

// standBy waits for the migration. That may take days, so the metrics are served meanwhile: Apache Kafka does not use their port.
func (n *Node) standBy(ctx context.Context, o standby.Options) (*standby.Standby, error) {
	if err := n.monitoring.Open(ctx); err != nil {
		return nil, err
	}
	n.problems.Set(health.StandingBy, "", "")
	defer n.problems.Clear(health.StandingBy, "")
	return standby.Wait(ctx, o)
}

// start starts the parts, from the directories to the listeners. Join and AwaitMetadata are the two places where the node may wait or
// refuse, as [membership.Decide] says. Nothing but the audit log is written before the first, and no partition is touched before the second.
func (n *Node) start(ctx context.Context) error {
	if n.NodeID() >= 0 { // otherwise ZooKeeper gives the id, and no listener serves before that
		if err := n.audit.Open(n.NodeID()); err != nil {
			return err
		}
	}
	n.member.Greet()
	if err := n.plane.Join(ctx); err != nil {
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
	if err := n.plane.Open(ctx); err != nil {
		return err
	}
	if err := n.member.AwaitMetadata(ctx, n.plane.Controller().Committed); err != nil {
		return err
	}
	if err := n.plane.Controller().AwaitPublished(ctx); err != nil { // the settings of that metadata are in force
		return err
	}
	if err := n.plane.Controller().AddControllerPublisher(ctx, n.member.RememberTopics()); err != nil {
		return err
	}
	if n.live.Load().Roles().Broker {
		if err := n.startBroker(ctx); err != nil {
			return err
		}
	}
	n.watchStorage()
	n.sayWhoBalances()
	if err := n.monitoring.Start(ctx, n.monitoredParts()); err != nil {
		return err
	}
	n.member.AutoJoin()
	return nil
}

// startBroker starts the parts that serve clients. The broker registers before it follows the metadata, as in Kafka:
// after a kill the metadata may still name it as leader, and it would become leader only to step down at once.
func (n *Node) startBroker(ctx context.Context) error {
	if err := n.checkTiering(); err != nil {
		return err
	}
	if err := n.openLogs(n.member.Plan()); err != nil {
		return err
	}
	n.member.LogsOpened(n.storage.dirs)
	if err := n.plane.LogsOpened(ctx, n.storage.dirs); err != nil {
		return err
	}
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
	report := func(ctx context.Context) error {
		return n.broker.replicas.AwaitKnown(ctx, n.member.SeenNextProducerID())
	}
	if err := n.broker.registration.Start(ctx, report); err != nil {
		return err
	}
	if err := n.plane.Controller().AwaitPublished(ctx); err != nil { // the first client of an only node finds it unfenced
		return err
	}
	n.openAuditTopic()
	if err := n.startTiering(); err != nil {
		return err
	}
	n.startRegistry()
	close(n.broker.ready)
	n.plane.BrokerReady(ctx)
	n.member.CheckAdvertised()
	n.listeners.Follow(n.broker.server, n.broker.registration.Update)
	return nil
}
