package group

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/clock"
	"gregor/internal/coordinator"
)

// world runs the group coordinator's state machine with an in-memory log and a fake clock. It
// stands in for the runtime of one __consumer_offsets partition, and advances one step at a time.
type world struct {
	config  Config
	m       *Machine
	now     int64 // by the wall clock
	aheadMs int64 // monotonic time minus wall time; nonzero to expose mix-ups
	log     []coordinator.Record
	markers map[int]coordinator.Marker // transaction markers, by the index of their placeholder in w.log

	hold      bool // appended records are not committed
	committed int  // number of committed records
	waiting   []coordinator.Reply[kmsg.Response]

	holdJobs bool // jobs wait for runJob; otherwise they run right after the decision that started them
	jobs     []coordinator.Job

	token coordinator.Token
	ids   int
	// work holds the requests that the state machine last asked the broker to send, such as to
	// create topics.
	work     Work
	answered map[coordinator.Token]kmsg.Response
	story    strings.Builder // a transcript of the events since the last call of take
}

func newWorld() *world {
	w := &world{
		config: DefaultConfig(), now: 1_000_000, aheadMs: 1 << 40,
		markers:  map[int]coordinator.Marker{},
		answered: map[coordinator.Token]kmsg.Response{},
	}
	w.config.Cluster = testCluster()
	w.elect()
	return w
}

func (w *world) time() clock.Time { return clock.Time{WallMs: w.now, MonotonicMs: w.now + w.aheadMs} }

// stepClock moves the wall clock by ms, without moving the monotonic clock.
func (w *world) stepClock(ms int64) {
	w.now += ms
	w.aheadMs -= ms
}

// elect simulates a coordinator failover by replaying the log into a new state machine.
func (w *world) elect() {
	w.m = replayed(func() Config { return w.config }, w.log, w.markers)
	w.m.Committed(int64(w.committed))
	w.waiting = nil
	w.jobs = nil
	var out coordinator.Effects[kmsg.Response]
	w.m.Elected(w.time(), &out)
	w.carryOut(&out)
}

func replayed(config func() Config, log []coordinator.Record, markers map[int]coordinator.Marker) *Machine {
	m := NewMachine(config, nil)
	for i, r := range log {
		if mark, ok := markers[i]; ok {
			m.Mark(int64(i+1), mark)
		} else {
			m.Apply(int64(i+1), r)
		}
	}
	return m
}

// ask submits a request and returns the token of its reply.
func (w *world) ask(c Caller, req kmsg.Request) coordinator.Token {
	w.token++
	e := Event{Caller: c, Request: req}
	if j, ok := req.(*kmsg.JoinGroupRequest); ok && j.MemberID == "" {
		w.ids++
		e.NewMemberID = fmt.Sprint(w.ids)
	}
	w.decide(e)
	return w.token
}

func (w *world) decide(e Event) {
	var out coordinator.Effects[kmsg.Response]
	w.m.Decide(w.token, e, w.time(), &out)
	w.carryOut(&out)
}

func (w *world) carryOut(out *coordinator.Effects[kmsg.Response]) {
	for _, r := range out.Records {
		fmt.Fprintf(&w.story, "record  %s\n", describeRecord(r))
		w.apply(r)
	}
	for _, r := range out.Replies {
		if r.Early || len(w.log) == w.committed {
			w.answer(r)
		} else {
			w.waiting = append(w.waiting, r)
		}
	}
	w.jobs = append(w.jobs, out.Jobs...)
	if !w.holdJobs {
		w.releaseJobs()
	}
}

// runJob runs one of the pending background jobs and passes its result to the state machine.
func (w *world) runJob(index int) {
	job := w.jobs[index]
	w.jobs = slices.Delete(w.jobs, index, index+1)
	var out coordinator.Effects[kmsg.Response]
	w.m.Decide(0, job.Run(context.Background()).(Event), w.time(), &out)
	w.carryOut(&out)
}

// releaseJobs runs all held background jobs, and stops holding new ones.
func (w *world) releaseJobs() {
	w.holdJobs = false
	for len(w.jobs) > 0 {
		w.runJob(0)
	}
}

func (w *world) apply(r coordinator.Record) {
	stored := r
	stored.Key = bytes.Clone(r.Key)
	stored.Value = bytes.Clone(r.Value)
	w.log = append(w.log, stored)
	w.m.Apply(int64(len(w.log)), r)
	w.advanceWatermark()
}

func (w *world) mark(m coordinator.Marker) {
	w.markers[len(w.log)] = m
	w.log = append(w.log, coordinator.Record{})
	w.m.Mark(int64(len(w.log)), m)
	w.advanceWatermark()
}

func (w *world) advanceWatermark() {
	if !w.hold {
		w.committed = len(w.log)
		w.m.Committed(int64(w.committed))
	}
}

func (w *world) release() {
	w.hold = false
	w.advanceWatermark()
	for _, r := range w.waiting {
		w.answer(r)
	}
	w.waiting = nil
}

func (w *world) answer(r coordinator.Reply[kmsg.Response]) {
	if w.answered[r.To] != nil {
		panic(fmt.Sprintf("request %d answered twice", r.To))
	}
	r.Body = w.takeWork(r.Body)
	w.answered[r.To] = r.Body
	if r.Body != nil {
		fmt.Fprintf(&w.story, "reply %d %s\n", r.To, describeReply(r.Body))
	}
}

// pass advances the clock by ms, and fires the timers that become due, in order.
func (w *world) pass(ms int64) {
	end := w.now + ms
	for {
		at, ok := w.m.Deadline()
		at -= w.aheadMs
		if !ok || at > end {
			w.now = end
			return
		}
		w.now = max(w.now, at)
		var out coordinator.Effects[kmsg.Response]
		w.m.Tick(w.time(), &out)
		w.carryOut(&out)
	}
}

func (w *world) take() string {
	s := w.story.String()
	w.story.Reset()
	return s
}

func describeRecord(r coordinator.Record) string {
	e, err := decode(r.Key, r.Value)
	switch {
	case err != nil:
		return err.Error()
	case e.keyType == keyOffset && e.offset == nil:
		return fmt.Sprintf("offset %s %s-%d: deleted", e.group, e.topic, e.partition)
	case e.keyType == keyOffset:
		s := fmt.Sprintf("offset %s %s-%d: %s", e.group, e.topic, e.partition, e.offset)
		if r.ProducerID != coordinator.NoProducer {
			s += fmt.Sprintf(" in transaction of %d", r.ProducerID)
		}
		return s
	case e.keyType == keyGroup && e.stored == nil:
		return fmt.Sprintf("group %s: deleted", e.group)
	case e.keyType == keyGroup:
		return fmt.Sprintf("group %s: %s", e.group, e.stored)
	case e.record == nil:
		return fmt.Sprintf("of type %d, group %s", e.keyType, e.group)
	}
	return describeEpochRecord(e.record, r.Value == nil)
}

func (o *offset) String() string {
	s := fmt.Sprint(o.at)
	if o.leaderEpoch != -1 {
		s += fmt.Sprintf(" epoch %d", o.leaderEpoch)
	}
	if o.metadata != "" {
		s += fmt.Sprintf(" %q", o.metadata)
	}
	if o.expiresMs != -1 {
		s += fmt.Sprintf(" until %d", o.expiresMs)
	}
	return s
}

func (s *stored) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "generation %d", s.generation)
	if s.protocolType != "" {
		fmt.Fprintf(&b, " of %s", s.protocolType)
	}
	if s.protocol != nil {
		fmt.Fprintf(&b, "/%s", *s.protocol)
	}
	if s.leader != nil {
		fmt.Fprintf(&b, ", leader %s", *s.leader)
	}
	for _, m := range s.members {
		fmt.Fprintf(&b, ", %s", m.id)
		if m.instanceID != nil {
			fmt.Fprintf(&b, "(%s)", *m.instanceID)
		}
		fmt.Fprintf(&b, "=%q", m.assignment)
	}
	return b.String()
}

func errorName(code int16) string {
	if err := kerr.ErrorForCode(code); err != nil {
		return err.(*kerr.Error).Message
	}
	return "ok"
}

func text(s *string) string {
	if s == nil {
		return "-"
	}
	return *s
}

// topicsOf formats the topics in a member's subscription as "a+b". If the bytes are not a
// subscription, it quotes them.
func topicsOf(metadata []byte) string {
	topics := map[string]struct{}{}
	if !readSubscription(metadata, topics) {
		return fmt.Sprintf("%q", metadata)
	}
	return strings.Join(slices.Sorted(maps.Keys(topics)), "+")
}

func describeReply(r kmsg.Response) string {
	var b strings.Builder
	switch r := r.(type) {
	case *kmsg.JoinGroupResponse:
		fmt.Fprintf(&b, "join: %s", errorName(r.ErrorCode))
		if r.MemberID != "" {
			fmt.Fprintf(&b, ", you are %s", r.MemberID)
		}
		if r.ErrorCode == 0 {
			fmt.Fprintf(&b, ", generation %d of %s/%s, leader %s", r.Generation, text(r.ProtocolType), text(r.Protocol), r.LeaderID)
			for _, m := range r.Members {
				fmt.Fprintf(&b, ", %s=%s", m.MemberID, topicsOf(m.ProtocolMetadata))
			}
			if r.SkipAssignment {
				b.WriteString(", skip assignment")
			}
		}
	case *kmsg.SyncGroupResponse:
		fmt.Fprintf(&b, "sync: %s", errorName(r.ErrorCode))
		if r.ErrorCode == 0 {
			fmt.Fprintf(&b, ", %q of %s/%s", r.MemberAssignment, text(r.ProtocolType), text(r.Protocol))
		}
	case *kmsg.HeartbeatResponse:
		fmt.Fprintf(&b, "heartbeat: %s", errorName(r.ErrorCode))
	case *kmsg.LeaveGroupResponse:
		fmt.Fprintf(&b, "leave: %s", errorName(r.ErrorCode))
		for _, m := range r.Members {
			fmt.Fprintf(&b, ", %s: %s", m.MemberID, errorName(m.ErrorCode))
		}
	case *kmsg.OffsetCommitResponse:
		b.WriteString("commit:")
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				fmt.Fprintf(&b, " %s-%d %s", t.Topic, p.Partition, errorName(p.ErrorCode))
			}
		}
	case *kmsg.TxnOffsetCommitResponse:
		b.WriteString("txn-offset-commit:")
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				fmt.Fprintf(&b, " %s-%d %s", t.Topic, p.Partition, errorName(p.ErrorCode))
			}
		}
	case *kmsg.OffsetFetchResponse:
		b.WriteString("fetch:")
		for _, g := range r.Groups {
			fmt.Fprintf(&b, " %s(", g.Group)
			for _, t := range g.Topics {
				for _, p := range t.Partitions {
					fmt.Fprintf(&b, " %s-%d=%d", t.Topic, p.Partition, p.Offset)
					if p.ErrorCode != 0 {
						b.WriteString(" " + errorName(p.ErrorCode))
					}
					if p.Metadata != nil && *p.Metadata != "" {
						fmt.Fprintf(&b, " %q", *p.Metadata)
					}
				}
			}
			b.WriteString(" )")
		}
	case *kmsg.OffsetDeleteResponse:
		fmt.Fprintf(&b, "offset-delete: %s", errorName(r.ErrorCode))
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				fmt.Fprintf(&b, ", %s-%d %s", t.Topic, p.Partition, errorName(p.ErrorCode))
			}
		}
	case *kmsg.DescribeGroupsResponse:
		b.WriteString("describe:")
		for _, g := range r.Groups {
			fmt.Fprintf(&b, " %s is %s", g.Group, g.State)
			if g.ErrorCode != 0 {
				b.WriteString(" " + errorName(g.ErrorCode))
			}
			fmt.Fprintf(&b, ", %q/%q", g.ProtocolType, g.Protocol)
			for _, m := range g.Members {
				fmt.Fprintf(&b, ", %s(%s) client %s at %s %s=%q",
					m.MemberID, text(m.InstanceID), m.ClientID, m.ClientHost, topicsOf(m.ProtocolMetadata), m.MemberAssignment)
			}
		}
	case *kmsg.ListGroupsResponse:
		b.WriteString("list:")
		for _, g := range r.Groups {
			fmt.Fprintf(&b, " %s(%s %s %s)", g.Group, g.GroupType, g.ProtocolType, g.GroupState)
		}
	case *kmsg.DeleteGroupsResponse:
		b.WriteString("delete:")
		for _, g := range r.Groups {
			fmt.Fprintf(&b, " %s %s", g.Group, errorName(g.ErrorCode))
		}
	default:
		return describeEpochReply(r)
	}
	return b.String()
}

// hardState formats the durable state of the coordinator: the part that a replay of its log must
// restore.
func hardState(m *Machine) string {
	var b strings.Builder
	for _, id := range slices.Sorted(maps.Keys(m.groups)) {
		g := m.groups[id]
		fmt.Fprintf(&b, "group %s", id)
		if g.stored != nil {
			fmt.Fprintf(&b, ": %s, since %d", g.stored, g.stored.timestampMs)
			for _, sm := range g.stored.members {
				fmt.Fprintf(&b, "; %s %s %d %d %q", sm.clientID, sm.clientHost, sm.rebalanceTimeoutMs, sm.sessionTimeoutMs, sm.subscription)
			}
		}
		b.WriteString("\n")
		for _, t := range slices.Sorted(maps.Keys(m.offsets[id])) {
			for _, p := range slices.Sorted(maps.Keys(m.offsets[id][t])) {
				if o := m.offsets[id][t][p].latest; o != nil {
					fmt.Fprintf(&b, "  %s-%d: %s at %d, position %d\n", t, p, o, o.committedMs, o.position)
				}
			}
		}
		open := producers{}
		for _, ofPlace := range m.inTransactions[id] {
			maps.Copy(open, ofPlace)
		}
		for _, id := range slices.Sorted(maps.Keys(open)) {
			fmt.Fprintf(&b, "  open transaction of %d\n", id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(m.transactions)) {
		for _, p := range slices.SortedFunc(maps.Keys(m.transactions[id]), place.compare) {
			fmt.Fprintf(&b, "transaction of %d: %s %s-%d: %s\n", id, p.group, p.topic, p.partition, m.transactions[id][p])
		}
	}
	for _, id := range slices.Sorted(maps.Keys(m.epochGroups)) {
		b.WriteString(m.epochGroups[id].hardState())
	}
	return b.String()
}
