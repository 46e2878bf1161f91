package controlplane

import (
	"context"
	"sync/atomic"
	"time"

	"gregor/internal/auth/acl"
	"gregor/internal/auth/audit"
	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/base/vfs"
	"gregor/internal/broker"
	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/controller/forward"
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
	"gregor/internal/network/listeners"
	"gregor/internal/network/peer"
	"gregor/internal/network/server"
	"gregor/internal/node/membership"
	"gregor/internal/storage/log/logdirs"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Plane is the metadata log of a node, and the way to the active controller. A node calls the methods of the start and of the stop
// in the order of this list. It calls all methods of the stop, also if the start has failed.
type Plane interface {
	// Join finds out which cluster the node belongs to, and may wait for other nodes. It completes [membership.Member.ID].
	Join(ctx context.Context) error
	// Open opens the metadata log, the controller and the forwarder. When it returns, a voter takes part in elections. It does not
	// wait for a leader, except in a quorum of this node alone.
	Open(ctx context.Context) error
	// LogsOpened says that the broker has accepted the metadata, and has opened its log directories.
	LogsOpened(ctx context.Context, dirs *logdirs.Dirs) error
	// NewBroker creates the server of a broker, with what it must serve for the controller.
	NewBroker(o broker.Options) *broker.Broker
	// AdmitBroker does what must be done before the broker registers with the active controller.
	AdmitBroker(ctx context.Context) error
	// BrokerReady says that the broker may serve clients. Its listeners accept connections from then on at the latest.
	BrokerReady(ctx context.Context)

	// BrokerStopping says that the broker's listeners are about to close.
	BrokerStopping(ctx context.Context)
	// StopServing closes the forwarder, and stops answering as the controller.
	StopServing(ctx context.Context) error
	// CloseJournal closes the controller and the metadata log.
	CloseJournal() error
	// Leave shows the other nodes that this one is gone. They may then take over its directories, so those must be closed.
	Leave()

	// Controller returns this node's controller, which has the metadata also while it is not active. It is nil before Open.
	Controller() *controller.Controller
	// Forwarder returns the way to the active controller. It is nil before Open.
	Forwarder() *forward.Forwarder
	// Authorizer returns nil if everybody may do everything.
	Authorizer() *acl.Authorizer
	// Journal returns the metadata log. It is nil before Open.
	Journal() journal.Journal
	// Disconnected reports whether the broker receives no metadata although it may reach the controller. It must then be fenced.
	Disconnected() bool
	// WriteBarrier is a [membership.WriteBarrier]. It needs a registered broker.
	WriteBarrier(ctx context.Context, brokerEpoch int64) (membership.Barrier, error)
	// Stall says why this node cannot store or apply changes of the metadata, or returns nil. It needs an open Plane, and does not block.
	Stall() *membership.Stall
	// Probes returns what monitoring can ask. It needs an open Plane.
	Probes() Probes
}

// Probes are what monitoring can ask a Plane. Each is nil if the kind of Plane does not have it.
type Probes struct {
	ControllerServer *server.Server       // serves the controller listeners
	ZooKeeperContact func() time.Duration // see [zk.Client.Contact]
	SilentVoter      func() error         // names a controller that is behind, or does not vote
}

// Options are the arguments of New. Only Dial may be nil.
type Options struct {
	Live      *config.Live
	Disk      vfs.FS
	Member    *membership.Member
	Listeners *listeners.Set
	Dial      peer.Dialer      // connects without TLS and login; nil: TCP
	Now       func() time.Time // the wall clock
	Fail      func(error)      // called if the controller cannot continue
	Logs      *logging.Logs
	Audit     *audit.Log // nil: off
	Problems  *health.Board
	// Publishers get each image before all publishers that are added after Open.
	Publishers func() []metadata.Publisher
}

// New returns the Plane that the configuration asks for. It opens nothing yet.
func New(o Options) Plane {
	if o.Live.Load().OnZooKeeper() {
		return &zooKeeper{parts: parts{o: o}}
	}
	return &quorum{parts: parts{o: o}}
}

// parts is what both kinds of Plane have.
type parts struct {
	o          Options
	journal    journal.Journal
	controller *controller.Controller
	authorizer *acl.Authorizer
	forwarder  *forward.Forwarder
	prober     atomic.Pointer[brokerProber]
}

// brokerProber is the server that answers for this node's controller. It finds out whether the registered brokers still run.
type brokerProber interface {
	ProbeBrokers(image *metadata.Image)
}

func (p *parts) Controller() *controller.Controller { return p.controller }
func (p *parts) Forwarder() *forward.Forwarder      { return p.forwarder }
func (p *parts) Authorizer() *acl.Authorizer        { return p.authorizer }
func (p *parts) Journal() journal.Journal           { return p.journal }

// openController opens the controller and the authorizer on a journal. The controller closes the journal. bootstrap returns the
// first records of an empty one.
func (p *parts) openController(ctx context.Context, j journal.Journal, bootstrap func() ([]metadata.Versioned, error)) (err error) {
	p.journal = j
	p.controller, err = controller.Open(ctx, controller.Options{
		NodeID:    p.o.Member.ID().NodeID,
		ClusterID: p.o.Member.ID().ClusterID,
		Journal:   j,
		Bootstrap: bootstrap,
		WallClock: p.o.Now,
		Config:    p.o.Live,
		Logger:    p.o.Logs.Part("controller"),
		OnFail:    p.o.Fail,
		OnActive: func(image *metadata.Image) {
			if prober := p.prober.Load(); prober != nil {
				(*prober).ProbeBrokers(image)
			}
		},
		// A new active controller detects the end of this process at once, but only when a connection breaks. So the
		// first heartbeat to it is sent immediately.
		OnLeader: p.o.Member.HeartbeatNow,
	})
	if err != nil {
		_ = j.Close()
		return err
	}
	v := p.o.Live.Load()
	if !v.HasAuthorizer() {
		return nil
	}
	p.authorizer = acl.New(v.SuperUsers(), v.Bool("allow.everyone.if.no.acl.found"))
	return p.controller.AddControllerPublisher(ctx, p.authorizer)
}

// openForwarder opens the way to the active controller. o says where it is.
func (p *parts) openForwarder(o forward.Options) {
	o.NodeID = p.o.Member.ID().NodeID
	o.Leader = p.activeController
	o.Applied = func() int64 { return p.controller.Image().Offset() }
	o.AfterPublished = p.controller.AfterPublished
	o.Dial = p.o.Listeners.DialControllers
	o.Logger = p.o.Logs.Part("forward")
	p.forwarder = forward.New(o)
}

// probeBrokersWith has a server look for the registered brokers now and whenever this controller becomes active.
func (p *parts) probeBrokersWith(prober brokerProber) {
	p.prober.Store(&prober)
	if p.controller.Active() {
		prober.ProbeBrokers(p.controller.Committed())
	}
}

func (p *parts) addPublishers(ctx context.Context, list ...metadata.Publisher) error {
	for _, publisher := range list {
		if err := p.controller.AddPublisher(ctx, publisher); err != nil {
			return err
		}
	}
	return nil
}

// helloAPI answers Hello requests with the identity of this node.
func helloAPI(answer func(from peer.Identity) peer.Identity) broker.PrivateAPI {
	return broker.PrivateAPI{
		New: func() kmsg.Request { return &peer.HelloRequest{} },
		Serve: func(_ context.Context, req kmsg.Request, reply func(kmsg.Response)) {
			reply(&peer.HelloResponse{Version: req.GetVersion(), Identity: answer(req.(*peer.HelloRequest).From)})
		},
	}
}

// askNodes collects the problems of this node and of others, for gregor doctor.
func (p *parts) askNodes(done func([]health.Node)) {
	p.o.Member.AskNodes(p.controller.Committed(), done)
}

// resign hands the leadership of the metadata log to another node, so that the cluster need not wait for an election.
func (p *parts) resign(ctx context.Context) {
	resigning, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := p.journal.Resign(resigning); err != nil {
		p.o.Logs.Part("node").Info("could not hand over the leadership of the metadata log; the other nodes elect a leader after a timeout", "error", err.Error())
	}
}

func (p *parts) closeForwarder() {
	if p.forwarder != nil {
		p.forwarder.Close()
	}
}

func (p *parts) closeController() error {
	if p.controller == nil {
		return nil
	}
	return p.controller.Close()
}
