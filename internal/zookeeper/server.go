package zookeeper

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/auth/tls"
	"gregor/internal/base/buildinfo"
	"gregor/internal/base/health"
	"gregor/internal/base/memory"
	"gregor/internal/base/vfs"
	"gregor/internal/base/wake"
	"gregor/internal/zookeeper/storage"
	"gregor/internal/zookeeper/tree"
)

const (
	// waitingBytes limits the total size of all unanswered requests, like ZooKeeper's
	// largeRequestMaxBytes. Even at the limit, each connection may have one unanswered request.
	waitingBytes = 100 << 20

	acceptPause = 10 * time.Millisecond
)

// Server is a running ZooKeeper server.
type Server struct {
	config       Config
	log          *slog.Logger
	ports        []*port
	users        *users // nil: nobody can log in with SASL
	refused      refusals
	limiter      *requestLimiter
	inbox        chan event
	durable      atomic.Int64  // the zxid of the last transaction on disk
	synced       chan struct{} // tells the event loop that more transactions are on disk
	quit         chan struct{} // closed to stop the server
	done         chan struct{} // closed when the server has stopped
	counters     counters
	problems     health.Board
	overLimit    health.Recent // connections that were refused
	certificates *tls.Monitor
	started      time.Time
	goroutines   sync.WaitGroup // all goroutines except the one that stops the server

	mu      sync.Mutex
	err     error              // the error that stopped the server; nil after a clean Close
	ending  bool               // the server is stopping: the channel quit is closed
	clients map[netip.Addr]int // number of connections by address
	open    map[*conn]struct{} // all connections
	number  uint64             // the id of the newest connection; ids count up from 1
}

// Start opens the data directory and the client port, and serves clients until Close. ctx limits
// only the start. Errors name the setting to change. If another process uses the directory or the
// port, the error wraps ErrDirInUse or ErrPortInUse.
func Start(ctx context.Context, c Config, log *slog.Logger) (*Server, error) {
	return start(ctx, c, log, c.Hooks.disk())
}

func start(ctx context.Context, c Config, log *slog.Logger, fsys vfs.FS) (_ *Server, err error) {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	s := &Server{
		config: c.withDefaults(), log: log, inbox: make(chan event, 1024), synced: make(chan struct{}, 1),
		quit: make(chan struct{}), done: make(chan struct{}), started: time.Now(),
		clients: map[netip.Addr]int{}, open: map[*conn]struct{}{},
	}
	if s.config.DataDir == "" {
		return nil, fmt.Errorf("%w: dataDir is not set", ErrConfig)
	}
	s.certificates = tls.NewMonitor(log)
	s.problems.Watch(s.certificates.ReportProblems)
	s.problems.Watch(s.overLimit.Report)
	s.limiter = newRequestLimiter(s.config.OutstandingLimit, memory.Fit[int64](waitingBytes))
	for _, w := range c.Warnings {
		log.Warn(w)
	}
	if err = s.config.Secure.check(); err == nil {
		s.users, err = readUsers(s.config.Secure)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	store, err := storage.Open(storage.Options{
		Dir: s.config.DataDir, LogDir: s.config.DataLogDir, FS: fsys, PreAllocBytes: s.config.PreAllocBytes, Gzip: s.config.SnapshotGzip,
		Durable: s.onDisk, Failed: s.fail, Logger: log,
	})
	if err != nil {
		return nil, explainDir(err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, store.Close())
		}
	}()
	if s.ports, err = listen(ctx, s.config, log); err != nil {
		return nil, err
	}
	l, err := s.newLoop(ctx, store)
	if err != nil {
		return nil, errors.Join(err, s.closePorts())
	}
	accepting := &sync.WaitGroup{}
	for _, p := range s.ports {
		if p.tls != nil {
			s.certificates.Add("the port for clients", p.tls)
		}
		accepting.Go(func() { s.accept(p) })
	}
	s.certificates.Start()
	if s.config.PurgeInterval > 0 {
		s.goroutines.Go(func() { s.purge(store) })
	}
	go s.serve(l, accepting)
	return s, nil
}

// Problems returns the health board on which the server reports its problems.
func (s *Server) Problems() *health.Board { return &s.problems }

// Certificates returns the certificates that the server depends on.
func (s *Server) Certificates() []tls.Used { return s.certificates.Certificates() }

// newLoop loads the tree from the data directory, and returns the event loop for it.
func (s *Server) newLoop(ctx context.Context, store *storage.Store) (*loop, error) {
	secure := &s.config.Secure
	opts := tree.Options{
		SuperDigest: s.config.SuperDigest, SkipACL: s.config.SkipACL,
		TTLNodes: s.config.ExtendedTypes, ReconfigEnabled: s.config.ReconfigEnabled,
		SASL: secure.SASLACL, X509: secure.CertificateACL, SuperUsers: secure.SuperUsers,
		SuperSubject: secure.SuperSubject, AnySASLUser: secure.AnySASLUser,
	}
	loaded, replayed, err := load(ctx, store, opts, s.log)
	if err != nil {
		return nil, err
	}
	l := &loop{
		s: s, opts: opts, tree: loaded.tree, watches: tree.NewWatches(), store: store, conns: map[tree.Watcher]*conn{},
		sessions: map[int64]*conn{}, start: s.started, nextSession: firstSession(s.started), durable: loaded.tree.Zxid(),
		latency: newLatency(), sizes: newSizes(), sinceSnapshot: replayed,
	}
	s.durable.Store(l.durable)
	s.counters.digestMismatches.Store(loaded.mismatches)
	if loaded.mismatches > 0 {
		s.problems.Set(health.ZooKeeperStorageFaulty, "digests", "the loaded data differs from the data that was written")
	}
	l.expiry = newExpiry(max(s.config.TickTime.Milliseconds(), 1), l.nowMs())
	// Restored sessions get their full timeout, because their clients could not reach the server
	// while it was down.
	for id, timeoutMs := range l.tree.Sessions {
		l.expiry.touch(id, l.nowMs(), int64(timeoutMs))
	}
	for _, id := range l.tree.Orphans() {
		l.closeSession(id, 0)
	}
	counts := l.tree.Counts()
	s.log.Info("ZooKeeper server started", "address", strings.Join(addresses(s.ports), ", "),
		"data_dir", s.config.DataDir, "zxid", hexOf(l.tree.Zxid()),
		"nodes", counts.Nodes, "sessions", counts.Sessions, "replayed", replayed, "took", time.Since(s.started).Round(time.Microsecond),
		"version", buildinfo.Version())
	return l, nil
}

// serve runs the event loop, and then stops the server.
func (s *Server) serve(l *loop, accepting *sync.WaitGroup) {
	l.run()
	s.certificates.Stop()
	closing := s.closePorts()
	accepting.Wait()
	for _, c := range s.connections() {
		c.close()
	}
	s.goroutines.Wait()
	// Do not write a snapshot: that takes seconds for a large tree, and the next start can read the
	// log as quickly.
	err := s.reason()
	closeErr := l.store.Close()
	if err == nil {
		err = errors.Join(closing, closeErr)
	}
	s.mu.Lock()
	s.err = err
	s.mu.Unlock()
	if err != nil {
		s.log.Error("ZooKeeper server stopped", "error", err.Error())
	} else {
		s.log.Info("ZooKeeper server stopped", "zxid", hexOf(l.tree.Zxid()))
	}
	close(s.done)
}

// connections returns all open connections.
func (s *Server) connections() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.open))
}

// accept accepts connections at a port.
func (s *Server) accept(p *port) {
	subject := p.Addr().String()
	for {
		nc, err := p.Accept()
		s.problems.Track(health.ListenerUnavailable, subject, err)
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return
			}
			s.log.Warn("cannot accept a connection, retrying", "error", err.Error())
			// The process may be out of file descriptors, so pause before the next attempt.
			select {
			case <-time.After(acceptPause):
			case <-s.quit:
				return
			}
			continue
		}
		s.admitConn(p.secured(nc))
	}
}

// admitConn passes a new connection to the event loop, unless it would exceed maxCnxns or
// maxClientCnxns.
func (s *Server) admitConn(nc net.Conn) {
	s.mu.Lock()
	s.number++
	c := newConn(s, nc, s.number)
	n := s.clients[c.remote.Addr()]
	if most := s.config.MaxCnxns; most > 0 && len(s.open) >= most {
		s.mu.Unlock()
		s.counters.rejected.Add(1)
		s.overLimit.Note(health.ConnectionsLimited, "maxCnxns", c.remote.Addr().String()+" was refused")
		if s.refused.shouldLog(c.remote.Addr(), "maxCnxns", time.Now()) {
			s.log.Warn("refusing a connection: the server has too many; raise maxCnxns if they are needed",
				"address", c.remote.Addr().String(), "limit", most)
		}
		_ = nc.Close()
		return
	}
	limit := s.config.MaxClientCnxns
	if limit > 0 && n >= limit {
		s.mu.Unlock()
		s.counters.rejected.Add(1)
		s.overLimit.Note(health.ConnectionsLimited, "maxClientCnxns", c.remote.Addr().String()+" was refused")
		s.log.Warn("refusing a connection: its address has too many; raise maxClientCnxns if they are needed",
			"address", c.remote.Addr().String(), "limit", limit)
		_ = nc.Close()
		return
	}
	s.clients[c.remote.Addr()] = n + 1
	s.open[c] = struct{}{}
	s.mu.Unlock()
	s.post(event{kind: evOpened, c: c})
	s.goroutines.Go(c.read)
}

// dropped removes a closed connection.
func (s *Server) dropped(c *conn) {
	s.counters.dropped.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.open, c)
	addr := c.remote.Addr()
	s.clients[addr]--
	if s.clients[addr] <= 0 {
		delete(s.clients, addr)
	}
}

// post sends an event to the event loop. It returns false if the loop has stopped.
func (s *Server) post(e event) bool {
	select {
	case s.inbox <- e:
		return true
	case <-s.quit:
		return false
	}
}

// onDisk notifies the event loop that all transactions up to zxid are synced. The log's writer
// goroutine calls it.
func (s *Server) onDisk(zxid int64) {
	s.durable.Store(zxid)
	wake.Up(s.synced)
}

// fail stops the server after a disk error. No further changes are acknowledged.
func (s *Server) fail(err error) {
	s.stop(fmt.Errorf(
		"the server stops because a write to its disk failed; all acknowledged changes are on disk. Start it again when the disk works: %w",
		err))
}

func (s *Server) stop(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ending {
		s.ending, s.err = true, err
		close(s.quit)
	}
}

func (s *Server) reason() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// purge removes old snapshots and logs, at the start and then regularly.
func (s *Server) purge(store *storage.Store) {
	t := time.NewTicker(s.config.PurgeInterval)
	defer t.Stop()
	for {
		removed, err := store.Purge(s.config.SnapRetainCount)
		s.problems.Track(health.ZooKeeperStorageFaulty, "removal of old files", err)
		if err != nil {
			s.log.Error("cannot remove old files", "error", err.Error())
		}
		if len(removed) > 0 {
			s.log.Info("removed old files", "files", removed)
		}
		select {
		case <-t.C:
		case <-s.quit:
			return
		}
	}
}

// Addr returns the address of clientPort, or of secureClientPort if that is the only port.
func (s *Server) Addr() net.Addr { return s.ports[0].Addr() }

// SecureAddr returns the address for clients with TLS, or nil if there is none (secureClientPort).
func (s *Server) SecureAddr() net.Addr {
	if p := s.ports[len(s.ports)-1]; p.tls != nil && !p.optional {
		return p.Addr()
	}
	return nil
}

// Done returns a channel that is closed when the server has stopped, after Close or because of an
// error. Err then returns the reason.
func (s *Server) Done() <-chan struct{} { return s.done }

// Err returns why the server stopped. It returns nil while the server is running and after Close.
func (s *Server) Err() error {
	select {
	case <-s.done:
		return s.reason()
	default:
		return nil
	}
}

// Close stops the server. Every acknowledged change is on disk, and sessions continue if a server
// opens the same directory again. Close waits until the server has stopped or ctx has ended. In the
// latter case the server is still stopping; see Done.
func (s *Server) Close(ctx context.Context) error {
	s.stop(nil)
	select {
	case <-s.done:
		return s.reason()
	case <-ctx.Done():
		return fmt.Errorf("the ZooKeeper server is still stopping: %w", ctx.Err())
	}
}
