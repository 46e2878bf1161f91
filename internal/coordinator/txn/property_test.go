package txn

import (
	"slices"
	"testing"

	"gregor/internal/coordinator"
	"gregor/internal/protocol/ident"

	"pgregory.net/rapid"
)

// This test runs several producers against the transaction coordinator's state machine. The
// producers share a few transactional ids. Time passes, commits to the coordinator's log are
// delayed, and the coordinator fails over, all at random. After each step the test checks that:
//   - Replaying the log up to any point reproduces the persistent state of that point.
//   - Each pair of producer id and epoch is assigned to only one producer, and no producer writes
//     with an older epoch afterwards.
//   - A transaction's markers cover all its partitions, and match the outcome that its client was
//     told.
//
// In the end all markers are written, time passes, and no transaction may still be open.
func TestRandomHistoriesKeepTransactionsAtomic(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := &trial{t: t, w: newWorld(), newest: map[string]Producer{}}
		h.w.config.IDExpirationMs, h.w.config.ExpireIntervalMs = 400_000, 100_000
		h.w.config.TransactionVersion = rapid.SampledFrom([]int16{0, 1, 2}).Draw(t, "level")
		for i := range h.producers {
			h.producers[i] = &producer{id: []string{"a", "b"}[i%2], version: rapid.SampledFrom([]int16{0, 2}).Draw(t, "version")}
			if h.w.config.TransactionVersion < epochBump {
				h.producers[i].version = 0
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"":          func(*rapid.T) { h.check() },
			"init":      h.init,
			"add":       h.add,
			"end":       h.end,
			"written":   h.written,
			"exhaust":   h.exhaust,
			"pass":      func(t *rapid.T) { h.w.pass(rapid.Int64Range(0, 40_000).Draw(t, "ms")) },
			"pass long": func(t *rapid.T) { h.w.pass(h.w.config.IDExpirationMs) },
			"hold":      func(*rapid.T) { h.w.hold = true },
			"release":   func(*rapid.T) { h.release() },
			"failover":  h.failover,
		})
		h.release()
		for range 3 {
			for len(h.w.sent) > 0 {
				h.writeFirst()
			}
			h.w.pass(100_000)
		}
		for id, x := range h.w.m.txns {
			if x.state == Ongoing || x.state.preparing() {
				t.Fatalf("%s ended in state %s", id, x.state)
			}
		}
	})
}

// producer is a simulated transactional client. It knows only what the coordinator's responses have
// told it.
type producer struct {
	id         string
	version    int16
	is         Producer
	ready      bool
	partitions []ident.TopicPartition // added and acknowledged in the current transaction
}

type trial struct {
	t         *rapid.T
	w         *world
	producers [4]*producer
	newest    map[string]Producer // newest assigned producer, by transactional id
}

func (h *trial) draw(t *rapid.T) *producer {
	return rapid.SampledFrom(h.producers[:]).Draw(t, "producer")
}

// reply returns the response to the request that the token identifies, or nil if there is none yet.
func (h *trial) reply(token coordinator.Token) Reply { return h.w.answered[token] }

// given records the producer id and epoch that a transactional id was assigned. It fails the test
// if the epoch has decreased.
func (h *trial) given(id string, p Producer) {
	old, ok := h.newest[id]
	if ok && old.ID == p.ID && p.Epoch < old.Epoch {
		h.t.Fatalf("%s: epoch %d of producer %d was assigned after epoch %d", id, p.Epoch, p.ID, old.Epoch)
	}
	h.newest[id] = p
}

func (h *trial) init(t *rapid.T) {
	p := h.draw(t)
	var expected *Producer
	if p.ready && rapid.Bool().Draw(t, "goes on") {
		is := p.is
		expected = &is
	}
	r, _ := h.reply(h.w.ask(func(newID int64) Event {
		return &initProducer{id: p.id, timeoutMs: 30_000, expected: expected, newID: newID}
	})).(initReply)
	p.partitions = nil
	if r.producer.ID == 0 || r.err != nil { // refused, or the answer was lost
		p.ready = p.ready && expected != nil
		return
	}
	if expected == nil {
		for _, other := range h.producers {
			if other != p && other.id == p.id && other.ready && other.is == r.producer {
				t.Fatalf("%s: producer %v was assigned twice", p.id, r.producer)
			}
		}
	}
	p.is, p.ready = r.producer, true
	h.given(p.id, p.is)
}

func (h *trial) add(t *rapid.T) {
	p := h.draw(t)
	if !p.ready {
		return
	}
	to := []ident.TopicPartition{{Topic: "t", Partition: rapid.Int32Range(0, 3).Draw(t, "partition")}}
	r, ok := h.reply(h.w.ask(func(int64) Event {
		return &addPartitions{id: p.id, producer: p.is, partitions: to, version: p.version}
	})).(addReply)
	if !ok || r.err != nil {
		return
	}
	if newest := h.newest[p.id]; newest != p.is {
		t.Fatalf("%s: producer %v wrote although %v was already assigned", p.id, p.is, newest)
	}
	p.partitions = union(p.partitions, to)
}

func (h *trial) end(t *rapid.T) {
	p := h.draw(t)
	if !p.ready || p.version == 0 && len(p.partitions) == 0 {
		return
	}
	commit := rapid.Bool().Draw(t, "commit")
	before, partitions := p.is, p.partitions
	sent := len(h.w.sent)
	r, ok := h.reply(h.w.ask(func(newID int64) Event {
		return &endTxn{id: p.id, producer: before, commit: commit, version: p.version, newID: newID}
	})).(endReply)
	if !ok || r.err != nil {
		p.partitions = nil
		// A client that gets no response must initialize its producer again.
		p.ready = p.ready && ok
		return
	}
	if len(partitions) > 0 && len(h.w.sent) > sent {
		m := h.w.sent[len(h.w.sent)-1]
		if m.Commit != commit {
			t.Fatalf("%s got the answer commit=%v, but the markers have %v", p.id, commit, m.Commit)
		}
		for _, want := range partitions {
			if !slices.Contains(m.Partitions, want) {
				t.Fatalf("%s: %v was added to the transaction but gets no marker: %v", p.id, want, m.Partitions)
			}
		}
	} else if len(partitions) > 0 && commit && len(h.w.sent) == sent {
		t.Fatalf("%s got the answer that it is committed, but no markers are being sent", p.id)
	}
	p.partitions = nil
	if p.version >= epochBump {
		p.is = r.producer
		h.given(p.id, p.is)
	}
}

func (h *trial) writeFirst() {
	m := h.w.sent[0]
	h.w.sent = h.w.sent[1:]
	h.w.ask(func(int64) Event { return &markersWritten{markers: m} })
}

func (h *trial) written(*rapid.T) {
	if len(h.w.sent) > 0 {
		h.writeFirst()
	}
}

// exhaust raises the epoch of an idle producer to just below the maximum of 32767.
func (h *trial) exhaust(t *rapid.T) {
	x := h.w.m.txns["a"]
	if x == nil || !x.state.mayExpire() || h.w.hold || x.epoch > 32_000 {
		return
	}
	s := x.stored
	s.epoch = 32_767 - rapid.Int16Range(1, 4).Draw(t, "left")
	x.lastEpoch = noProducerEpoch
	h.w.carryOut(&coordinator.Effects[Reply]{Records: []coordinator.Record{recordOf("a", &s, h.w.config.TransactionVersion)}})
	h.newest["a"] = Producer{s.producerID, s.epoch}
	for _, p := range h.producers {
		if p.id == "a" {
			p.ready, p.partitions = false, nil
		}
	}
}

func (h *trial) release() {
	h.w.hold = false
	h.w.advance()
}

func (h *trial) failover(t *rapid.T) {
	if rapid.Bool().Draw(t, "truncate") {
		h.w.log = h.w.log[:h.w.committed]
	}
	h.w.hold = false
	h.w.elect()
	h.w.committed = len(h.w.log)
	for _, p := range h.producers {
		if x := h.w.m.txns[p.id]; x != nil && !h.w.hold {
			// A producer id or epoch that was never returned to the client may or may not survive
			// the failover. Accept the new coordinator's state.
			h.newest[p.id] = Producer{x.producerID, x.epoch}
		}
	}
}

func (h *trial) check() {
	w := h.w
	if got, want := hardState(replayed(func() Config { return w.config }, w.log)), hardState(w.m); got != want {
		h.t.Fatalf("a replay results in\n%s, the machine has\n%s", got, want)
	}
	for id, x := range w.m.txns {
		if x.state.preparing() != (len(x.partitions) > 0 && x.state != Ongoing) {
			h.t.Fatalf("%s is %s with partitions %v", id, x.state, x.partitions)
		}
		if !w.hold && x.state.preparing() && !slices.ContainsFunc(w.sent, func(m *Markers) bool { return m == x.sent }) {
			h.t.Fatalf("%s is %s, but no markers were sent", id, x.state)
		}
		if !w.hold && x.nextID < 0 { // a timeout raises the epoch too
			h.newest[id] = Producer{x.producerID, x.epoch}
		}
	}
}
