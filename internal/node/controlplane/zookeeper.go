package controlplane

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"gregor/internal/base/health"
	"gregor/internal/broker"
	"gregor/internal/controller"
	"gregor/internal/controller/forward"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/metadata"
	"gregor/internal/storage/log/logdirs"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// zooKeeper is the Plane whose metadata log is stored in ZooKeeper. Any broker may become the
// active controller, and then serves the other brokers on its inter-broker or control plane
// listener.
type zooKeeper struct {
	parts
	client    *zk.Client
	directory string // the id of a log directory that this process has locked
	engine    *zk.Engine
	mirror    *zk.Mirror
	broker    *broker.Broker

	// The following fields let the active controller resign if other brokers cannot reach it.
	heard        atomic.Bool // another broker has sent a heartbeat or a registration
	watching     sync.WaitGroup
	stopWatching context.CancelFunc
}

// Join opens the ZooKeeper session. It waits for ZooKeeper, which may be started after the brokers.
func (z *zooKeeper) Join(ctx context.Context) error {
	o, dialer, err := zooKeeperOptions(z.o.Live.Load(), z.o.Dial, z.o.Logs.Part("zookeeper"))
	if err != nil {
		return err
	}
	o.Now = z.o.Now
	o.Problems = z.o.Problems
	if dialer.TLS != nil {
		z.o.Listeners.Security.Certificates.Add("connections to ZooKeeper", dialer.TLS)
	} else if len(dialer.Warnings) > 0 {
		z.o.Problems.Set(health.DoubtfulSetting, "connections to ZooKeeper", strings.Join(dialer.Warnings, "; "))
	}
	if z.client, err = z.o.Member.JoinZooKeeper(ctx, o); err != nil {
		return err
	}
	return z.warnAboutACLs(ctx, o)
}

// warnAboutACLs warns about zookeeper.set.acl=false in two cases:
//   - The znodes are protected by ACLs despite that setting.
//   - The znodes are unprotected, but the broker has an authorizer. Any ZooKeeper client can then
//     bypass Kafka's ACLs.
func (z *zooKeeper) warnAboutACLs(ctx context.Context, o zk.Options) error {
	hasAuthorizer := z.o.Live.Load().HasAuthorizer()
	if o.OwnZnodes || !o.Identified && !hasAuthorizer {
		return nil
	}
	protected, err := z.client.Protected(ctx)
	switch {
	case err != nil:
		return fmt.Errorf("cannot read the ACLs in ZooKeeper: %w", err)
	case protected && o.Identified:
		o.Problems.Set(health.DoubtfulSetting, "zookeeper.set.acl", "it is false, but the znodes are protected by ACLs and stay so")
		o.Logger.Warn("the znodes are protected by ACLs and stay so, although this broker has zookeeper.set.acl=false; " +
			"set it to true, or open them with zookeeper-security-migration --zookeeper.acl unsecure")
	case !protected && hasAuthorizer:
		o.Problems.Set(health.ZooKeeperUnprotected, "zookeeper.set.acl",
			"it is false, and the znodes were open when this broker with an authorizer started")
		o.Logger.Warn(
			"this broker has an authorizer, but the znodes are open: every client of ZooKeeper can read the users' SCRAM keys and tokens, " +
				"add users, change ACLs and delete topics; give all brokers the same login or certificate name for ZooKeeper, and set zookeeper.set.acl=true")
	}
	return nil
}

func (z *zooKeeper) Open(ctx context.Context) error {
	engine, err := zk.Open(z.client, zk.EngineOptions{
		NodeID:   z.o.Member.ID().NodeID,
		Endpoint: z.o.Listeners.Addr(z.o.Listeners.Configured.ControlPlane),
		Passive:  true,
		Logger:   z.o.Logs.Part("journal"),
		Now:      z.o.Now,
	})
	if err != nil {
		return err
	}
	z.engine = engine
	bootstrap := func() ([]metadata.Versioned, error) { return BootstrapOnZooKeeper(), nil }
	if err := z.openController(ctx, watchedEngine{engine, z.o.Member}, bootstrap); err != nil {
		return err
	}
	z.watchStall(z.Stall)
	store := zk.ConfigStore{Write: z.controller.Write, AwaitBroker: z.controller.AwaitPublishedWithin, CheckBroker: CheckBrokerConfig}
	z.mirror = zk.NewMirror(engine, store)
	// The forwarder sends requests to the active controller. It gets that controller's address from
	// the ZooKeeper engine, and tells the engine if the controller's process has ended. This node
	// can then take over without waiting for the controller's ZooKeeper session to expire.
	z.openForwarder(forward.Options{Endpoint: engine.Endpoint, ProcessEnded: engine.PeerEnded, Local: z.zkController()})
	if err := z.addPublishers(ctx, z.o.Publishers()...); err != nil {
		return err
	}
	ask := func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		return forward.Ask[kmsg.Response](ctx, z.controller, req)
	}
	z.mirror.RunOrders(ask)
	return z.controller.AddControllerPublisher(ctx, z.mirror)
}

// LogsOpened makes the broker a candidate in controller elections, and starts to maintain its local
// copy of the metadata.
func (z *zooKeeper) LogsOpened(ctx context.Context, dirs *logdirs.Dirs) error {
	z.directory = lockedDirectory(dirs)
	z.engine.Activate(z.directory)
	return z.controller.AddControllerPublisher(ctx, z.o.Member.KeepMetadataCopy())
}

// BootstrapOnZooKeeper returns the first records of an empty metadata log in ZooKeeper. They are
// the same as with KRaft, except that eligible leader replicas (KIP-966) stay off. Apache Kafka
// does not have that feature with ZooKeeper.
func BootstrapOnZooKeeper() (records []metadata.Versioned) {
	for _, r := range controller.BootstrapRecords() {
		if f, ok := r.Record.(*metadata.FeatureLevelRecord); ok && f.Name == metadata.ELRVersionFeature {
			continue
		}
		records = append(records, r)
	}
	return records
}

// lockedDirectory returns the id of a log directory that this process has locked. Only one process
// can hold that lock. So if an existing registration in ZooKeeper names the same directory, the
// process that wrote it must be dead.
func lockedDirectory(dirs *logdirs.Dirs) string {
	for _, d := range dirs.Dirs() {
		if d.Err == nil && d.ID != [16]byte{} {
			return metadata.UUID(d.ID).String()
		}
	}
	return ""
}

func (z *zooKeeper) NewBroker(o broker.Options) *broker.Broker {
	o.Private = append(o.Private, helloAPI(z.answerHello))
	o.ControlPlane = &broker.ControlPlane{
		Listener: z.o.Listeners.Configured.ControlPlane, Controller: z.zkController(), Leader: z.controller.Leader, Dial: z.o.Dial,
		Committed: z.controller.Committed,
	}
	o.ZooKeeperOffsets = z.client
	o.AskNodes = z.askNodes
	z.broker = broker.New(o)
	z.probeBrokersWith(z.broker)
	return z.broker
}

// AdmitBroker starts to serve the listeners, and creates the broker's znode. The listeners open
// early because the other brokers may need this broker as the active controller before it can serve
// clients.
func (z *zooKeeper) AdmitBroker(ctx context.Context) error {
	z.o.Listeners.ServeBroker(z.broker, z.o.Member.LeaveBrokerListeners())
	serving, stop := context.WithCancel(context.WithoutCancel(ctx))
	z.stopWatching = stop
	z.watching.Go(func() { z.resignWhenUnreachable(serving) })
	return z.o.Member.RegisterInZooKeeper(ctx, z.client, z.directory)
}

// BrokerReady finishes the start of a broker:
//   - It allocates a block of producer ids in advance, so that producers can start during a later
//     ZooKeeper outage.
//   - It sets the ACLs of the znodes.
//   - It waits until the users that a tool created in ZooKeeper before this start can log in.
func (z *zooKeeper) BrokerReady(ctx context.Context) {
	z.broker.PrepareProducerIDs(context.WithoutCancel(ctx))
	z.mirror.ProtectZnodes(ctx)
	z.mirror.AwaitConfigChanges(ctx)
	_ = z.controller.AwaitPublished(ctx) // It fails only if the start is canceled.
}

// BrokerStopping resigns as the active controller, so that the successor is elected while this node
// is still reachable.
func (z *zooKeeper) BrokerStopping(ctx context.Context) {
	if z.controller != nil && z.hasSuccessor() {
		z.resign(ctx)
	}
}

// hasSuccessor reports whether another running broker could become the active controller. If all
// brokers stop at the same time, there is no successor to wait for.
func (z *zooKeeper) hasSuccessor() bool {
	for b := range z.controller.Committed().Brokers() {
		if b.ID != z.o.Member.ID().NodeID && b.IsActive() {
			return true
		}
	}
	return false
}

func (z *zooKeeper) StopServing(context.Context) error {
	if z.stopWatching != nil {
		z.stopWatching()
		z.watching.Wait()
	}
	z.closeForwarder()
	return nil
}

func (z *zooKeeper) CloseJournal() error {
	if z.mirror != nil {
		z.mirror.Close()
	}
	return z.parts.CloseJournal()
}

// Leave ends the ZooKeeper session.
func (z *zooKeeper) Leave() {
	if z.client != nil {
		z.client.Close()
	}
}

func (z *zooKeeper) Probes() Probes { return Probes{ZooKeeperContact: z.client.Contact} }
