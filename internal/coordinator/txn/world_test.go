package txn

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/base/clock"
	"gregor/internal/coordinator"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// world drives the transaction coordinator's state machine one step at a time, with an in-memory
// log and a fake clock. It replaces the event loop that a real broker runs for each partition of
// __transaction_state.
type world struct {
	config  Config
	m       *Machine
	now     int64 // wall-clock time in milliseconds
	aheadMs int64 // monotonic time minus wall-clock time; nonzero to expose mix-ups
	log     []coordinator.Record

	hold      bool // appended records are not committed
	committed int  // number of committed records
	waiting   []coordinator.Reply[Reply]
	outgoing  []outgoing
	sent      []*Markers // markers sent since the last failover

	token    coordinator.Token
	nextID   int64
	asked    map[coordinator.Token]func(newID int64) Event // events that may need a producer id
	answered map[coordinator.Token]Reply
	done     map[coordinator.Token]bool // requests answered with nil
	story    strings.Builder            // a trace of events; take returns and clears it
}

type outgoing struct {
	at      int // number of records that must be committed first
	markers *Markers
}

func newWorld() *world {
	w := &world{
		config: DefaultConfig(), now: 1_000_000, aheadMs: 1 << 40, nextID: 100,
		asked: map[coordinator.Token]func(int64) Event{}, answered: map[coordinator.Token]Reply{}, done: map[coordinator.Token]bool{},
	}
	w.elect()
	return w
}

func (w *world) time() clock.Time { return clock.Time{WallMs: w.now, MonotonicMs: w.now + w.aheadMs} }

// stepClock makes the wall clock jump by ms. The monotonic clock does not change.
func (w *world) stepClock(ms int64) {
	w.now += ms
	w.aheadMs -= ms
}

// elect simulates a coordinator failover: it replays the log into a new state machine.
func (w *world) elect() {
	w.m = replayed(func() Config { return w.config }, w.log)
	w.waiting, w.outgoing, w.sent = nil, nil, nil
	var out coordinator.Effects[Reply]
	w.m.Elected(w.time(), &out)
	w.carryOut(&out)
}

func replayed(config func() Config, log []coordinator.Record) *Machine {
	m := NewMachine(config, nil)
	for i, r := range log {
		m.Apply(int64(i+1), r)
	}
	return m
}

// ask submits an event to the coordinator, and returns the token that identifies the reply. If the
// coordinator needs a new producer id, the event is resubmitted with one.
func (w *world) ask(event func(newID int64) Event) coordinator.Token {
	w.token++
	w.asked[w.token] = event
	w.decide(w.token, event(noProducerID))
	return w.token
}

func (w *world) decide(t coordinator.Token, e Event) {
	var out coordinator.Effects[Reply]
	w.m.Decide(t, e, w.time(), &out)
	w.carryOut(&out)
}

func (w *world) carryOut(out *coordinator.Effects[Reply]) {
	for _, r := range out.Records {
		fmt.Fprintf(&w.story, "record  %s\n", describeRecord(r))
		w.log = append(w.log, coordinator.Record{
			Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value), Headers: r.Headers, ProducerID: r.ProducerID,
		})
		w.m.Apply(int64(len(w.log)), r)
	}
	for _, body := range out.Outgoing {
		w.outgoing = append(w.outgoing, outgoing{len(w.log), body.(*Markers)})
	}
	for _, r := range out.Replies {
		w.waiting = append(w.waiting, r)
		if r.Early {
			w.waiting = w.waiting[:len(w.waiting)-1]
			w.answer(r)
		}
	}
	w.advance()
}

// advance commits the appended records, and then sends the waiting replies and markers. Setting
// w.hold blocks the commit.
func (w *world) advance() {
	if w.hold && w.committed < len(w.log) {
		return
	}
	w.committed = len(w.log)
	w.m.Committed(int64(w.committed))
	waiting, outgoing := w.waiting, w.outgoing
	w.waiting, w.outgoing = nil, nil
	for _, r := range waiting {
		w.answer(r)
	}
	for _, o := range outgoing {
		w.sent = append(w.sent, o.markers)
		fmt.Fprintf(&w.story, "send    %s\n", describeMarkers(o.markers))
	}
}

func (w *world) answer(r coordinator.Reply[Reply]) {
	if w.answered[r.To] != nil || w.done[r.To] {
		panic(fmt.Sprintf("request %d answered twice", r.To))
	}
	if _, needs := r.Body.(needsID); needs {
		w.nextID++
		w.decide(r.To, w.asked[r.To](w.nextID))
		return
	}
	w.answered[r.To] = r.Body
	w.done[r.To] = r.Body == nil
	if text := describeReply(r.Body); text != "" {
		fmt.Fprintf(&w.story, "reply %d %s\n", r.To, text)
	}
}

// pass advances the clock by ms, and fires each timer at its deadline.
func (w *world) pass(ms int64) {
	end := w.now + ms
	for {
		at, ok := w.m.Deadline()
		at -= w.aheadMs
		if !ok || at > end {
			break
		}
		w.now = max(w.now, at)
		var out coordinator.Effects[Reply]
		w.m.Tick(w.time(), &out)
		w.carryOut(&out)
	}
	w.now = end
}

func (w *world) take() string {
	s := w.story.String()
	w.story.Reset()
	return s
}

func describeRecord(r coordinator.Record) string {
	id, s, err := decode(r.Key, r.Value)
	switch {
	case err != nil:
		return err.Error()
	case s == nil:
		return id + ": deleted"
	}
	return id + ": " + s.String()
}

func (s *stored) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s, producer %d/%d", s.state, s.producerID, s.epoch)
	if s.previousID != s.producerID {
		fmt.Fprintf(&b, " after %d", s.previousID)
	}
	if s.nextID != noProducerID {
		fmt.Fprintf(&b, " before %d", s.nextID)
	}
	if len(s.partitions) > 0 {
		fmt.Fprintf(&b, ", %s", describePartitions(s.partitions))
	}
	if s.version != 0 {
		fmt.Fprintf(&b, ", version %d", s.version)
	}
	return b.String()
}

func describePartitions(ps []ident.TopicPartition) string {
	var all []string
	for _, p := range ps {
		all = append(all, fmt.Sprintf("%s-%d", p.Topic, p.Partition))
	}
	return strings.Join(all, " ")
}

func describeMarkers(m *Markers) string {
	what := "abort"
	if m.Commit {
		what = "commit"
	}
	return fmt.Sprintf("%s of %s, producer %d/%d, version %d: %s",
		what, m.TransactionalID, m.Producer.ID, m.Producer.Epoch, m.TransactionVersion,
		describePartitions(m.Partitions))
}

func errorName(err *kerr.Error) string {
	if err != nil {
		return err.Message
	}
	return "ok"
}

func describeReply(r Reply) string {
	var b strings.Builder
	switch r := r.(type) {
	case nil:
	case initReply:
		fmt.Fprintf(&b, "init: %s", errorName(r.err))
		if r.err == nil {
			fmt.Fprintf(&b, ", producer %d/%d", r.producer.ID, r.producer.Epoch)
		}
	case addReply:
		fmt.Fprintf(&b, "add: %s", errorName(r.err))
		if r.missing != nil {
			fmt.Fprintf(&b, ", missing %v", r.missing)
		}
	case endReply:
		fmt.Fprintf(&b, "end: %s", errorName(r.err))
		if r.err == nil {
			fmt.Fprintf(&b, ", producer %d/%d", r.producer.ID, r.producer.Epoch)
		}
	case *kmsg.DescribeTransactionsResponseTransactionState:
		fmt.Fprintf(&b, "describe: %s", r.TransactionalID)
		if r.ErrorCode != 0 {
			return b.String() + " " + kerr.ErrorForCode(r.ErrorCode).(*kerr.Error).Message
		}
		fmt.Fprintf(&b, " is %s, producer %d/%d, timeout %d, since %d",
			r.State, r.ProducerID, r.ProducerEpoch, r.TimeoutMillis, r.StartTimestamp)
		for _, t := range r.Topics {
			fmt.Fprintf(&b, ", %s %d", t.Topic, t.Partitions)
		}
	case []kmsg.ListTransactionsResponseTransactionState:
		b.WriteString("list:")
		for _, t := range r {
			fmt.Fprintf(&b, " %s(%d %s)", t.TransactionalID, t.ProducerID, t.TransactionState)
		}
	default:
		return fmt.Sprintf("%T", r)
	}
	return b.String()
}

// hardState formats the state that a machine must have again after a replay of its log.
func hardState(m *Machine) string {
	var b strings.Builder
	for _, id := range slices.Sorted(maps.Keys(m.txns)) {
		s := m.txns[id].stored
		fmt.Fprintf(&b, "%s: %s, timeout %d, start %d, update %d, ongoing %v\n",
			id, &s, s.timeoutMs, s.startMs, s.updateMs, m.ongoing[id] != nil)
	}
	return b.String()
}
