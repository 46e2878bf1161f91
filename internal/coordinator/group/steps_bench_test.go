package group

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/clock"
	"gregor/internal/coordinator"
)

// timedLoop runs the coordinator's state machine without a log, and measures how long each event
// blocks the event loop.
type timedLoop struct {
	*stepper
	nowMs   int64
	jobs    []coordinator.Job
	longest time.Duration
	total   time.Duration
}

func (l *timedLoop) time(decide func(clock.Time, *coordinator.Effects[kmsg.Response])) {
	var out coordinator.Effects[kmsg.Response]
	began := time.Now()
	decide(clock.Time{WallMs: l.nowMs, MonotonicMs: l.nowMs}, &out)
	for _, r := range out.Records {
		l.position++
		l.m.Apply(l.position, r)
	}
	l.m.Committed(l.position)
	took := time.Since(began)
	l.longest = max(l.longest, took)
	l.total += took
	l.jobs = append(l.jobs, out.Jobs...)
}

func (l *timedLoop) decide(e Event) {
	l.token++
	l.time(func(now clock.Time, out *coordinator.Effects[kmsg.Response]) { l.m.Decide(l.token, e, now, out) })
}

// finish runs jobs and timers until nothing is due.
func (l *timedLoop) finish() {
	for {
		at, _ := l.m.Deadline()
		switch {
		case len(l.jobs) > 0:
			job := l.jobs[0]
			l.jobs = l.jobs[1:]
			l.decide(job.Run(context.Background()).(Event))
		case at <= l.nowMs:
			l.time(l.m.Tick)
		default:
			return
		}
	}
}

// BenchmarkLongestDecision measures how long an operation on many members or groups blocks the
// coordinator's event loop. All other groups on the same __consumer_offsets partition wait
// meanwhile.
func BenchmarkLongestDecision(b *testing.B) {
	groups := func(s *stepper, n int) (ids []string) {
		for i := range n {
			ids = append(ids, fmt.Sprint("group-", i))
			s.step(Event{Caller: Caller{Version: 9}, Request: unmanagedCommit(ids[i], "t/0=1")})
		}
		return ids
	}
	for _, c := range []struct {
		name    string
		prepare func(s *stepper, n int) []string
		run     func(l *timedLoop, ids []string)
	}{
		{"members leave", fill, func(l *timedLoop, ids []string) {
			l.decide(Event{Request: &kmsg.LeaveGroupRequest{Group: "g", Members: convert(ids, func(id string) kmsg.LeaveGroupRequestMember {
				return kmsg.LeaveGroupRequestMember{MemberID: id}
			})}})
		}},
		{"members join again", fill, func(l *timedLoop, ids []string) {
			for _, id := range ids {
				req := benchJoin(id)
				req.Protocols = req.Protocols[:1]
				l.decide(Event{Caller: Caller{Version: 9}, Request: req})
			}
		}},
		{"groups are listed", groups, func(l *timedLoop, _ []string) { l.decide(Event{Request: &kmsg.ListGroupsRequest{}}) }},
		{"groups are fetched", groups, func(l *timedLoop, ids []string) { l.decide(Event{Request: fetchOfAll(ids...)}) }},
		{"groups are deleted", groups, func(l *timedLoop, ids []string) {
			l.decide(Event{Request: &kmsg.DeleteGroupsRequest{Groups: ids}})
		}},
		{"groups lose their topic", groups, func(l *timedLoop, _ []string) { l.decide(Event{DeletedTopics: []string{"t"}}) }},
		{"groups expire", groups, func(l *timedLoop, _ []string) { l.nowMs += DefaultConfig().OffsetsRetentionMs }},
	} {
		for _, n := range []int{10_000, 100_000} {
			b.Run(fmt.Sprintf("%d %s", n, c.name), func(b *testing.B) {
				var l *timedLoop
				for range b.N {
					l = &timedLoop{stepper: newStepper()}
					ids := c.prepare(l.stepper, n)
					l.nowMs = l.m.stalls.decidedMs
					c.run(l, ids)
					l.finish()
				}
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(l.longest.Seconds()*1000, "longest-ms")
				b.ReportMetric(l.total.Seconds()*1000, "total-ms")
			})
		}
	}
}
