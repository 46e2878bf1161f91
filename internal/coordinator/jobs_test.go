package coordinator

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/clock"
)

// step is the event type of the scripted state machine. The machine handles an event by calling it.
type step func(m *scripted, t Token, out *Effects[int])

// scripted is a test state machine whose events are functions, so each test decides what the
// machine does.
type scripted struct {
	Machine[step, int] // nil; embedded only to satisfy the interface

	dueMs  int64 // when the machine's timer fires; 0 means no timer
	nowMs  int64
	onTick func()
}

func (m *scripted) Apply(int64, Record)               {}
func (m *scripted) Committed(int64)                   {}
func (m *scripted) Elected(clock.Time, *Effects[int]) {}
func (m *scripted) Deadline() (int64, bool)           { return m.dueMs, m.dueMs != 0 }
func (m *scripted) Tick(clock.Time, *Effects[int])    { m.onTick() }

func (m *scripted) Decide(t Token, e step, now clock.Time, out *Effects[int]) {
	m.nowMs = now.MonotonicMs
	e(m, t, out)
}

// scriptedShard runs the scripted test state machine on one coordinator partition. It records job
// results and errors for the test to check.
type scriptedShard struct {
	*Runtime[step, int]
	t   *testing.T
	log *memoryLog

	mu       sync.Mutex
	happened []string
}

func withScriptedShard(t *testing.T, f func(s *scriptedShard)) {
	synctest.Test(t, func(t *testing.T) {
		s := &scriptedShard{t: t, log: &memoryLog{}}
		s.Runtime = NewRuntime(Options[step, int]{
			New:            func(int32) Machine[step, int] { return &scripted{} },
			MaxBatchBytes:  func() int { return 4096 },
			WriteTimeoutMs: func() int64 { return 5000 },
		})
		defer s.Close()
		s.jobs.short.maxWorkers = 1
		s.jobs.long.maxWorkers = 1
		s.Elected(0, 1, s.log)
		synctest.Wait()
		f(s)
	})
}

func (s *scriptedShard) note(what string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.happened = append(s.happened, what)
}

// want checks the job results and errors that were recorded since the last call, and then clears
// them.
func (s *scriptedShard) want(want ...string) {
	s.t.Helper()
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Equal(s.happened, want) {
		s.t.Errorf("got %q, want %q", s.happened, want)
	}
	s.happened = nil
}

// do submits an event that calls decide inside the state machine and then replies. If the event
// fails, do records the error, so that the test can check it with the want method.
func (s *scriptedShard) do(decide func(*scripted, *Effects[int])) {
	event := func(m *scripted, t Token, out *Effects[int]) {
		decide(m, out)
		out.Reply(t, 0)
	}
	s.Submit(0, event, func(_ int, err error) {
		if err != nil {
			s.note(err.Error())
		}
	})
	synctest.Wait()
}

// start starts a background job. When the state machine receives the job's result, it records the
// given name for the want method.
func (s *scriptedShard) start(name string, cost int64, run func(context.Context)) {
	s.do(func(_ *scripted, out *Effects[int]) {
		out.Start(Job{Cost: cost, Run: func(ctx context.Context) any {
			run(ctx)
			return step(func(*scripted, Token, *Effects[int]) { s.note(name) })
		}})
	})
}

func atOnce(context.Context)         {}
func forASecond(context.Context)     { time.Sleep(time.Second) }
func untilDropped(c context.Context) { <-c.Done() }

func TestLongJobDelaysNeitherRequestsNorShortJobs(t *testing.T) {
	withScriptedShard(t, func(s *scriptedShard) {
		s.start("long", MaxShortJobCost+1, forASecond)
		s.start("short", MaxShortJobCost, atOnce)
		s.do(func(*scripted, *Effects[int]) { s.note("request") })
		s.want("short", "request")
		time.Sleep(time.Second)
		s.want("long")
	})
}

func TestCheapJobsGoFirstButStarveNoCostlyOne(t *testing.T) {
	withScriptedShard(t, func(s *scriptedShard) {
		s.start("cheap", 10, forASecond)
		s.start("costly", 30, forASecond)
		for range 4 { // keep a cheap job in the queue at all times
			s.start("cheap", 10, forASecond)
			time.Sleep(time.Second)
			synctest.Wait()
		}
		time.Sleep(time.Minute)
		s.want("cheap", "cheap", "cheap", "costly", "cheap", "cheap")
	})
}

func TestResultOfAJobNeverReachesAnotherMachine(t *testing.T) {
	withScriptedShard(t, func(s *scriptedShard) {
		s.start("slow to notice", 1, forASecond)
		s.start("queued", 1, func(context.Context) { s.note("ran after its machine was dropped") })
		s.start("running", MaxShortJobCost+1, untilDropped)
		s.log.fail(1)
		s.do(func(_ *scripted, out *Effects[int]) { out.Append(number(1)) })
		time.Sleep(time.Minute)
		s.want(ErrAppend.Error())

		// Simulate a late result from a job of the discarded state machine. This happens if a
		// worker is delayed right after its check for cancellation.
		dropped, drop := context.WithCancel(context.Background())
		drop()
		late := func(*scripted, Token, *Effects[int]) { s.note("late") }
		s.shards[0].accept(submission[step, int]{event: late, startedIn: dropped, done: func(int, error) {}})

		s.start("of the new machine", MaxShortJobCost+1, atOnce)
		s.want("of the new machine")
		s.start("ended by Close", 1, untilDropped)
	})
}

func TestEventThatCameBeforeADeadlineGoesBeforeItsTimer(t *testing.T) {
	withScriptedShard(t, func(s *scriptedShard) {
		s.do(func(m *scripted, _ *Effects[int]) {
			m.dueMs = m.nowMs + 1000
			m.onTick = func() {
				m.dueMs = 0
				s.note("timer")
			}
			time.Sleep(time.Minute)
		})
		s.do(func(*scripted, *Effects[int]) { s.note("heartbeat") })
		time.Sleep(time.Minute)
		s.want("heartbeat", "timer")
	})
}

func TestEventsAreHandledBetweenSlowTimers(t *testing.T) {
	withScriptedShard(t, func(s *scriptedShard) {
		s.do(func(m *scripted, _ *Effects[int]) {
			m.dueMs = m.nowMs
			ticks := 0
			m.onTick = func() {
				time.Sleep(tickSliceMs * time.Millisecond)
				s.note("timer")
				ticks++
				if ticks == 3 {
					m.dueMs = 0
				}
			}
		})
		s.do(func(*scripted, *Effects[int]) { s.note("request") })
		time.Sleep(time.Second)
		s.want("timer", "request", "timer", "timer")
	})
}

func TestSlowDecisionDoesNotUseUpTheWriteTimeout(t *testing.T) {
	withScriptedShard(t, func(s *scriptedShard) {
		s.log.hold()
		s.do(func(_ *scripted, out *Effects[int]) {
			out.Append(number(1))
			time.Sleep(time.Minute)
		})
		time.Sleep(time.Minute + 4999*time.Millisecond)
		s.want()
		time.Sleep(time.Millisecond)
		s.want(ErrTimeout.Error())
	})
}
