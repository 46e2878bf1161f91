package zk

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/internal/controller/journal"
	"gregor/internal/zookeeper"
	"gregor/test/kit"

	gozk "github.com/go-zookeeper/zk"
)

// world is the test fixture: a ZooKeeper in which simulated brokers share a metadata log. By
// default, the ZooKeeper server runs in this process. To use an external one, set GREGOR_ZOOKEEPER
// to its host:port, or to the servers of an ensemble.
type world struct {
	logged   kit.Buffer // the log output of all clients
	t        *testing.T
	servers  string
	chroot   string
	plain    *gozk.Conn // the test's own connection, which gets no injected faults
	history  history
	session  time.Duration
	inFlight int // zookeeper.max.in.flight.requests; 0: default

	config zookeeper.Config  // the settings of the in-process ZooKeeper server
	server *zookeeper.Server // nil if the test uses an external ZooKeeper
}

func newWorld(t *testing.T) *world {
	t.Helper()
	return newWorldAt(t, os.Getenv("GREGOR_ZOOKEEPER"), zookeeper.Secure{})
}

// newWorldAt connects to the given ZooKeeper servers. If that string is empty, it starts a server
// with the given settings.
func newWorldAt(t *testing.T, servers string, settings zookeeper.Secure) *world {
	t.Helper()
	w := &world{t: t, servers: servers, session: 30 * time.Second, history: history{at: map[int64]string{}, writers: map[int32]int32{}}}
	if w.servers == "" {
		w.config = zookeeper.Config{
			DataDir: t.TempDir(), ClientPortAddress: "127.0.0.1", TickTime: time.Second,
			MaxSessionTimeout: time.Minute, PreAllocBytes: -1, Secure: settings,
		}
		w.startServer()
		t.Cleanup(w.stopServer)
	}
	w.chroot = "/test-" + strings.ToLower(strings.NewReplacer("/", "-", "#", "-").Replace(t.Name())) + "-" + randomID()
	conn, _, err := gozk.Connect(strings.Split(w.servers, ","), w.session, gozk.WithLogInfo(false), gozk.WithLogger(silent{}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	w.plain = conn
	t.Cleanup(func() { deleteTree(conn, w.chroot) })
	return w
}

func (w *world) startServer() {
	w.t.Helper()
	s, err := zookeeper.Start(w.t.Context(), w.config, nil)
	if err != nil {
		w.t.Fatal(err)
	}
	w.server, w.servers = s, s.Addr().String()
	w.config.ClientPort = s.Addr().(*net.TCPAddr).Port
}

func (w *world) stopServer() {
	if err := w.server.Close(context.Background()); err != nil {
		w.t.Error(err)
	}
}

type silent struct{}

func (silent) Printf(string, ...any) {}

// sync waits until the test's ZooKeeper server has caught up with the ensemble's leader, so that
// later reads see all earlier writes.
func (w *world) sync() {
	w.t.Helper()
	if _, err := w.plain.Sync("/"); err != nil {
		w.t.Fatal(err)
	}
}

// deleteTree deletes a znode and everything below it.
func deleteTree(conn *gozk.Conn, p string) {
	var all []any
	var gather func(p string)
	gather = func(p string) {
		names, _, err := conn.Children(p)
		if err != nil {
			return
		}
		for _, n := range names {
			gather(p + "/" + n)
		}
		all = append(all, &gozk.DeleteRequest{Path: p, Version: -1})
	}
	gather(p)
	for some := range slices.Chunk(all, 1000) {
		_, _ = conn.Multi(some...)
	}
}

func (w *world) path(p string) string { return w.chroot + p }

// member is one simulated broker. It has a ZooKeeper client and an Engine, and records the Engine's
// events.
type member struct {
	*world
	id        int32
	directory string
	client    *Client
	engine    *Engine
	link      *link
	events    *events
}

// events is a journal.Handler that records the calls it receives from the metadata log.
type events struct {
	h       *history
	id      int32
	mu      sync.Mutex
	values  map[int64]string // the record value at each offset
	end     int64
	epoch   int32
	loaded  []journal.Snapshot
	state   []string // the record values of the newest snapshot
	lead    int32    // the epoch in which this node leads, or -1 if it is not the leader
	next    int64
	leads   int
	follows int
	leader  int32
	failed  error
}

func (d *events) Load(s journal.Snapshot) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.state = nil
	for v, err := range s.Values {
		if err != nil {
			return err
		}
		d.state = append(d.state, string(v))
	}
	if s.LastOffset < d.end {
		d.h.bad("node %d: a snapshot as of offset %d after offset %d", d.id, s.LastOffset, d.end)
	}
	d.loaded, d.end, d.epoch = append(d.loaded, s), s.LastOffset+1, s.Epoch
	return nil
}

func (d *events) Commit(batches []journal.Batch) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, b := range batches {
		if b.Offset != d.end || b.Epoch < d.epoch || b.LastOffset != b.Offset+int64(len(b.Values))-1 || b.SizeBytes <= 0 {
			d.h.bad("node %d: batch %d to %d (%d values) of epoch %d after offset %d of epoch %d",
				d.id, b.Offset, b.LastOffset, len(b.Values), b.Epoch, d.end, d.epoch)
		}
		for i, v := range b.Values {
			text := summary(b.Epoch, v)
			d.values[b.Offset+int64(i)] = text
			d.h.see(d.id, b.Offset+int64(i), text)
		}
		d.end, d.epoch = b.LastOffset+1, b.Epoch
	}
	return nil
}

// summary formats a metadata record as its epoch, its length and its first 40 bytes.
func summary(epoch int32, v []byte) string {
	head := v
	if len(head) > 40 {
		head = head[:40]
	}
	return fmt.Sprintf("%d:%d:%s", epoch, len(v), head)
}

func (d *events) Lead(epoch int32, next int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if next != d.end {
		d.h.bad("node %d leads from offset %d, its committed batches end at %d", d.id, next, d.end)
	}
	d.h.leads(epoch, d.id)
	d.lead, d.next, d.leader = epoch, next, d.id
	d.leads++
}

func (d *events) Follow(epoch, leader int32) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if leader == d.id {
		d.h.bad("node %d follows itself", d.id)
	}
	d.lead, d.leader = -1, leader
	d.follows++
}

func (d *events) Fail(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failed = err
	d.lead = -1
}

// history records the facts on which all members must agree: the record at each offset, and the
// writer of each epoch.
type history struct {
	mu      sync.Mutex
	at      map[int64]string // the record value at each offset
	writers map[int32]int32  // the id of the leader in each epoch
	faults  []string
}

func (h *history) bad(format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.faults = append(h.faults, fmt.Sprintf(format, args...))
}

func (h *history) see(id int32, offset int64, text string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if was, ok := h.at[offset]; ok && was != text {
		h.faults = append(h.faults, fmt.Sprintf("node %d: offset %d is %s, elsewhere %s", id, offset, text, was))
	}
	h.at[offset] = text
}

func (h *history) leads(epoch, id int32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if was, ok := h.writers[epoch]; ok {
		h.faults = append(h.faults, fmt.Sprintf("epoch %d has two leaders, %d and %d", epoch, was, id))
	}
	h.writers[epoch] = id
}

func (w *world) check() {
	w.t.Helper()
	w.history.mu.Lock()
	defer w.history.mu.Unlock()
	for _, f := range w.history.faults {
		w.t.Error(f)
	}
}

func (w *world) options(l *link) Options {
	logger := slog.New(slog.NewTextHandler(io.MultiWriter(&w.logged, testWriter{w.t}), &slog.HandlerOptions{Level: logLevel()}))
	return Options{
		Connect: w.servers + w.chroot, SessionTimeout: w.session,
		ConnectionTimeout: kit.Patience, MaxInFlight: w.inFlight, Dial: l.dial, Logger: logger,
	}
}

func logLevel() slog.Level {
	if os.Getenv("GREGOR_ZOOKEEPER_DEBUG") != "" {
		return slog.LevelDebug
	}
	return slog.LevelInfo
}

type testWriter struct{ t *testing.T }

func (w testWriter) Write(b []byte) (int, error) {
	if os.Getenv("GREGOR_ZOOKEEPER_DEBUG") == "" {
		return io.Discard.Write(b)
	}
	fmt.Fprintf(os.Stderr, "%s %s", w.t.Name(), b)
	return len(b), nil
}

// join starts a simulated broker, which connects to ZooKeeper and opens the metadata log.
func (w *world) join(id int32) *member {
	w.t.Helper()
	m := w.connect(id)
	m.open()
	return m
}

func (w *world) connect(id int32) *member {
	w.t.Helper()
	m := &member{world: w, id: id, link: newLink(), directory: fmt.Sprint("directory of ", id)}
	o := w.options(m.link)
	o.Logger = o.Logger.With("node", id)
	c, err := Connect(w.t.Context(), o)
	if err != nil {
		w.t.Fatal(err)
	}
	m.client = c
	w.t.Cleanup(m.close)
	return m
}

func (m *member) open() {
	m.t.Helper()
	m.events = &events{h: &m.history, id: m.id, values: map[int64]string{}, lead: -1, leader: -1, epoch: -1}
	e, err := Open(m.client, EngineOptions{
		NodeID: m.id, Endpoint: fmt.Sprintf("host%d:9092", m.id), Directory: m.directory, Logger: m.client.log,
	})
	if err == nil {
		err = e.Start(m.events)
	}
	if err != nil {
		m.t.Fatal(err)
	}
	m.engine = e
}

func (m *member) close() {
	m.link.set(false, false)
	if m.engine != nil {
		_ = m.engine.Close()
	}
	m.client.Close()
}

// kill stops a member without closing its session, as when its process dies.
func (m *member) kill() {
	m.link.set(true, false)
	_ = m.engine.Close()
	m.client.Close()
}

// leader waits until one of the members leads.
func (w *world) leader(members ...*member) *member {
	w.t.Helper()
	var found *member
	kit.Until(w.t, "a leader", func() bool {
		i := slices.IndexFunc(members, (*member).leads)
		if i >= 0 {
			found = members[i]
		}
		return i >= 0
	})
	return found
}

// settled waits until one of the members leads and can write, and all others know it.
func (w *world) settled(members ...*member) *member {
	w.t.Helper()
	var l *member
	kit.Until(w.t, "one leader that all know and that writes", func() bool {
		l = w.leader(members...)
		turns := l.turns()
		last, err := l.append("settled?")
		if err != nil {
			return false
		}
		kit.Until(w.t, "an outcome", func() bool { return l.has(last) || !l.leads() || l.turns() != turns })
		return l.has(last) && !slices.ContainsFunc(members, func(m *member) bool {
			return m.engine.Status().Leader != l.id || !m.has(last)
		})
	})
	return l
}

func (m *member) leads() bool {
	m.events.mu.Lock()
	defer m.events.mu.Unlock()
	return m.events.lead >= 0
}

// turns returns the number of times that this member has become leader.
func (m *member) turns() int {
	m.events.mu.Lock()
	defer m.events.mu.Unlock()
	return m.events.leads
}

// without returns all members except one.
func without(m *member, members ...*member) []*member {
	return slices.DeleteFunc(slices.Clone(members), func(o *member) bool { return o == m })
}

// append appends a batch to the metadata log, at the offset that this member expects next. It
// returns the batch's last offset.
func (m *member) append(values ...string) (last int64, err error) {
	m.events.mu.Lock()
	epoch, next := m.events.lead, m.events.next
	m.events.mu.Unlock()
	bytes := make([][]byte, len(values))
	for i, v := range values {
		bytes[i] = []byte(v)
	}
	if err := m.engine.Append(epoch, next, time.Now().UnixMilli(), bytes); err != nil {
		return -1, err
	}
	m.events.mu.Lock()
	defer m.events.mu.Unlock()
	m.events.next = next + int64(len(values))
	return m.events.next - 1, nil
}

func (m *member) mustAppend(values ...string) int64 {
	m.t.Helper()
	last, err := m.append(values...)
	if err != nil {
		m.t.Fatalf("node %d: %v", m.id, err)
	}
	return last
}

// has reports whether a member has received everything up to an offset.
func (m *member) has(offset int64) bool {
	m.events.mu.Lock()
	defer m.events.mu.Unlock()
	return m.events.end > offset
}

func (m *member) value(offset int64) string {
	m.events.mu.Lock()
	defer m.events.mu.Unlock()
	return m.events.values[offset]
}

func (w *world) all(offset int64, members ...*member) {
	w.t.Helper()
	for _, m := range members {
		kit.Until(w.t, fmt.Sprintf("offset %d on node %d", offset, m.id), func() bool { return m.has(offset) })
	}
}

func (m *member) failure() error {
	m.events.mu.Lock()
	defer m.events.mu.Unlock()
	return m.events.failed
}

// expire ends the session of a member in ZooKeeper.
func (m *member) expire() {
	m.t.Helper()
	addr, _, _ := strings.Cut(m.servers, ",")
	if err := m.link.expire(addr); err != nil {
		m.t.Fatal(err)
	}
}

func isNotLeader(err error) bool { return errors.Is(err, journal.ErrNotLeader) }

func is(err, target error) bool { return errors.Is(err, target) }

func firstServer(w *world) string {
	addr, _, _ := strings.Cut(w.servers, ",")
	return addr
}
