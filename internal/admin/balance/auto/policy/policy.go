package policy

import "slices"

// Settings are the settings that decisions depend on.
type Settings struct {
	IntervalMs    int64 // how long the cluster must be unchanged, and the unit of all pauses
	DeadBrokerMs  int64
	DeleteDelayMs int64 // how long the old copy of a replica stays on its disk after a move
}

// Broker is what the metadata says of a broker that is registered, or that has replicas.
type Broker struct {
	ID       int32
	Epoch    int64 // of its registration; -1 without one
	Down     bool  // it is fenced, shutting down or not registered
	Cordoned bool  // all its directories are
	Replicas int   // when the running reassignments are complete
	Lost     bool  // since the last observation a reassignment has taken a replica from it
	State    State
	Replaced int // how often its replicas were replaced, as the metadata keeps it
}

// State is what the metadata keeps about a broker, so that it outlasts the process that has decided it.
type State string

// The states.
const (
	Ordinary State = ""
	Filling  State = "filling" // it has got only a part of its share
	Emptied  State = "emptied" // it has no replicas because somebody has moved them away
)

// Observation is the cluster after a change of its metadata.
type Observation struct {
	Brokers    []Broker // by id
	Moving     bool     // a reassignment is running
	Reassigned bool     // since the last observation one has begun or ended
}

// Policy is the memory of one broker process. Every broker keeps one, because any may become responsible. Times are those of a
// monotonic clock.
type Policy struct {
	self    int32
	brokers []*broker // by id
	moving  bool

	controller   Controller
	changedMs    int64 // when a broker or the controller has last changed
	reassignedMs int64
	movedMs      int64 // when a replica has last left a disk, or may have; 0: not since this process has begun
	attempts     map[task]*attempt
}

// Controller is the active controller. Its ID is negative while there is none.
type Controller struct {
	ID    int32
	Epoch int32
}

// broker is a Broker with its past.
type broker struct {
	Broker
	sinceMs      int64 // when it went up or down, or registered; at the earliest when this process first saw it
	needsFilling bool
	leaveAlone   bool // it has lost a replica while it ran
	replacements int  // how often it has lost replicas because it was dead
	replacedNow  bool // the last of those was since sinceMs
}

// New returns the policy of a broker. It does not know the past, so all waits begin now.
func New(self int32, nowMs int64) *Policy {
	return &Policy{self: self, changedMs: nowMs, reassignedMs: nowMs, attempts: map[task]*attempt{}}
}

// Observe takes a change of the metadata.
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
			b = &broker{Broker: Broker{ID: now.ID, Epoch: -2}}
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

// observe decides whether a broker needs filling. share is the mean number of replicas, rounded down.
func (b *broker) observe(now Broker, share int) {
	if now.State != b.State {
		b.needsFilling = now.State == Filling
		b.leaveAlone = now.State == Emptied || b.leaveAlone && b.State != Emptied
	}
	if now.Replaced != b.Replaced {
		// A broker that comes back may be the responsible one, and has not seen what happened while it was down.
		isNews := now.Replaced > b.replacements
		b.needsFilling = b.needsFilling || isNews && !b.leaveAlone && 2*now.Replicas < share
		b.replacements = now.Replaced
	}
	b.Broker = now
	switch {
	case !b.Lost:
	case b.Cordoned:
		b.needsFilling = false // the cordon keeps it empty, and its end allows to fill it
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
	i, found := slices.BinarySearchFunc(p.brokers, id, func(b *broker, id int32) int { return int(b.ID) - int(id) })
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

// Follow takes the active controller.
func (p *Policy) Follow(nowMs int64, c Controller) {
	if c != p.controller {
		p.controller = c
		p.changedMs = nowMs // brokers that could not register meanwhile get time to do so
	}
}

// Responsible returns the broker that acts, or -1. That is the active controller if it is a broker. A node that is only a controller
// has no login for the brokers' listeners, so the running broker with the lowest id acts for it.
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

// States returns the running brokers whose State in the metadata is out of date, each with the right one. It is for the time between
// two actions; whoever begins a Fill sets Filling.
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

// Replacements returns how often the replicas of each broker were replaced, for the metadata to keep. It leaves out the
// brokers that have since stayed up for longer than any wait.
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
