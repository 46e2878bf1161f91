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

// Plane gives a node access to the metadata log and to the active controller. A starting node calls
// the methods from Join to BrokerReady in the order listed. A stopping node calls all methods from
// BrokerStopping to Leave, even if its start has failed.
type Plane interface {
	// Join finds out which cluster the node belongs to, and may wait for other nodes. Afterwards
	// [membership.Member.ID] returns the cluster id and the node id.
	Join(ctx context.Context) error
	// Open opens the metadata log, the controller, and the client that forwards requests to the
	// active controller. If the node is a voter, it then takes part in elections. Open waits for a
	// leader only if this node is the sole voter.
	Open(ctx context.Context) error
	// LogsOpened is called after the broker has accepted the metadata and opened its log
	// directories.
	LogsOpened(ctx context.Context, dirs *logdirs.Dirs) error
	// NewBroker creates the broker, with any additional request handlers that this Plane needs.
	NewBroker(o broker.Options) *broker.Broker
	// AdmitBroker is called just before the broker registers with the active controller.
	AdmitBroker(ctx context.Context) error
	// BrokerReady is called when the broker may serve clients. When it returns, the broker's
	// listeners accept connections.
	BrokerReady(ctx context.Context)

	// BrokerStopping is called just before the broker's listeners close.
	BrokerStopping(ctx context.Context)
	// StopServing closes the forwarder, and stops answering as the controller.
	StopServing(ctx context.Context) error
	// CloseJournal closes the controller and the metadata log.
	CloseJournal() error
	// Leave announces that this node is gone. Another process may then take over the node's
	// directories, so the caller must have closed them.
	Leave()

	// Controller returns this node's controller, which follows the metadata even while it is not
	// active. It is nil before Open.
	Controller() *controller.Controller
	// Forwarder returns the client that sends requests to the active controller. It is nil before
	// Open.
	Forwarder() *forward.Forwarder
	// Authorizer returns the ACL authorizer, or nil if none is configured.
	Authorizer() *acl.Authorizer
	// Journal returns the metadata log. It is nil before Open.
	Journal() journal.Journal
	// Disconnected reports whether the broker has been cut off from ZooKeeper for longer than a
	// session timeout. Such a broker gets no metadata updates, so it must be fenced even if it
	// still reaches the controller. With KRaft the result is always false.
	Disconnected() bool
	// WriteBarrier commits a harmless write to the metadata log. The returned function reports
	// whether an image contains all records that were committed before this call. The broker must
	// be registered.
	WriteBarrier(ctx context.Context, brokerEpoch int64) (membership.Barrier, error)
	// Stall returns why this node cannot store or apply changes of the metadata, or nil. It does
	// not block. The Plane must be open.
	Stall() *membership.Stall
	// Probes returns the probes for monitoring. The Plane must be open.
	Probes() Probes
}

// Probes expose the state of a Plane to monitoring. A field is nil if it does not apply to this
// node.
type Probes struct {
	ControllerServer *server.Server // serves the controller listeners
	// ZooKeeperContact returns how long this node has been connected to ZooKeeper. During an outage
	// it returns the length of the outage as a negative number.
	ZooKeeperContact func() time.Duration
	SilentVoter      func() error // returns an error if a controller is behind or does not vote
	// Voters asks the active controller about the voters. It returns none unless this node votes.
	Voters func() (Voters, error)
}

// Options are the arguments of New. Only Dial and Audit may be nil.
type Options struct {
	Live      *config.Live
	Disk      vfs.FS
	Member    *membership.Member
	Listeners *listeners.Set
	// Dial opens the raw connection, on top of which TLS and SASL run. If it is nil, TCP is used.
	Dial     peer.Dialer
	Now      func() time.Time // the wall clock
	Fail     func(error)      // called if the controller cannot continue
	Logs     *logging.Logs
	Audit    *audit.Log // nil if the audit log is off
	Problems *health.Board
	// Publishers returns the initial subscribers to metadata updates. They receive each update
	// before the subscribers that are added after Open.
	Publishers func() []metadata.Publisher
}

// New returns the Plane that the configuration asks for. It opens nothing yet.
func New(o Options) Plane {
	if o.Live.Load().OnZooKeeper() {
		return &zooKeeper{parts: parts{o: o}}
	}
	return &quorum{parts: parts{o: o}}
}

// parts contains the fields and methods that both implementations of Plane share.
type parts struct {
	o          Options
	journal    journal.Journal
	controller *controller.Controller
	authorizer *acl.Authorizer
	forwarder  *forward.Forwarder
	prober     atomic.Pointer[brokerProber]
}

// brokerProber checks whether the registered brokers are still running. It is implemented by the
// server that handles the requests for this node's controller.
type brokerProber interface {
	ProbeBrokers(image *metadata.Image)
}

func (p *parts) Controller() *controller.Controller { return p.controller }
func (p *parts) Forwarder() *forward.Forwarder      { return p.forwarder }
func (p *parts) Authorizer() *acl.Authorizer        { return p.authorizer }
func (p *parts) Journal() journal.Journal           { return p.journal }

// openController opens the controller and the authorizer. It takes ownership of the metadata log j.
// If that log is empty, bootstrap() supplies its first records.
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
		// The active controller detects the death of this process by a broken connection. So send a
		// heartbeat to a new controller immediately, which opens that connection.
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

// openForwarder creates the client that forwards requests to the active controller. The caller sets
// the options for finding that controller, and openForwarder fills in the rest.
func (p *parts) openForwarder(o forward.Options) {
	o.ClusterID = p.o.Member.ID().ClusterID
	o.NodeID = p.o.Member.ID().NodeID
	o.Leader = p.activeController
	o.Applied = func() int64 { return p.controller.Image().Offset() }
	o.AfterPublished = p.controller.AfterPublished
	o.Dial = p.o.Listeners.DialControllers
	o.Logger = p.o.Logs.Part("forward")
	p.forwarder = forward.New(o)
}

// probeBrokersWith installs the check that finds out which registered brokers are still running.
// The check runs whenever this controller becomes active, and immediately if it already is.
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

// helloAPI returns the handler for Hello, the request with which gregor nodes identify each other.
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

// resign hands the leadership of the metadata log to another node, so that the cluster need not
// wait for an election.
func (p *parts) resign(ctx context.Context) {
	resigning, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := p.journal.Resign(resigning); err != nil {
		p.o.Logs.Part("node").Info("could not hand over the leadership of the metadata log; the other nodes elect a leader after a timeout",
			"error", err.Error())
	}
}

func (p *parts) closeForwarder() {
	if p.forwarder != nil {
		p.forwarder.Close()
	}
}

func (p *parts) CloseJournal() error {
	if p.controller == nil {
		return nil
	}
	return p.controller.Close()
}
