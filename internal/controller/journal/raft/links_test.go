package raft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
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
	"gregor/internal/network/peer"
	"gregor/internal/protocol/wire"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// server is a minimal controller listener that handles only the quorum's requests.
type server struct {
	t  *testing.T
	l  net.Listener
	wg sync.WaitGroup

	mu     sync.Mutex
	e      process // if nil, the server accepts connections but does not answer
	conns  map[net.Conn]bool
	closed bool

	spoil func(*kmsg.FetchRequest, *kmsg.FetchResponse) // spoil, if not nil, modifies each Fetch response.
}

// process is an Engine or a Member.
type process interface {
	journal.Journal
	journal.Quorum
	Handle(*MessageRequest) *MessageResponse
}

func optionsOf(p process) *Options {
	if m, ok := p.(*Member); ok {
		return &m.o.Options
	}
	return &p.(*Engine).o
}

func listen(t *testing.T, addr string) *server {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	s := &server{t: t, l: l, conns: map[net.Conn]bool{}}
	s.wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			s.mu.Lock()
			s.conns[c] = true
			if s.closed { // accepted just before the listener was closed
				c.Close()
			}
			s.mu.Unlock()
			s.wg.Go(func() { s.serve(c) })
		}
	})
	t.Cleanup(s.close)
	return s
}

// close simulates the end of the server's process.
func (s *server) close() {
	s.l.Close()
	s.mu.Lock()
	s.closed = true
	for c := range s.conns {
		c.Close()
	}
	s.mu.Unlock()
	s.wg.Wait()
}

func (s *server) serve(c net.Conn) {
	defer c.Close()
	for {
		var size [4]byte
		if _, err := io.ReadFull(c, size[:]); err != nil {
			return
		}
		frame := make([]byte, binary.BigEndian.Uint32(size[:]))
		if _, err := io.ReadFull(c, frame); err != nil {
			return
		}
		h, body, err := wire.ReadRequestHeader(frame)
		if err != nil {
			s.t.Error(err)
			return
		}
		s.mu.Lock()
		e := s.e
		s.mu.Unlock()
		if resp := s.answer(e, h, body); resp != nil {
			if _, err := c.Write(wire.AppendResponse(nil, h.CorrelationID, resp)); err != nil {
				return
			}
		}
	}
}

func (s *server) answer(e process, h wire.RequestHeader, body []byte) kmsg.Response {
	switch h.Key {
	case wire.ApiVersionsKey:
		resp := kmsg.NewPtrApiVersionsResponse()
		resp.SetVersion(h.Version)
		resp.ApiKeys = []kmsg.ApiVersionsResponseApiKey{
			{ApiKey: 1, MinVersion: 4, MaxVersion: 17},
			{ApiKey: 18, MaxVersion: 4},
			{ApiKey: 59, MaxVersion: 1},
			{ApiKey: 82},
		}
		return resp
	case 1:
		return s.fetch(e, h, body)
	case peer.HelloKey:
		if e == nil || optionsOf(e).Self.Identity == nil {
			return nil
		}
		return &peer.HelloResponse{Identity: optionsOf(e).Self.Identity()}
	case MessageKey:
		req := &MessageRequest{Version: h.Version}
		if err := req.ReadFrom(body); err != nil {
			s.t.Error(err)
		}
		if e == nil {
			return &MessageResponse{ErrorCode: kerr.BrokerNotAvailable.Code, VotersOffset: -1}
		}
		return e.Handle(req)
	case 59:
		req := kmsg.NewPtrFetchSnapshotRequest()
		if !s.decode(req, h, body) {
			return nil
		}
		if e == nil {
			s.t.Error("a node that has not started is asked for a snapshot")
			return nil
		}
		return fetchSnapshot(e, req)
	case 82:
		req := kmsg.NewPtrUpdateRaftVoterRequest()
		if !s.decode(req, h, body) {
			return nil
		}
		return s.updateVoter(e, req)
	}
	s.t.Errorf("request %d", h.Key)
	return nil
}

// decode reads a request of a flexible version, and reports whether it is valid.
func (s *server) decode(req kmsg.Request, h wire.RequestHeader, body []byte) bool {
	req.SetVersion(h.Version)
	body, err := wire.SkipTags(body)
	if err == nil {
		err = req.ReadFrom(body)
	}
	if err != nil {
		s.t.Error(err)
	}
	return err == nil
}

// updateVoter handles an UpdateRaftVoter request. It returns the same error code for every failure,
// because the voter retries in any case.
func (s *server) updateVoter(e process, req *kmsg.UpdateRaftVoterRequest) kmsg.Response {
	voter := journal.Voter{ID: req.VoterID, DirectoryID: req.VoterDirectoryID}
	for _, at := range req.Listeners {
		voter.Endpoints = append(voter.Endpoints, journal.Endpoint{Name: at.Name, Host: at.Host, Port: at.Port})
	}
	resp := req.ResponseKind().(*kmsg.UpdateRaftVoterResponse)
	if e == nil || e.ChangeVoters(s.t.Context(), journal.VoterChange{Update: &voter}) != nil {
		resp.ErrorCode = kerr.NotLeaderForPartition.Code
	}
	return resp
}

func fetchSnapshot(e process, req *kmsg.FetchSnapshotRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.FetchSnapshotResponse)
	asked := req.Topics[0].Partitions[0]
	p := kmsg.NewFetchSnapshotResponseTopicPartition()
	p.Position = asked.Position
	var err error
	p.Bytes, p.Size, err = e.ReadSnapshot(journal.SnapshotID{End: asked.SnapshotID.EndOffset, Epoch: asked.SnapshotID.Epoch},
		asked.Position, 1000)
	if err != nil {
		p.ErrorCode = kerr.SnapshotNotFound.Code
	}
	topic := kmsg.NewFetchSnapshotResponseTopic()
	topic.Topic, topic.Partitions = req.Topics[0].Topic, append(topic.Partitions, p)
	resp.Topics = append(resp.Topics, topic)
	return resp
}

// keeper is a handler that records events, and is safe for concurrent use.
type keeper struct {
	mu     sync.Mutex
	epoch  int32 // epoch is the epoch in which the node may append, or 0.
	next   int64
	end    int64
	state  []string
	last   journal.Batch
	loads  int
	failed error
}

func (k *keeper) change(f func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	f()
}

func (k *keeper) Load(s journal.Snapshot) (err error) {
	k.change(func() {
		k.state, k.end, k.loads = nil, s.LastOffset+1, k.loads+1
		for v, e := range s.Values {
			k.state, err = append(k.state, string(v)), errors.Join(err, e)
		}
	})
	return err
}

func (k *keeper) Commit(batches []journal.Batch) error {
	k.change(func() {
		for _, b := range batches {
			for _, v := range b.Values {
				k.state = append(k.state, string(v))
			}
			k.last, k.end = b, b.LastOffset+1
			k.last.Values = nil
		}
	})
	return nil
}

func (k *keeper) Lead(epoch int32, next int64) { k.change(func() { k.epoch, k.next = epoch, next }) }
func (k *keeper) Follow(int32, int32)          { k.change(func() { k.epoch = 0 }) }
func (k *keeper) Fail(err error)               { k.change(func() { k.failed = err }) }

type voterProcess struct {
	o Options
	s *server
	e process
	*keeper
}

// until waits until a condition holds for one of the nodes, and returns that node.
func until(t *testing.T, what string, nodes []*voterProcess, holds func(p *voterProcess) bool) *voterProcess {
	t.Helper()
	var found *voterProcess
	kit.Eventually(t, func() error {
		var statuses []journal.Status
		for _, p := range nodes {
			p.mu.Lock()
			ok, failed := holds(p), p.failed
			p.mu.Unlock()
			if failed != nil {
				t.Fatal(failed)
			}
			if ok {
				found = p
				return nil
			}
			statuses = append(statuses, p.e.Status())
		}
		return fmt.Errorf("no %s: %+v", what, statuses)
	})
	return found
}

func leaderOf(t *testing.T, nodes []*voterProcess) *voterProcess {
	t.Helper()
	return until(t, "leader", nodes, func(p *voterProcess) bool { return p.epoch > 0 })
}

// write commits a value through the current leader, and returns the value's offset and that leader.
func write(t *testing.T, nodes []*voterProcess, value string) (int64, *voterProcess) {
	t.Helper()
	for {
		p := leaderOf(t, nodes)
		var at int64
		var epoch int32
		var err error
		p.change(func() {
			at, epoch = p.next, p.epoch
			if epoch > 0 {
				// Derive the timestamp from the value, so that different batches have different
				// timestamps.
				err = p.e.Append(epoch, at, int64(crc32.ChecksumIEEE([]byte(value))), [][]byte{[]byte(value)})
				p.next++
			} else {
				err = journal.ErrNotLeader
			}
		})
		if errors.Is(err, journal.ErrNotLeader) {
			until(t, "news", nodes, func(o *voterProcess) bool { return p.epoch != epoch || o != p && o.epoch > 0 })
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		until(t, "commit", []*voterProcess{p}, func(p *voterProcess) bool { return p.end > at || p.epoch != epoch })
		if p.epoch == epoch {
			return at, p
		}
	}
}

// cluster configures n voters that talk over TCP. It does not start them.
func cluster(t *testing.T, n int) []*voterProcess {
	t.Helper()
	var nodes []*voterProcess
	var set []journal.Voter
	for id := range int32(n) {
		s := listen(t, "127.0.0.1:0")
		a := s.l.Addr().(*net.TCPAddr)
		set = append(set, journal.Voter{
			ID: id, Endpoints: []journal.Endpoint{{Name: "CONTROLLER", Host: a.IP.String(), Port: uint16(a.Port)}},
		})
		nodes = append(nodes, &voterProcess{s: s})
	}
	for id, p := range nodes {
		p.o = Options{
			Dir: t.TempDir(), NodeID: int32(id), ClusterID: "c", DirectoryID: [16]byte{byte(id), 1}, Voters: set, RetentionBytes: 1,
		}
		if os.Getenv("RAFT_TRACE") != "" {
			p.o.Logger = slog.New(slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{Level: slog.LevelDebug})).With("node", id)
		}
	}
	return nodes
}

func (p *voterProcess) start(t *testing.T) {
	t.Helper()
	e, err := Open(p.o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { e.Close() })
	p.e, p.keeper = e, new(keeper)
	p.s.mu.Lock()
	p.s.e = e
	p.s.mu.Unlock()
	if err := e.Start(p.keeper); err != nil {
		t.Fatal(err)
	}
	e.Campaign()
}

func (p *voterProcess) kill() {
	p.s.mu.Lock()
	p.s.e = nil
	p.s.mu.Unlock()
	p.s.close()
	p.e.Close()
}

func (p *voterProcess) await(t *testing.T, above int64) {
	t.Helper()
	for p.e.Status().Committed <= above {
		if err := p.e.WaitCommitted(t.Context(), above); err != nil {
			t.Fatal(err)
		}
	}
}

func (p *voterProcess) save(t *testing.T) {
	t.Helper()
	p.mu.Lock()
	last, state := p.last, slices.Clone(p.state)
	p.mu.Unlock()
	err := p.e.Save(t.Context(), journal.Snapshot{
		LastOffset: last.LastOffset, Epoch: last.Epoch, TimestampMs: last.TimestampMs,
		Values: func(yield func([]byte, error) bool) {
			for _, v := range state {
				if !yield([]byte(v), nil) {
					return
				}
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
}

func without(nodes []*voterProcess, gone *voterProcess) []*voterProcess {
	return slices.DeleteFunc(slices.Clone(nodes), func(p *voterProcess) bool { return p == gone })
}

func TestThreeVotersSurviveTheLossOfTheirLeader(t *testing.T) {
	nodes := cluster(t, 3)
	for _, p := range nodes {
		p.start(t)
	}
	began := time.Now()
	leaderOf(t, nodes)
	t.Logf("elected after %s", time.Since(began))
	var at int64
	var leader *voterProcess
	for i := range 20 {
		at, leader = write(t, nodes, fmt.Sprint("value ", i))
	}
	for _, p := range nodes {
		p.await(t, at)
	}

	// Kill the leader. The other voters must notice at once, and elect a new leader sooner than the
	// minimum election timeout of one second.
	rest := without(nodes, leader)
	leader.kill()
	began = time.Now()
	at, second := write(t, rest, "after")
	kit.AtMost(t, "the second election", time.Since(began), 900*time.Millisecond)
	q := second.e.Describe()
	if len(q.Voters) != 3 || q.Leader != second.o.NodeID || q.HighWatermark != at+1 {
		t.Fatalf("%+v", q)
	}

	// The other voters compact away the records that the old leader has missed.
	second.save(t)
	without(rest, second)[0].save(t)
	for i := range 5 {
		at, second = write(t, rest, fmt.Sprint("more ", i))
	}
	leader.s = listen(t, leader.s.l.Addr().String())
	leader.start(t)
	leader.await(t, at)
	until(t, "snapshot", []*voterProcess{leader}, func(p *voterProcess) bool { return p.end > at })
	if leader.loads == 0 {
		t.Fatal("no snapshot was fetched")
	}
	if got, want := strings.Join(leader.state, ","), strings.Join(second.state, ","); got != want {
		t.Fatalf("got %s, want %s", got, want)
	}

	// Leadership is handed over.
	_, leader = write(t, nodes, "before handing over")
	if err := leader.e.Resign(t.Context()); err != nil {
		t.Fatal(err)
	}
	if s := leader.e.Status(); s.Leader == leader.o.NodeID || s.Leader < 0 {
		t.Fatalf("after Resign: %+v", s)
	}
	write(t, nodes, "the end")
}

func TestMessagesOfAnotherClusterAreRefused(t *testing.T) {
	e, err := Open(Options{
		Dir: t.TempDir(), NodeID: 1, ClusterID: "ours", Voters: []journal.Voter{{ID: 0}, {ID: 1}}, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	for _, c := range []struct {
		r    MessageRequest
		code int16
		text []string
	}{
		{MessageRequest{ClusterID: "theirs", From: 0, To: 1}, kerr.InconsistentClusterID.Code, []string{`"theirs"`, `"ours"`}},
		{MessageRequest{ClusterID: "ours", From: 0, To: 2}, kerr.InconsistentVoterSet.Code, []string{"node 2", "node 1"}},
		{MessageRequest{ClusterID: "ours", From: 1, To: 1}, kerr.InconsistentVoterSet.Code, nil},
		{MessageRequest{ClusterID: "ours", From: 0, To: 1, Messages: [][]byte{{1, 2}}}, kerr.InvalidRequest.Code, []string{"node 0"}},
		{MessageRequest{ClusterID: "ours", From: 0, To: 1}, 0, nil},
	} {
		resp := e.Handle(&c.r)
		if resp.ErrorCode != c.code {
			t.Errorf("%+v: %+v", c.r, resp)
		}
		for _, text := range c.text {
			if !strings.Contains(resp.Text, text) {
				t.Errorf("%q does not say %q", resp.Text, text)
			}
		}
	}
	if err := e.Receive(&MessageRequest{ClusterID: "x"}); !errors.Is(err, kerr.InconsistentClusterID) {
		t.Error(err)
	}
}
