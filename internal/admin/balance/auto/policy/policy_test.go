package policy

import (
	"slices"
	"strings"
	"testing"
)

const (
	interval = 30_000
	deadTime = 600_000
)

// story simulates a cluster as seen by broker 1, the active controller.
type story struct {
	*testing.T
	policy   *Policy
	settings Settings
	nowMs    int64
	brokers  []Broker
	moving   bool
	survey   Survey
}

// newStory begins with brokers 1, 2 and so on, with the given replica counts.
func newStory(t *testing.T, replicas ...int) *story {
	s := &story{T: t, settings: Settings{IntervalMs: interval, DeadBrokerMs: deadTime}}
	for i, count := range replicas {
		s.brokers = append(s.brokers, Broker{ID: int32(i + 1), Replicas: count})
	}
	s.restartProcess()
	return s
}

func (s *story) restartProcess() {
	s.policy = New(1, s.nowMs)
	s.policy.Follow(s.nowMs, Controller{ID: 1})
	s.observe(false)
}

func (s *story) observe(reassigned bool) {
	s.nowMs++
	s.policy.Observe(s.nowMs, Observation{Brokers: s.brokers, Moving: s.moving, Reassigned: reassigned})
}

func (s *story) change(id int32, change func(*Broker)) {
	change(&s.brokers[id-1])
	s.observe(false)
}

func (s *story) add() {
	s.brokers = append(s.brokers, Broker{ID: int32(len(s.brokers) + 1)})
	s.observe(false)
}

func (s *story) stop(id int32) { s.change(id, func(b *Broker) { b.Down = true }) }

func (s *story) start(id int32) {
	s.change(id, func(b *Broker) { b.Epoch++ })
	s.change(id, func(b *Broker) { b.Down = false })
}

func (s *story) move(count int, from, to int32) {
	s.brokers[from-1].Replicas -= count
	s.brokers[to-1].Replicas += count
	s.brokers[from-1].Lost = true
	s.observe(true)
	s.brokers[from-1].Lost = false
}

func (s *story) storeStates() {
	for _, outdated := range s.policy.States() {
		s.change(outdated.ID, func(b *Broker) { b.State = outdated.State })
	}
}

func (s *story) after(ms int64) Decision {
	s.nowMs += ms
	return s.policy.Decide(s.nowMs, s.settings, s.survey)
}

func (s *story) acts(ms int64, action Action, brokers ...int32) Decision {
	s.Helper()
	d := s.after(ms)
	if d.Action != action || !slices.Equal(d.Brokers, brokers) || d.Reason == "" {
		s.Fatalf("got %+v, want %s %v with a reason", d, action, brokers)
	}
	return d
}

// waits advances the time by ms, and checks that the policy takes no action. The policy's
// explanation must contain the given reason. An empty reason means that there must be nothing to
// do.
func (s *story) waits(ms int64, reason string) Decision {
	s.Helper()
	d := s.after(ms)
	if d.Action != None || !strings.Contains(d.Reason, reason) || reason == "" && d.Reason != "" {
		s.Fatalf("got %+v, want no action and the reason %q", d, reason)
	}
	return d
}

func (s *story) finish(d Decision, outcome Outcome) {
	s.policy.Finished(s.nowMs, s.settings, d, outcome, "no room")
}

func (s *story) objects(d Decision, want string) {
	s.Helper()
	got := s.policy.Objection(d)
	if !strings.Contains(got, want) || want == "" && got != "" {
		s.Fatalf("got the objection %q, want %q", got, want)
	}
}

func TestNewBrokersAreFilledTogetherAndOnce(t *testing.T) {
	s := newStory(t, 80, 80, 80)
	s.waits(deadTime, "")
	s.add()
	s.waits(interval-1, "stay unchanged for 30 s")
	s.add()
	s.change(4, func(b *Broker) { b.Replicas = 3 }) // A new topic was placed here.
	s.waits(interval-2, "stay unchanged")
	d := s.acts(1, Fill, 4, 5)
	s.move(40, 1, 4)
	s.move(40, 2, 5)
	s.objects(d, "")
	s.finish(d, Done)
	s.waits(deadTime, "")
}

func TestUnevenOrSmallClusterIsLeftAlone(t *testing.T) {
	newStory(t, 100, 100, 1).waits(deadTime, "")
	newStory(t, 1, 1, 0).waits(deadTime, "")
	newStory(t, 0, 0, 0).waits(deadTime, "")
}

func TestRollingRestartMovesNothing(t *testing.T) {
	s := newStory(t, 60, 60, 60, 60)
	for range 3 {
		for id := int32(2); id <= 4; id++ {
			s.stop(id)
			s.waits(deadTime-1, "replaced only after 10 min")
			s.start(id)
			s.waits(0, "")
		}
	}
}

func TestBrokerThatRegistersAgainIsNotDead(t *testing.T) {
	s := newStory(t, 60, 60, 60, 60)
	s.stop(4)
	s.waits(deadTime-1, "is down")
	s.change(4, func(b *Broker) { b.Epoch++ })
	s.waits(deadTime-1, "is down")
	s.acts(1, Replace, 4)
}

func TestNewProcessAndNewControllerWaitAnew(t *testing.T) {
	s := newStory(t, 60, 60, 60, 60)
	s.stop(4)
	s.acts(deadTime, Replace, 4)
	s.restartProcess()
	s.waits(deadTime-1, "is down")
	s.policy.Follow(s.nowMs, Controller{ID: 1, Epoch: 1})
	s.waits(interval-1, "stay unchanged")
	s.acts(1, Replace, 4)
}

func TestNothingIsDoneWhileTwoBrokersAreDown(t *testing.T) {
	s := newStory(t, 60, 60, 60, 60, 60)
	s.stop(4)
	d := s.acts(deadTime, Replace, 4)
	s.stop(5)
	s.objects(d, "brokers 4, 5 are down")
	s.finish(d, Interrupted)
	s.add()
	s.survey = Survey{FullDirs: []string{"/a of broker 1"}, Leftovers: true}
	if got := s.waits(10*deadTime, "brokers 4, 5 are down"); got.Blocked["brokers"] == "" {
		t.Errorf("it is no problem: %+v", got)
	}
	s.start(5)
	if got := s.acts(interval, Replace, 4); len(got.Blocked) > 0 {
		t.Errorf("the problem stays: %+v", got)
	}
}

func TestFlappingBrokerWaitsLongerEachTime(t *testing.T) {
	s := newStory(t, 60, 60, 60, 60)
	for round := range 3 {
		s.stop(4)
		d := s.acts(deadTime, Replace, 4)
		s.move(20, 4, 1)
		s.move(20, 4, 2)
		s.start(4)
		s.objects(d, "broker 4 is back")
		s.finish(d, Interrupted)
		s.waits(deadTime<<round-1, "it must first stay up")
		d = s.acts(1, Fill, 4)
		s.move(20, 1, 4)
		s.move(20, 2, 4)
		s.finish(d, Done)
	}
}

func TestBrokerThatIsBackWaitsAlsoIfItIsResponsibleItself(t *testing.T) {
	s := newStory(t, 10, 80, 80, 70)
	s.brokers[0].Replaced = 2
	s.restartProcess()
	s.waits(2*deadTime-1, "it must first stay up for 20 min")
	s.finish(s.acts(1, Fill, 1), Done)
	if got := s.policy.Replacements(s.nowMs, s.settings); got[1] != 2 {
		t.Errorf("got the replacements %v, want 2 of broker 1", got)
	}
	if got := s.policy.Replacements(s.nowMs+deadTime<<maxDoublings, s.settings); len(got) > 0 {
		t.Errorf("the replacements %v are never forgotten", got)
	}
}

// A broker that was cut off learns late that replicas were moved away from a dead broker, which may
// be the broker itself. By then the responsible broker has stored the count for that outage.
func TestOutageThatAnotherBrokerHasCountedIsNotCountedAgain(t *testing.T) {
	for name, learn := range map[string]func(s *story){
		"together with the moves": func(s *story) { s.brokers[3].Replaced = 1 },
		"before further moves":    func(s *story) { s.change(4, func(b *Broker) { b.Replaced = 1 }) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newStory(t, 60, 60, 60, 60)
			s.stop(4)
			learn(s)
			s.move(60, 4, 1)
			s.start(4)
			s.waits(deadTime-1, "it must first stay up for 10 min")
			s.acts(1, Fill, 4)
		})
	}
}

func TestCountOfAnEarlierOutageDoesNotHideTheNextOne(t *testing.T) {
	s := newStory(t, 60, 60, 60, 60)
	s.brokers[3].Replaced = 1
	s.brokers[3].Down = true
	s.restartProcess()
	s.move(60, 4, 1)
	s.start(4)
	s.waits(2*deadTime-1, "it must first stay up for 20 min")
}

func TestFillWaitsForABrokerThatMayBeRestarting(t *testing.T) {
	s := newStory(t, 80, 80, 80)
	s.add()
	d := s.acts(interval, Fill, 4)
	s.stop(2)
	s.objects(d, "broker 2 has gone down")
	s.finish(d, Interrupted)
	s.waits(deadTime-1, "broker 2 is down")
	s.start(2)
	s.acts(interval, Fill, 4)
}

func TestFillGoesOnInAnotherProcess(t *testing.T) {
	s := newStory(t, 80, 80, 80, 0)
	s.acts(interval+1, Fill, 4)
	s.change(4, func(b *Broker) { b.State = Filling })
	s.move(50, 1, 4)
	s.restartProcess()
	s.storeStates()
	s.finish(s.acts(interval, Fill, 4), Done)
	s.storeStates()
	s.restartProcess()
	s.waits(deadTime, "")
}

func TestBrokerThatWasEmptiedByHandStaysEmpty(t *testing.T) {
	s := newStory(t, 60, 60, 60, 60)
	s.move(60, 4, 1)
	s.waits(deadTime, "on purpose")
	s.storeStates()
	s.stop(4)
	s.start(4)
	s.restartProcess()
	s.storeStates()
	s.waits(deadTime, "on purpose")
	// The operator deletes the setting that marks broker 4 as emptied on purpose.
	s.change(4, func(b *Broker) { b.State = Ordinary })
	s.acts(interval, Fill, 4)
}

func TestCordonedBrokerIsFilledOnlyAfterItsCordon(t *testing.T) {
	s := newStory(t, 60, 60, 60, 60)
	s.change(4, func(b *Broker) { b.Cordoned = true })
	s.move(60, 4, 1)
	s.storeStates()
	s.waits(deadTime, "")
	s.change(4, func(b *Broker) { b.Cordoned = false })
	s.acts(interval, Fill, 4)
}

func TestOperatorComesFirst(t *testing.T) {
	s := newStory(t, 80, 80, 80, 0)
	s.moving = true
	s.observe(true)
	s.waits(deadTime, "being reassigned")
	s.moving = false
	s.observe(true)
	s.waits(interval-1, "stay unchanged")
	s.finish(s.acts(1, Fill, 4), Cancelled)
	s.waits(100*deadTime, "was cancelled")

	s.moving = true // This reassignment never ends.
	s.stop(3)
	s.finish(s.acts(deadTime, Replace, 3), Cancelled)
	s.waits(pauseAfterCancel*interval-1, "somebody has cancelled")
	s.acts(1, Replace, 3)
}

func TestFailureIsAProblemAndDoesNotHoldUpOtherWork(t *testing.T) {
	s := newStory(t, 80, 80, 80)
	s.stop(3)
	d := s.acts(deadTime, Replace, 3)
	for failures := 1; failures < 10; failures++ {
		s.finish(d, Failed)
		got := s.waits(interval<<min(failures, maxDoublings)-1, "")
		if got.Blocked["replace broker 3"] != "no room" {
			t.Fatalf("got the problems %v", got.Blocked)
		}
		d = s.acts(1, Replace, 3)
	}
	s.finish(d, Failed)
	s.add()
	// Adding a broker resets the backoff, so the policy tries again to replace broker 3.
	s.finish(s.acts(interval, Replace, 3), Failed)
	s.finish(s.acts(interval, Fill, 4), Done)
	s.start(3)
	if got := s.after(0); len(got.Blocked) > 0 {
		t.Errorf("the problem outlasts its cause: %v", got.Blocked)
	}
}

func TestRelievedDiskIsNeitherRelievedAgainAtOnceNorRefilled(t *testing.T) {
	s := newStory(t, 60, 60, 60)
	full := Survey{FullDirs: []string{"/a of broker 3"}}
	s.survey = full
	d := s.acts(interval+1, Relieve)
	s.move(60, 3, 1)
	s.finish(d, Done)
	s.survey = Survey{}
	s.waits(interval, "on purpose")
	s.survey = full
	s.waits((pauseAfterDone-1)*interval-1, "the last run")
	s.acts(1, Relieve)
}

func TestReliefWaitsUntilOldCopiesAreDeleted(t *testing.T) {
	s := newStory(t, 60, 60, 60)
	s.settings.DeleteDelayMs = 2 * interval
	// Something else moves replicas: `gregor balance`, or the broker that ran the automatic
	// balancing before.
	s.move(10, 3, 1)
	s.survey = Survey{FullDirs: []string{"/a of broker 3"}}
	s.waits(3*interval-1, "must first be deleted")
	d := s.acts(1, Relieve)
	s.settings.DeleteDelayMs = 20 * interval
	s.nowMs += 100 * interval
	// This run freed space by moving replicas between the disks of one broker.
	s.finish(d, Done)
	s.waits(21*interval-1, "must first be deleted")
	s.acts(1, Relieve)
}

func TestDiskThatCannotBeRelievedDoesNotHoldUpTheNext(t *testing.T) {
	s := newStory(t, 60, 60, 60)
	s.survey = Survey{FullDirs: []string{"/a of broker 3"}}
	s.finish(s.acts(interval+1, Relieve), Failed)
	s.waits(1, "")
	s.survey.Urgent = true
	s.finish(s.acts(1, Relieve), Failed)
	s.waits(1, "")
	s.survey.FullDirs = append(s.survey.FullDirs, "/b of broker 3")
	s.acts(1, Relieve)
}

func TestCleanupWaitsSilentlyForTheMovesOfAnotherRun(t *testing.T) {
	s := newStory(t, 60, 60, 60)
	s.survey = Survey{Leftovers: true}
	s.moving = true
	s.observe(true)
	s.waits(deadTime, "")
	s.moving = false
	s.observe(true)
	s.acts(interval, CleanUp)
}

func TestBrokerThatCannotTakePartBlocksEverything(t *testing.T) {
	s := newStory(t, 80, 80, 80, 0)
	s.survey.Obstacle = "broker 2 runs Apache Kafka"
	if got := s.waits(deadTime, "Apache Kafka"); got.Blocked["brokers"] != s.survey.Obstacle {
		t.Errorf("got the problems %v", got.Blocked)
	}
}

func TestOneBrokerIsResponsible(t *testing.T) {
	s := newStory(t, 80, 80, 80, 0)
	d := s.acts(interval+1, Fill, 4)
	for controller, want := range map[int32]int32{-1: -1, 2: 2, 100: 1} {
		s.policy.Follow(s.nowMs, Controller{ID: controller})
		if got := s.policy.Responsible(); got != want {
			t.Errorf("with the controller %d broker %d is responsible, want %d", controller, got, want)
		}
	}
	s.policy.Follow(s.nowMs, Controller{ID: 2})
	s.objects(d, "no longer responsible")
	s.waits(deadTime, "")
	s.policy.Follow(s.nowMs, Controller{ID: 100})
	s.stop(1)
	if got := s.policy.Responsible(); got != 2 {
		t.Errorf("broker %d is responsible, want 2", got)
	}
}

// A broker starts to move replicas to a new broker, and is then cut off from the cluster. Another
// broker takes over and completes the moves. When the first broker finally learns that its own run
// has failed, it must not start the moves again.
func TestLateFailureDoesNotReviveAFilling(t *testing.T) {
	s := newStory(t, 8)
	s.add()
	d := s.acts(interval, Fill, 2)
	s.change(2, func(b *Broker) { b.State = Filling })
	s.move(3, 1, 2)
	s.change(2, func(b *Broker) { b.State = Ordinary })
	s.finish(d, Failed)
	s.waits(deadTime, "")
}

func TestDeferredReliefIsRetriedWithoutReportingAProblem(t *testing.T) {
	s := newStory(t, 30, 30, 30)
	s.survey.FullDirs = []string{"/data of broker 2"}
	s.finish(s.acts(interval+1, Relieve), Deferred)
	if got := s.after(interval); got.Action != None || len(got.Blocked) > 0 {
		t.Errorf("got the action %q and the problems %v, want neither", got.Action, got.Blocked)
	}
	s.acts(interval, Relieve)
}
