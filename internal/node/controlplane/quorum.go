package controlplane

import (
	"context"
	"fmt"
	"time"

	"gregor/internal/broker"
	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/controller/forward"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/metadata"
	"gregor/internal/storage/log/logdirs"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// quorum is the Plane whose metadata log is stored on the node's own disk, and replicated by a Raft
// quorum of controllers.
type quorum struct {
	parts
	disk   *metalog.RetryingDisk
	server *broker.ControllerListener // nil without controller listeners
	broker *broker.Broker             // nil if the node is not a broker
}

func (q *quorum) Join(ctx context.Context) error { return q.o.Member.JoinQuorum(ctx) }

func (q *quorum) Open(ctx context.Context) error {
	q.disk = metalog.NewRetryingDisk(q.o.Disk, q.o.Logs.Part("journal"))
	open := q.openObserver
	if q.o.Live.Load().Roles().Controller {
		open = q.openMember
	}
	if err := open(ctx); err != nil {
		return err
	}
	q.watchStall(q.Stall)
	if q.o.Member.Alone() {
		if err := q.controller.WaitActive(ctx); err != nil {
			return err
		}
	}
	if q.server != nil {
		if err := q.controller.AddControllerPublisher(ctx, broker.ClientsPublisher{Server: q.server}); err != nil {
			return err
		}
	}
	if err := q.addPublishers(ctx, q.o.Publishers()...); err != nil {
		return err
	}
	q.o.Member.RegisterController(q.forwarder)
	return nil
}

// LogsOpened does nothing with KRaft. Only with ZooKeeper must a broker now start to save a local
// copy of the metadata.
func (q *quorum) LogsOpened(context.Context, *logdirs.Dirs) error { return nil }

// openMember opens the Raft log and sets up the controller, on a node that has the controller role.
func (q *quorum) openMember(ctx context.Context) error {
	member, err := raft.OpenMember(q.raftOptions())
	if err != nil {
		return err
	}
	if err := q.openController(ctx, watchedMember{member, q.o.Member, q.disk}, q.bootstrap); err != nil {
		return err
	}
	q.openForwarder(forward.Options{Endpoint: member.Address, WrongEndpoint: member.Forget, Local: q.controller})
	q.serveControllers(member)
	return nil
}

// openObserver opens the non-voting copy of the metadata log, on a node that is only a broker.
func (q *quorum) openObserver(ctx context.Context) error {
	observer, err := raft.OpenObserver(q.raftOptions())
	if err != nil {
		return err
	}
	if err := q.openController(ctx, watchedObserver{observer, q.o.Member, q.disk}, q.bootstrap); err != nil {
		return err
	}
	q.openForwarder(forward.Options{Endpoint: observer.Address, WrongEndpoint: observer.Forget})
	return nil
}

func (q *quorum) raftOptions() raft.ObserverOptions {
	v := q.o.Live.Load()
	o := raft.ObserverOptions{
		Options: raft.Options{
			FS:              q.disk,
			Dir:             v.MetadataDir(),
			NodeID:          q.o.Member.ID().NodeID,
			SegmentBytes:    v.Int64("metadata.log.segment.bytes"),
			RetentionBytes:  v.Int64("metadata.max.retention.bytes"),
			RetentionMs:     v.Int64("metadata.max.retention.ms"),
			Logger:          q.o.Logs.Part("journal"),
			Problems:        q.o.Problems,
			ClusterID:       q.o.Member.ID().ClusterID,
			DirectoryID:     q.o.Member.DirectoryID(),
			Dial:            q.o.Listeners.DialControllers,
			ClientID:        fmt.Sprintf("raft-client-%d", q.o.Member.ID().NodeID),
			ElectionTimeout: v.Millis("controller.quorum.election.timeout.ms"),
			Listener:        v.ControllerListener().Name,
			Self:            q.self(),
			Joining:         q.o.Member.Plan().Joining,
			NeverVoted:      q.o.Member.Plan().NeverVoted,
			Seen:            q.o.Member.Seen(),
		},
		FetchTimeout:    v.Millis("controller.quorum.fetch.timeout.ms"),
		ResponseTimeout: leaderTimeout(v),
	}
	if !q.o.Member.Alone() {
		o.Bootstrap = q.o.Member.Quorum().Bootstrap
	}
	for _, voter := range q.o.Member.Quorum().Voters {
		o.Voters = append(o.Voters, journal.Voter{
			ID:        voter.ID,
			Endpoints: []journal.Endpoint{{Name: o.Listener, Host: voter.Host, Port: uint16(voter.Port)}},
		})
	}
	return o
}

// self describes this node to the Raft journal.
func (q *quorum) self() raft.Self {
	self := raft.Self{Identity: q.o.Member.Hello, Witnesses: q.o.Member.Witnesses, ResetAdvice: q.o.Member.BeginAnew()}
	for _, l := range q.o.Listeners.AdvertisedController() {
		self.Endpoints = append(self.Endpoints, journal.Endpoint{Name: l.Name, Host: l.Host, Port: uint16(l.Port)})
	}
	if ls, err := q.o.Live.Load().Listeners(); err == nil { // The listeners were validated at the start.
		self.Advertised = ls.ControllerIsGiven
	}
	return self
}

// bootstrap returns the first records of an empty metadata log: the records that kafka-storage
// format has left in the directory, or else the defaults.
func (q *quorum) bootstrap() ([]metadata.Versioned, error) {
	dir := q.o.Live.Load().MetadataDir()
	values, err := metalog.FirstRecords(q.o.Disk, dir)
	if err != nil || len(values) == 0 {
		return controller.BootstrapRecords(), err
	}
	records, err := controller.BootstrapFrom(values)
	if err != nil {
		return nil, fmt.Errorf("%s was formatted for another program: %w", dir, err)
	}
	return records, nil
}

// serveControllers starts the controller's server on the controller listeners, in place of the
// temporary server that has answered other nodes during the start.
func (q *quorum) serveControllers(member *raft.Member) {
	if len(q.o.Listeners.Controller()) == 0 {
		return
	}
	q.server = broker.NewController(broker.ControllerOptions{
		NodeID:     q.o.Member.ID().NodeID,
		ClusterID:  q.o.Member.ID().ClusterID,
		Config:     q.o.Live,
		Image:      q.controller.Committed,
		Controller: q.controller,
		Quorum:     member,
		Logins:     q.o.Listeners.Logins,
		Private: []broker.PrivateAPI{helloAPI(q.o.Member.Answer), {
			New: func() kmsg.Request { return &raft.MessageRequest{} },
			Serve: func(_ context.Context, req kmsg.Request, reply func(kmsg.Response)) {
				messages := req.(*raft.MessageRequest)
				q.o.Member.CalledByVoter(messages)
				reply(member.Handle(messages))
			},
		}},
		AskNodes:   q.askNodes,
		Loggers:    q.o.Logs,
		Dial:       q.o.Dial,
		Authorizer: q.authorizer,
		Denials:    q.o.Logs.Denials(),
		Audit:      q.o.Audit,
		Logger:     q.o.Logs.Part("broker"),

		AfterPublished: q.controller.AfterPublished,
	})
	q.o.Problems.Watch(q.server.Server().ReportProblems)
	q.o.Problems.Watch(q.server.ReportProblems)
	q.probeBrokersWith(q.server)
	q.o.Member.CloseStartupServer()
	q.o.Listeners.ServeController(q.server)
}

func (q *quorum) NewBroker(o broker.Options) *broker.Broker {
	o.Private = append(o.Private, helloAPI(q.o.Member.Answer))
	o.AskNodes = q.askNodes
	q.broker = broker.New(o)
	return q.broker
}

// AdmitBroker does nothing with KRaft. If another process has the same broker id, the controller
// detects that when this broker registers.
func (q *quorum) AdmitBroker(context.Context) error { return nil }

func (q *quorum) BrokerReady(context.Context) {
	q.o.Listeners.ServeBroker(q.broker, q.o.Member.LeaveBrokerListeners())
}

// BrokerStopping has nothing to do. The controller has its own listeners and keeps running, because
// the broker may need the controller during its shutdown.
func (q *quorum) BrokerStopping(context.Context) {}

func (q *quorum) StopServing(ctx context.Context) error {
	if q.controller != nil && !q.o.Member.Alone() {
		q.resign(ctx)
	}
	q.closeForwarder()
	if q.server == nil {
		return nil
	}
	return q.server.Close(ctx)
}

// Leave does nothing with KRaft. The other nodes learn that this node is gone when its connections
// close.
func (q *quorum) Leave() {}

// Disconnected returns false. Only with ZooKeeper can a broker be cut off from the metadata while
// it still reaches the active controller. With KRaft, the metadata comes from that controller.
func (q *quorum) Disconnected() bool { return false }

func (q *quorum) Probes() (p Probes) {
	if q.server != nil {
		p.ControllerServer = q.server.Server()
	}
	if !q.o.Member.Alone() {
		p.SilentVoter = q.silentVoter
		p.Voters = q.probeVoters
	}
	return p
}

// leaderTimeout returns how long a non-voting node waits for a response from a controller. A
// broker must find the next controller before its session expires, so a short
// broker.session.timeout.ms shortens the default.
func leaderTimeout(v *config.Values) time.Duration {
	const key = "controller.quorum.fetch.timeout.ms"
	if v.Source(key) != config.SourceDefault {
		return v.Millis(key)
	}
	return min(v.Millis(key), max(v.Millis("broker.session.timeout.ms")/2, 500*time.Millisecond))
}
