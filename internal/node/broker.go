package node

import (
	"context"
	"path/filepath"

	"gregor/internal/admin/balance/auto"
	"gregor/internal/admin/balance/watch"
	"gregor/internal/broker"
	"gregor/internal/broker/sequencer"
	"gregor/internal/controller"
	"gregor/internal/coordinator/group"
	"gregor/internal/node/interbroker"
	"gregor/internal/node/membership"
	"gregor/internal/node/monitoring"
	"gregor/internal/node/monitoring/collect"
	"gregor/internal/node/settings"
	"gregor/internal/registry/store"
	"gregor/internal/registry/validate"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// brokerParts are the parts of a node that serve clients.
type brokerParts struct {
	registration  *membership.Registration
	replicas      *replica.Manager
	groups        *group.Service
	groupSettings *settings.Groups
	transactions  *interbroker.Transactions
	shares        *shares
	sequencer     *sequencer.Sequencer
	schemasLeader *store.Leader
	schemas       *store.Store
	validator     *validate.Validator
	closeSchemas  func()
	server        *broker.Broker
	balancer      *auto.Balancer
	mirrors       *mirrors
	ready         chan struct{} // closed when the broker may serve clients
}

// brokerDialer returns a dialer for the inter-broker listeners of the other brokers.
func (n *Node) brokerDialer() interbroker.Dialer {
	return interbroker.Dialer{
		ClusterID: n.ClusterID(),
		NodeID:    n.NodeID(),
		Listener:  n.listeners.Configured.InterBroker,
		Image:     n.Image,
		Dial:      n.listeners.DialBrokers,
	}
}

// newRegistration prepares the registration of this broker, without sending anything yet.
func (n *Node) newRegistration() {
	n.broker.registration = n.member.NewRegistration(membership.RegistrationOptions{
		To: n.plane.Forwarder(), Image: n.Image, Dirs: n.storage.dirs,
		BrokerAddr: n.brokerDialer().Addr, LostZooKeeper: n.plane.Disconnected,
		Obstacle: n.plane.Forwarder().Obstacle, Standing: n.standing(), WriteBarrier: n.plane.WriteBarrier,
		Announced:          append(watch.Features(n.live.Load().Static(), n.storeIdentity()), n.backups.features()...),
		HasBlockedListener: n.listeners.BlocksBrokerListener,
		UnreachedLeaders: func() []int32 {
			return n.broker.replicas.UnreachedLeaders(n.live.Load().Millis("broker.session.timeout.ms") / 4)
		},
	})
}

// newBroker creates the server for clients.
func (n *Node) newBroker() {
	n.broker.ready = make(chan struct{})
	n.newMirrors()
	n.broker.server = n.plane.NewBroker(broker.Options{
		ActiveController:     n.plane.Controller().Leader,
		OtherBroker:          n.broker.shares.settingsLinks.To,
		FitCoordinatorTopics: n.fitCoordinatorTopics,
		ShowLongestRetention: n.dynamicConfig.ShowLongestRetention,

		NodeID:     n.NodeID(),
		ClusterID:  n.ClusterID(),
		Config:     n.live,
		Image:      n.plane.Controller().Image,
		Controller: n.plane.Forwarder(),
		Replicas:   n.broker.replicas,
		Dirs:       n.storage.dirs,
		Groups:     n.broker.groups,
		Txns:       n.broker.transactions.Service,
		Shares:     n.broker.shares.manager,
		Mirrors:    n.broker.mirrors,
		Backups:    n.newBackups(),
		Private:    []broker.PrivateAPI{n.appendSchemasAPI()},

		RegistryClients: n.broker.schemasLeader.Serve,

		Validator:     n.broker.validator,
		SchemasTopic:  n.schemasTopic,
		KRaftVersion:  n.plane.Controller().KRaftVersion,
		CheckSecurity: n.listeners.Check,
		Logins:        n.listeners.BrokerLogins,
		Ready:         n.broker.ready,
		Loggers:       n.logs,
		Authorizer:    n.plane.Authorizer(),
		Denials:       n.logs.Denials(),
		Audit:         n.audit,
		Problems:      &n.problems,
		TellSettings:  n.tellSettings,
		TellLeaving:   n.monitoring.TellLeaving,
		Logger:        n.logs.Part("broker"),
	})
}

// monitoredParts returns the parts that the HTTP listener reports on.
func (n *Node) monitoredParts() monitoring.Parts {
	parts := monitoring.Parts{
		NodeID:     n.NodeID(),
		Controller: n.plane.Controller(),
		Probes:     n.plane.Probes(),
		Brokers:    n.brokerDialer(),
		Authorizer: n.plane.Authorizer(),
		SetAside:   n.storage.setAside.total,
	}
	parts.MetadataDisk = n.metadataDisk
	parts.RegistrySocketURL = n.registry.SocketURL()
	if b := &n.broker; b.server != nil {
		parts.InService = b.registration.InService
		parts.Broker = &collect.Broker{
			Address: func() string { return n.Addr("") }, Server: b.server.Server(),
			AnswerLag: b.server.AnswerLag,
			Replicas:  b.replicas, Dirs: n.storage.dirs, Syncs: &n.storage.syncs,
			Groups: b.groups, Transactions: b.transactions.Service, Shares: b.shares.manager, Telemetry: b.server.Telemetry(),
			Tiered: n.tieredStats, Mirrors: b.mirrors.Stats, Backup: n.backups.service.Stats, Schemas: b.schemas,
		}
	}
	return parts
}

// metadataDisk returns the disk space of the metadata directory. separate is false if the node has
// no metadata directory, or if that directory is also a log directory, whose space is already
// reported.
func (n *Node) metadataDisk() (disk collect.Disk, separate bool) {
	settings := n.live.Load()
	if settings.OnZooKeeper() {
		return disk, false
	}
	disk.Dir = settings.MetadataDir()
	if n.broker.server != nil {
		for _, path := range settings.LogDirs() {
			if filepath.Clean(path) == filepath.Clean(disk.Dir) {
				return disk, false
			}
		}
	}
	var err error
	disk.Free, disk.Total, err = n.disk.FreeBytes(disk.Dir)
	return disk, err == nil
}

// sendToController sends a request to the active controller on behalf of this node, not of a
// client.
func (n *Node) sendToController(ctx context.Context, req kmsg.Request, done func(kmsg.Response)) {
	n.plane.Forwarder().Do(ctx, controller.NodeCaller(n.plane.Authorizer() != nil), req, done)
}

// awaitMetadata waits until the active controller has confirmed that this broker is unfenced, and
// the broker has applied all metadata that was committed before the call.
func (n *Node) awaitMetadata(ctx context.Context) error {
	return n.broker.registration.AwaitCurrent(ctx)
}
