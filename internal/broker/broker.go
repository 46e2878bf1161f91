package broker

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/auth/acl"
	"gregor/internal/auth/audit"
	"gregor/internal/auth/login"
	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/broker/backlog"
	"gregor/internal/broker/clientview"
	"gregor/internal/broker/convert"
	"gregor/internal/broker/fetch"
	"gregor/internal/broker/telemetry"
	"gregor/internal/config"
	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/share"
	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata"
	"gregor/internal/network/server"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Options configures a Broker. Groups, Txns, Shares, Private, ControlPlane, Logger and Now are
// optional. So is each field whose comment allows nil or names a default. The rest are required.
type Options struct {
	NodeID    int32
	ClusterID string
	Config    *config.Live
	// Image returns the newest metadata image that has been passed to Replicas.
	Image      func() *metadata.Image
	Controller Controller
	Replicas   *replica.Manager
	Dirs       *logdirs.Dirs
	Loggers    Loggers // nil: log levels cannot be changed while the broker runs
	Groups     *group.Service
	Txns       *txn.Service
	Shares     *share.Manager
	Private    []PrivateAPI
	Mirrors    Mirrors // nil: questions about mirrors are not answered
	Backups    Backups // nil: the broker has no backup.url
	// RegistryClients is nil if the broker serves no schema registries of other processes.
	RegistryClients RegistryClients
	// Validator checks the records that are produced to topics with schema validation.
	Validator Validator
	// SchemasTopic returns the request with which the schema registry creates its topic.
	SchemasTopic func(name string) kmsg.CreateTopicsRequestTopic
	// KRaftVersion returns the level of the feature kraft.version. If it is nil, the level is 0.
	KRaftVersion func() int16
	// CheckSecurity returns an error if the open listeners cannot work with a changed
	// configuration. If it is nil, the check is skipped.
	CheckSecurity func(*config.Values) error
	// Logins has the SASL settings of the listeners. It is required.
	Logins *login.Table
	// ControlPlane is set if the metadata is in ZooKeeper. Any broker can then become the
	// controller, so the broker also serves the controller's APIs.
	ControlPlane *ControlPlane
	// ZooKeeperOffsets is nil unless the metadata is in ZooKeeper.
	ZooKeeperOffsets ZooKeeperOffsets
	// Ready is closed when the broker may serve clients. If it is nil, the broker serves at once.
	// Until it is closed, all requests wait except:
	//   - logins
	//   - ApiVersions from other nodes
	//   - gregor's private APIs
	//   - requests for the active controller
	Ready <-chan struct{}
	// Authorizer decides what clients may do. If it is nil, everything is allowed.
	Authorizer *acl.Authorizer
	// Denials receives the log lines about denied requests. The default is Logger.
	Denials  *slog.Logger
	Audit    *audit.Log // nil disables the audit log
	Problems *health.Board
	AskNodes AskNodes
	// TellSettings adds some of this broker's settings to the tagged fields of a DescribeLogDirs
	// response, so that the partition balancer can compare them between brokers. It may be nil.
	TellSettings func(question, answer *kmsg.Tags)
	// ShowLongestRetention corrects the description of a topic if another broker would keep its
	// records longer. It may be nil.
	ShowLongestRetention func(entries []config.Entry, overrides map[string]string)
	// TellLeaving adds to a DescribeCluster response that the node will stop. It may be nil.
	TellLeaving func(question, answer *kmsg.Tags)
	Logger      *slog.Logger
	Now         func() time.Time
	// ActiveController returns the id of the active controller, or -1. It may be nil.
	ActiveController func() int32
	// OtherBroker returns the connection to another broker. It may be nil.
	OtherBroker func(id int32) kmsg.Requestor
	// FitCoordinatorTopics lets the coordinators' topics have fewer replicas than their default, in
	// a cluster that has fewer brokers. Kafka would not create these topics there.
	FitCoordinatorTopics bool
}

// Broker answers the requests of clients and of other brokers.
type Broker struct {
	node
	replicas *replica.Manager
	dirs     *logdirs.Dirs
	groups   *group.Service
	txns     *txn.Service
	shares   *share.Manager
	problems *health.Board
	mirrors  Mirrors
	backups  Backups

	validator    Validator
	schemasTopic func(name string) kmsg.CreateTopicsRequestTopic

	// fitTopicsFrom is when Options.FitCoordinatorTopics takes effect. It is zero without it.
	fitTopicsFrom time.Time

	fencing     fencing
	fetches     *fetch.Service
	views       clientview.Cache
	searches    searchQueue
	backlog     backlog.Service
	producerIDs producerIDs
	hold        txnHold
	failures    health.Recent // recent failures, for ReportProblems
	shareWork   groupLocks    // serializes changeShareState for each group
	telemetry   telemetry.Receiver
	produces    sync.Pool         // finished Produce requests for reuse
	fetchBodies sync.Pool         // decoded Fetch requests for reuse
	appendsPool sync.Pool         // *postponedAppends for reuse
	control     *zooKeeperControl // nil unless the metadata is in ZooKeeper

	converter  *convert.Converter
	oldOffsets oldOffsets

	fetchMaxBytes atomic.Int32 // fetch.max.bytes, cached because every Fetch reads it
	unsubscribe   func()

	tellSettings func(question, answer *kmsg.Tags) // Options.TellSettings; may be nil
	tellLeaving  func(question, answer *kmsg.Tags) // Options.TellLeaving; may be nil
}

// New returns a broker without listeners.
func New(o Options) *Broker {
	b := &Broker{
		node: node{
			nodeID: o.NodeID, clusterID: o.ClusterID, config: o.Config, controller: o.Controller, loggers: o.Loggers,
			isBroker: true, kraftVersion: o.KRaftVersion, checkSecurity: o.CheckSecurity,
			authorizer: o.Authorizer, denials: o.Denials, audit: o.Audit, log: o.Logger, now: o.Now,
		},
		replicas: o.Replicas, dirs: o.Dirs, groups: o.Groups, txns: o.Txns, shares: o.Shares, problems: o.Problems,
	}
	b.fencing.nodeID, b.fencing.published = o.NodeID, o.Image
	b.image = b.fencing.image
	b.askNodes = o.AskNodes
	b.mirrors = o.Mirrors
	b.backups = o.Backups
	b.tellSettings = o.TellSettings
	b.tellLeaving = o.TellLeaving
	b.showLongestRetention = o.ShowLongestRetention
	b.activeController = o.ActiveController
	b.otherBroker = o.OtherBroker
	b.validator, b.schemasTopic = o.Validator, o.SchemasTopic
	if o.FitCoordinatorTopics {
		b.fitTopicsFrom = time.Now().Add(othersStartWithin)
	}
	b.setDefaults()
	b.quotas = newQuotas(o.Config.Load())
	b.telemetry.Clock = clock.New(b.now, nil)
	b.converter = convert.New()
	b.oldOffsets.store = o.ZooKeeperOffsets
	b.fetches = b.newFetchService()
	b.backlog.Replicas = o.Replicas
	b.backlog.ErrorCode = func(err error) int16 { return b.errorCode("ListOffsets", err) }
	b.searches.start = b.startWorker
	b.searches.limits = b.searchLimits
	b.producerIDs.allocate = b.allocateProducerIDs
	b.configure(nil, b.config.Load())
	b.unsubscribe = b.config.Subscribe(b.configure)

	apis := append(b.apis(), privateAPIs(o.Private)...)
	if o.RegistryClients != nil {
		apis = append(apis, b.registryClientAPI(o.RegistryClients))
	}
	if o.ControlPlane == nil {
		apis = append(apis, b.quorumAPIs()...)
	} else {
		b.control = newZooKeeperControl(b, *o.ControlPlane)
		apis = append(apis, b.control.apis()...)
	}
	b.table = b.tableOf(apis)
	b.apiKeys = apiKeysOf(b.table, false)
	b.apiKeysWithOld = apiKeysOf(b.table, true)
	b.keysFor = b.offeredKeys
	b.server = server.New(server.Options{
		Config: o.Config, APIs: b.table, Ready: o.Ready, Logger: b.log,
		MaxConnections: logdirs.MaxConnections, // leaves file descriptors for the logs
		NewState:       func() any { return new(connState) },
		Login:          b.loginsFrom(o.Logins),
		IsDeleted:      deletedIn(o.Logins),
		Authorize:      b.beforeHandler(),
		OnLogin:        b.onLogin(),
		IsFromNode:     b.recognizeNodes(),
		Quota:          workQuota{b.quotas.worked, b.now},
	})
	if b.control != nil {
		b.control.watch.server, b.control.server = b.server, b.server
	}
	return b
}

func (b *Broker) configure(_, v *config.Values) { b.fetchMaxBytes.Store(v.Int32("fetch.max.bytes")) }

// startWorker calls b.server.Start. It can be handed to components before b.server is set.
func (b *Broker) startWorker(f func()) bool { return b.server.Start(f) }

// ProbeBrokers checks which unfenced brokers are still alive. A controller that has just become
// active calls it, because it has not received heartbeats yet. It may be called only if the
// metadata is in ZooKeeper.
func (b *Broker) ProbeBrokers(image *metadata.Image) { b.control.watch.probeAll(image) }

// Close stops accepting connections. Until ctx ends, it still answers the requests that were
// already read. It then closes every connection and waits for all goroutines.
func (b *Broker) Close(ctx context.Context) error {
	b.unsubscribe()
	return b.server.Close(ctx)
}
