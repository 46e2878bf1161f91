package server

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/base/memory"
	"gregor/internal/config"
	"gregor/internal/network/refusal"
	"gregor/internal/protocol/wire"
)

// Options configures a Server. Config and APIs are required.
type Options struct {
	Config *config.Live
	// APIs is the table of served APIs.
	APIs *Table
	// Ready is closed when the server may answer clients. Until then, requests wait unless
	// [API.BeforeReady] allows them. If Ready is nil, the server is ready immediately.
	Ready <-chan struct{}
	// MaxConnections returns a limit that applies in addition to max.connections. nil: no
	// additional limit.
	MaxConnections func() int
	// NewState creates the value of [Conn.State] for each connection. nil: no value.
	NewState func() any
	// Login returns the SASL configuration of a listener, or nil if the listener does not use SASL.
	// If Login is nil, no listener uses SASL.
	Login func(listener string) Login
	// IsDeleted reports whether the credential of a login no longer exists. The server then closes
	// the connection. It may be nil.
	IsDeleted func(Credential) bool
	// OnLogin is called when a login has succeeded or failed. It runs on the goroutine that reads
	// the connection, and must not block. It may be nil.
	OnLogin func(*Conn, LoginResult)
	// Authorize runs before the handler, and removes the denied parts of a request. If the whole
	// request is denied, Authorize ends it and returns false. If Authorize is nil, all requests are
	// allowed.
	Authorize func(*Request) bool
	// IsFromNode reports whether a request, of which only the header has arrived, is one that
	// another node sends for its own work. Such a request does not wait for the memory of clients.
	// IsFromNode must not block. It may be nil.
	IsFromNode func(*Conn, wire.RequestHeader) bool
	// Quota limits the time that the server works for a client. nil: there is no limit.
	Quota  TimeQuota
	Logger *slog.Logger // nil: nothing is logged
}

// Server owns listeners and their connections.
type Server struct {
	apis           *Table
	ready          <-chan struct{}
	maxConnections func() int
	newState       func() any
	login          func(listener string) Login
	onLogin        func(*Conn, LoginResult)
	authorize      func(*Request) bool
	isFromNode     func(*Conn, wire.RequestHeader) bool
	nodeReserve    *budget // see reserveForNode
	quota          TimeQuota
	began          time.Time // origin of the monotonic times in Conn and Request
	log            *slog.Logger
	problems       health.Board
	limited        health.Recent // connections that a limit has recently refused or delayed
	refusals       refusal.Table
	servedOld      refusal.Table // the requests that old.clients.enable=false would refuse

	pool        wire.Pool
	copies      copyBuffers
	shapes      *wire.Shapes
	limits      atomic.Pointer[limits]
	lastNumber  atomic.Uint64 // Conn.Number of the newest connection
	budget      *budget
	hugeBudget  *budget // see budget_heap.go
	loginBudget loginBudget
	poller      poller
	workers     workers

	sendersWatched sync.Once // see watchSenders

	isDeleted          func(Credential) bool
	recheck            chan struct{} // see RecheckLogins
	credentialsWatched sync.Once     // see watchCredential

	unsubscribe func()
	logLimit    *logging.Limiter
	stats       Stats

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup // connection readers, and the loops that watch connections

	mu              sync.Mutex
	closing         bool
	idleLoopStarted bool
	listeners       map[net.Listener]string // names of the open listeners
	conns           map[*Conn]struct{}
	credentials     map[*Conn]Credential // of the connections that have logged in with SASL
	quotas          *connQuotas
	// room is closed to wake new connections that wait because of a connection limit. It is nil if
	// none is waiting.
	room           chan struct{}
	ipQuotaVersion int // number of calls of SetIPQuotas
	// shedding counts the connections that are being closed to get down to max.connections.
	shedding int
}

// limits are the current connection settings. A change of the configuration replaces them.
type limits struct {
	requestMaxBytes int           // socket.request.max.bytes
	queuedMaxBytes  int64         // queued.max.request.bytes, -1: no limit
	heapBudgetBytes int64         // if not 0, the size of each half of the heap's budget
	idle            time.Duration // connections.max.idle.ms
	frameGrace      time.Duration // base timeout for receiving a request; see limitFrameTime
	sendBuffer      int           // socket.send.buffer.bytes, -1: the system's default
	receiveBuffer   int           // socket.receive.buffer.bytes, -1: the system's default

	failedLoginDelay time.Duration // connection.failed.authentication.delay.ms
	servesOld        bool          // old.clients.enable
}

// forever stands for a timeout that is switched off.
const forever = 100 * 365 * 24 * time.Hour

// New returns a server without listeners.
func New(o Options) *Server {
	s := &Server{
		apis: o.APIs, ready: o.Ready, maxConnections: o.MaxConnections, newState: o.NewState, login: o.Login,
		authorize: o.Authorize, quota: o.Quota, began: time.Now(), log: o.Logger, shapes: wire.NewShapes(),
		listeners: make(map[net.Listener]string), conns: make(map[*Conn]struct{}), quotas: newConnQuotas(),
		workers: newWorkers(), isFromNode: o.IsFromNode, nodeReserve: newBudget(nodeReserveBytes),
		isDeleted: o.IsDeleted, recheck: make(chan struct{}, 1), credentials: make(map[*Conn]Credential),
	}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	s.logLimit, s.onLogin = logging.NewLogLimiter(s.log), o.OnLogin
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.budget, s.hugeBudget = newBudget(-1), newBudget(-1)
	s.configure(o.Config.Load())
	s.unsubscribe = o.Config.Subscribe(func(_, v *config.Values) { s.configure(v) })
	return s
}

func (s *Server) configure(v *config.Values) {
	l := &limits{
		servesOld:       v.Bool("old.clients.enable"),
		requestMaxBytes: v.Int("socket.request.max.bytes"),
		queuedMaxBytes:  v.Int64("queued.max.request.bytes"),
		idle:            v.Millis("connections.max.idle.ms"),
		frameGrace:      frameGrace,
		sendBuffer:      socketBuffer(v, "socket.send.buffer.bytes"),
		receiveBuffer:   socketBuffer(v, "socket.receive.buffer.bytes"),

		failedLoginDelay: v.Millis("connection.failed.authentication.delay.ms"),
	}
	if l.idle <= 0 {
		l.idle = forever
	}
	if v.Source("queued.max.request.bytes") == config.SourceDefault {
		l.heapBudgetBytes = max(memory.RequestBytes(), 0) / 2
	}
	s.limits.Store(l)
	s.hugeBudget.resize(l.heapBudgetBytes)
	s.budget.resize(cmp.Or(l.heapBudgetBytes, l.queuedMaxBytes))
	s.limitConnections(newConnLimits(v, s.maxConnections))
	s.RecheckLogins() // The users of PLAIN are settings.
}

// socketBuffer returns the value of a setting for a socket's buffer if it is configured, and
// otherwise -1, so that the system adapts the size to each connection.
//
// Kafka's default of 100 KB is too small in both directions. A connection carries at most one
// buffer in a round trip, which is about 8 MB/s at 30 ms. And the reader wakes up several times for
// a large batch, which costs a tenth of the CPU time.
func socketBuffer(v *config.Values, key string) int {
	if v.Source(key) == config.SourceDefault {
		return -1
	}
	return v.Int(key)
}

// Serve accepts connections until the listener fails or is closed, or the server is closed. name is
// the listener's name in `listeners`.
func (s *Server) Serve(name string, l net.Listener) error {
	s.mu.Lock()
	if s.closing {
		s.mu.Unlock()
		_ = l.Close()
		return nil
	}
	s.listeners[l] = name
	s.quotas.open(name)
	s.mu.Unlock()
	defer s.forgetListener(l)
	subject := "listener " + name
	defer s.problems.Clear(health.ListenerUnavailable, subject)
	retries := backoff.Backoff{First: 5 * time.Millisecond, Max: time.Second}
	for {
		nc, err := l.Accept()
		if err != nil {
			if s.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return nil
			}
			// Retry only after a temporary error, such as too many open files, or a connection that
			// was closed before it was accepted.
			if !isTemporary(err) {
				return err
			}
			pause := retries.Next()
			s.problems.Set(health.ListenerUnavailable, subject, err.Error())
			s.log.Warn("cannot accept a connection", "listener", name, "error", err.Error(), "retry_in", pause.String())
			clock.Sleep(s.ctx, pause)
			continue
		}
		if retries.Failures() > 0 {
			s.problems.Clear(health.ListenerUnavailable, subject)
		}
		retries.Reset()
		s.accept(name, nc)
	}
}

// ReportProblems reports listeners that fail to accept connections or have reached a limit, and old
// clients. Pass it to [health.Board.Watch].
func (s *Server) ReportProblems(report health.Report) {
	s.problems.ReportTo(report)
	s.limited.Report(report)
	served, refused := s.OldRequests()
	reportOldClients(report, health.OldClient, served)
	reportOldClients(report, health.OldClientRefused, refused)
}

func (s *Server) accept(name string, nc net.Conn) {
	var received []byte
	if early, ok := nc.(*wire.EarlyConn); ok {
		nc = early.Conn
		received = early.Received
	}
	l := s.limits.Load()
	if tc := wire.TCP(nc); tc != nil {
		_ = tc.SetNoDelay(true)
		_ = tc.SetKeepAlive(true)
		stopLocalPacing(tc)
		if l.sendBuffer > 0 {
			_ = tc.SetWriteBuffer(l.sendBuffer)
		}
		if l.receiveBuffer > 0 {
			_ = tc.SetReadBuffer(l.receiveBuffer)
		}
	}
	c := &Conn{server: s, net: nc, received: received, host: clientHost(nc.RemoteAddr()), listener: name, principal: Anonymous}
	c.budget.conn = c
	c.number = s.lastNumber.Add(1)
	if s.newState != nil {
		c.State = s.newState()
	}
	if s.login != nil {
		if rules := s.login(name); rules != nil {
			c.login = &loginState{rules: rules}
		}
	}
	c.ctx, c.cancel = context.WithCancel(s.ctx)
	c.replies.init(&s.pool)
	c.out = newProgressConn(nc, &s.copies, func() time.Duration { return s.limits.Load().idle })
	c.touch()
	if !s.admit(c) {
		return
	}
	go c.start()
}

// IsClosing reports whether Close was called.
func (s *Server) IsClosing() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closing
}

// Context returns a context that is canceled when the server is closed.
func (s *Server) Context() context.Context { return s.ctx }

func (s *Server) isReady() bool {
	if s.ready == nil {
		return true
	}
	select {
	case <-s.ready:
		return true
	default:
		return false
	}
}
