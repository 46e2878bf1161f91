package fetch

import (
	"log/slog"
	"math"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"gregor/internal/broker/convert"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/wire"
	"gregor/internal/storage/replica"
)

// Request is a Fetch request on its connection. The service ends it exactly once, with ReplyFetch,
// Drop or DropConn.
type Request interface {
	// Listener returns the name of the connection's listener.
	Listener() string
	// Connection returns the number of the connection. Connections that were opened later have
	// higher numbers.
	Connection() uint64
	// MayReplicate reports whether the sender may fetch as a follower.
	MayReplicate() bool
	// MayRead reports whether the client may read a topic, given by id or by name. It returns true
	// for an unknown id, so that the client gets UNKNOWN_TOPIC_ID. It must keep working for as long
	// as the request waits in a long poll.
	MayRead(byID bool, topic string, id [16]byte) bool
	// Access returns the current inputs of MayRead: the client's identity and the ACLs.
	Access() Access
	// MaxBytes returns the most bytes of records that a response may have, whatever the request
	// asks for.
	MaxBytes(follower bool) int
	// Throttle charges a response with size bytes of records to the client's quota, and returns the
	// throttle time. If send is false, the client gets a response without partitions, as in Kafka,
	// and repeats its request.
	Throttle(follower bool, size int) (throttleMs int32, send bool)
	// AddLeaders adds the current leader to each partition whose error code redirects the client to
	// another broker (KIP-951).
	AddLeaders(*wire.FetchResponse)

	// Ahead returns how many responses of the connection have to be sent before this one.
	Ahead() int
	// AwaitTurn blocks until the connection's earlier responses are sent.
	AwaitTurn()
	// RestartTiming makes the metrics measure the request's time from now.
	RestartTiming()
	// OnOtherRequest registers a callback for each later request of the connection that is no
	// Fetch. The callback replaces an earlier one, and must not block.
	OnOtherRequest(func())
	// Release frees the request's buffer. The request body must not be used afterwards.
	Release()
	// OnEnd registers two callbacks, which must not block. The first is called when the connection
	// closes, and the second when the server shuts down. If the event has already happened, its
	// callback is called at once.
	OnEnd(closed, draining func())
	// Resume runs a task on a worker goroutine, where the task may block until the client has read
	// the response. Resume returns false if the server has shut down and closed the connection.
	Resume(Task) bool
	// AllowBlocking permits ReplyFetch to block. It is called only from a task that Resume has
	// started.
	AllowBlocking()
	// ReplyFetch sends the response. It takes ownership of the response's records, and closes them.
	// The caller may reuse the rest of the response.
	ReplyFetch(*wire.FetchResponse)
	// Drop ends the request without a response.
	Drop()
	// DropConn is like Drop, but also closes the connection.
	DropConn(reason string)
}

// Access lets a fetch session notice that its client's permissions may have changed. Requests with
// equal Access values may read the same topics. When the value changes, the session reads even its
// idle partitions, in order to report those that are now denied.
//
// An Access grants nothing by itself: every read of a partition is authorized separately.
type Access struct {
	Principal, Host string
	ACLs            any // a comparable value that changes whenever the ACLs change
}

// Task continues a request after its long poll has ended.
type Task interface{ Run() }

// Timer is a scheduled call that can be canceled. *time.Timer implements it.
type Timer interface{ Stop() bool }

// Options configures a Service. Replicas is required.
type Options struct {
	Replicas *replica.Manager
	// Converter is required only for ServeOld.
	Converter *convert.Converter
	// SessionSlots limits the number of sessions. A follower gets a session even if the limit is
	// reached.
	SessionSlots int
	// RemoteWait returns how long a request may wait for the remote tier; nil: half a second.
	RemoteWait func() time.Duration

	Now       func() time.Time                  // nil: time.Now
	AfterFunc func(time.Duration, func()) Timer // nil: time.AfterFunc
	SessionID func() int32                      // returns a non-negative candidate id; nil: random ids
	Logger    *slog.Logger                      // nil: nothing is logged
}

// Service answers the Fetch requests of one broker.
type Service struct {
	Options
	sessions      *sessionCache
	pools         partsPools
	gaps          gaps
	remoteExpired atomic.Int64
}

// New returns a service without sessions. It needs no Close: its long polls end with their
// connections.
func New(o Options) *Service {
	if o.RemoteWait == nil {
		o.RemoteWait = func() time.Duration { return defaultRemoteWait }
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.AfterFunc == nil {
		o.AfterFunc = func(d time.Duration, f func()) Timer { return time.AfterFunc(d, f) }
	}
	if o.SessionID == nil {
		o.SessionID = func() int32 { return rand.Int32N(math.MaxInt32) }
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &Service{Options: o, sessions: newSessionCache(o.SessionSlots, o.Now, o.SessionID), gaps: newGaps()}
}

// partition looks up the local replica of a partition, by topic id or by name.
func (s *Service) partition(byID bool, key ident.PartitionKey) (*replica.Partition, error) {
	if byID {
		return s.Replicas.PartitionByID(key.TopicID, key.Partition)
	}
	return s.Replicas.Partition(key.Topic, key.Partition)
}

// SessionState describes a session at one moment.
type SessionState struct {
	ID      int32
	Waiting bool // a long poll is waiting in the session
	Changed int  // partitions that have to be read again
}

// Sessions returns the state of all sessions, in no order.
func (s *Service) Sessions() []SessionState {
	var states []SessionState
	for _, session := range s.sessions.all() {
		states = append(states, session.state())
	}
	return states
}
