package policy

import (
	"cmp"
	"slices"
)

// Settings configures automatic balancing.
type Settings struct {
	// IntervalMs is how long the cluster must be stable before the balancer acts. The pauses
	// between its attempts are multiples of this value.
	IntervalMs    int64
	DeadBrokerMs  int64
	DeleteDelayMs int64 // how long the old copy of a replica stays on its disk after a move
}

// Broker is the metadata of a broker that is registered, or that is still assigned replicas.
type Broker struct {
	ID       int32
	Epoch    int64 // Epoch is the broker epoch, or -1 if the broker is not registered.
	Down     bool  // Down is set if the broker is fenced, shutting down or not registered.
	Cordoned bool  // Cordoned is set if all log directories are cordoned.
	Replicas int   // Replicas is the replica count once the running reassignments complete.
	Lost     bool  // Lost is set if a replica was reassigned away since the last observation.
	State    State
	// Replaced counts how often the broker's replicas were moved away because the broker was down.
	// The count comes from the metadata.
	Replaced int
}

// State is the balancing state of a broker. It is stored in the metadata, so that it survives
// restarts, and is known to any broker that takes over automatic balancing.
type State string

// The states.
const (
	Ordinary State = ""
	Filling  State = "filling" // The broker has received only part of its share of replicas.
	Emptied  State = "emptied" // The broker's replicas were moved away on purpose.
)

// Observation is the cluster after a change of its metadata.
type Observation struct {
	Brokers    []Broker // Brokers is sorted by id.
	Moving     bool     // a reassignment is running
	Reassigned bool     // Reassigned is set if a reassignment began or ended since the last observation.
}

// Policy holds the history of the cluster on which automatic balancing bases its decisions. Only
// one broker runs the balancing, but every broker keeps a Policy, so that it can take over. All
// times must come from a monotonic clock.
type Policy struct {
	self    int32
	brokers []*broker // brokers is sorted by id.
	moving  bool

	controller   Controller
	changedMs    int64 // when a broker or the controller has last changed
	reassignedMs int64
	// movedMs is the last time at which a replica may have been moved off a disk. It is 0 if that
	// has not happened since the Policy was created.
	movedMs  int64
	attempts map[task]*attempt
}

// Controller is the active controller. Its ID is negative while there is none.
type Controller struct {
	ID    int32
	Epoch int32
}

// neverObserved is the epoch of a broker until its first observation.
const neverObserved = -2

// broker extends Broker with the history that this process has observed.
type broker struct {
	Broker
	// sinceMs is when the broker last went up, went down or registered, or else when this process
	// first saw the broker.
	sinceMs      int64
	needsFilling bool
	// leaveAlone stops the balancer from filling this broker with replicas. It is set, for example,
	// when a replica was moved off the broker while it was running.
	leaveAlone bool
	// replacements counts how often the broker's replicas were moved away while it was down.
	replacements int
	// replacedNow is set once the broker's current outage has been counted in the replacements
	// field.
	replacedNow bool
}

// New returns a policy for the local broker, which has the given id. The policy has no history yet,
// so it assumes that the cluster last changed at nowMs.
func New(self int32, nowMs int64) *Policy {
	return &Policy{self: self, changedMs: nowMs, reassignedMs: nowMs, attempts: map[task]*attempt{}}
}

// Observe updates the policy after a change of the metadata.
func (p *Policy) Observe(nowMs int64, o Observation) {
	p.moving = o.Moving
	if o.Reassigned {
		p.reassignedMs = nowMs
		p.movedMs = nowMs
	}
	total := 0
	for _, b := range o.Brokers {
		total += b.Replicas
	}
	changed := len(o.Brokers) != len(p.brokers)
	brokers := make([]*broker, len(o.Brokers))
	for i, now := range o.Brokers {
		b := p.broker(now.ID)
		if b == nil {
			b = &broker{Broker: Broker{ID: now.ID, Epoch: neverObserved}}
		}
		if b.Epoch != now.Epoch || b.Down != now.Down {
			b.sinceMs = nowMs
			b.replacedNow = false
			changed = true
		}
		changed = changed || b.Cordoned != now.Cordoned
		b.observe(now, total/len(o.Brokers))
		brokers[i] = b
	}
	p.brokers = brokers
	if changed {
		p.changedMs = nowMs
		p.retrySoon()
	}
}

// observe updates the broker's history from its current metadata, and decides whether replicas
// should be moved to it. share is the mean number of replicas per broker, rounded down.
func (b *broker) observe(now Broker, share int) {
	if now.State != b.State {
		b.needsFilling = now.State == Filling
		b.leaveAlone = now.State == Emptied || b.leaveAlone && b.State != Emptied
	}
	if now.Replaced != b.Replaced {
		// now.Replaced counts how often the broker's replicas were moved away while it was down. It
		// comes from the metadata, and overrides b.replacements, which may be too low. This process
		// has missed the moves if it runs on the broker that was down.
		isNews := now.Replaced > b.replacements
		b.needsFilling = b.needsFilling || isNews && !b.leaveAlone && 2*now.Replicas < share
		b.replacements = now.Replaced
		// If the count rises while the broker is down, another broker has counted this outage. The
		// moves that this process learns of now or later must not count it again. A count that was
		// already there at the first observation may belong to an earlier outage.
		b.replacedNow = b.replacedNow || isNews && now.Down && b.Epoch != neverObserved
	}
	b.Broker = now
	switch {
	case !b.Lost:
	case b.Cordoned:
		// Do not refill a broker that loses replicas while it is cordoned. If it ends up empty, it
		// still gets replicas once the cordon is lifted.
		b.needsFilling = false
	case b.Down:
		b.needsFilling = true
		b.leaveAlone = false
		if !b.replacedNow {
			b.replacedNow = true
			b.replacements++
		}
	default:
		b.needsFilling = false
		b.leaveAlone = true
	}
	if b.Replicas == 0 && !b.leaveAlone {
		b.needsFilling = true
	}
	if b.Replicas >= share {
		b.needsFilling = false
	}
	if b.Replicas >= max(share, 1) {
		b.leaveAlone = false
	}
}

func (p *Policy) broker(id int32) *broker {
	i, found := slices.BinarySearchFunc(p.brokers, id, func(b *broker, id int32) int { return cmp.Compare(b.ID, id) })
	if !found {
		return nil
	}
	return p.brokers[i]
}

// down returns the ids of the brokers that are down.
func (p *Policy) down() (ids []int32) {
	for _, b := range p.brokers {
		if b.Down {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// Follow records the current active controller.
func (p *Policy) Follow(nowMs int64, c Controller) {
	if c != p.controller {
		p.controller = c
		// Count this as a change of the cluster. That delays balancing, so that brokers have time
		// to register with the new controller.
		p.changedMs = nowMs
	}
}

// Responsible returns the id of the broker that runs automatic balancing, or -1. It picks the
// active controller if that is also a running broker, and otherwise the running broker with the
// lowest id. A controller-only node cannot do the job, because it has no credentials for the
// brokers' listeners.
func (p *Policy) Responsible() int32 {
	if p.controller.ID < 0 {
		return -1
	}
	if b := p.broker(p.controller.ID); b != nil && !b.Down {
		return b.ID
	}
	for _, b := range p.brokers {
		if !b.Down {
			return b.ID
		}
	}
	return -1
}

// States returns the running brokers whose State must be updated in the metadata, each with its new
// State. It must not be called while automatic balancing is carrying out an action.
//
// It never changes a broker to Filling. The caller does that when it begins to move replicas to the
// broker.
func (p *Policy) States() (outdated []Broker) {
	for _, b := range p.brokers {
		want := Ordinary
		switch {
		case b.leaveAlone && b.Replicas == 0:
			want = Emptied
		case b.needsFilling && b.State == Filling:
			want = Filling
		}
		if !b.Down && b.State != want {
			outdated = append(outdated, Broker{ID: b.ID, State: want})
		}
	}
	return outdated
}

// Replacements returns how often each broker's replicas were moved away because it was down. The
// caller stores the counts in the metadata.
//
// The higher its count, the longer a returning broker must stay up before it gets replicas again. A
// broker that has outlasted the longest possible wait is left out of the result.
func (p *Policy) Replacements(nowMs int64, s Settings) map[int32]int {
	counts := map[int32]int{}
	for _, b := range p.brokers {
		isProven := !b.Down && nowMs-b.sinceMs > doubled(s.DeadBrokerMs, maxDoublings)
		if b.replacements > 0 && !isProven {
			counts[b.ID] = b.replacements
		}
	}
	return counts
}
