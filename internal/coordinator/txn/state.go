package txn

import "slices"

// State is the state of a transactional id. The numeric values are stored in __transaction_state.
type State int8

// The states of Apache Kafka.
const (
	Empty             State = 0 // producer id and epoch are assigned, no transaction has started
	Ongoing           State = 1 // partitions have been added
	PrepareCommit     State = 2 // decided; markers are being sent
	PrepareAbort      State = 3
	CompleteCommit    State = 4 // each partition has its marker
	CompleteAbort     State = 5
	Dead              State = 6 // expired; never stored, because expiry writes a tombstone
	PrepareEpochFence State = 7 // unused: gregor raises the epoch and aborts in a single record
)

var stateNames = [...]string{
	"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead", "PrepareEpochFence",
}

// String returns Kafka's name of the state.
func (s State) String() string {
	if s < 0 || int(s) >= len(stateNames) {
		return "Unknown"
	}
	return stateNames[s]
}

// stateNamed returns a state by its name.
func stateNamed(name string) (State, bool) {
	i := slices.Index(stateNames[:], name)
	return State(i), i >= 0
}

// validPrevious lists, for each state, the states from which it may be entered.
//
// PrepareAbort may also follow a state without an open transaction. With transaction version 2, a
// client cannot always know whether its transaction has started, so it may abort one that has not.
var validPrevious = map[State][]State{
	Empty:          {Empty, CompleteCommit, CompleteAbort},
	Ongoing:        {Ongoing, Empty, CompleteCommit, CompleteAbort},
	PrepareCommit:  {Ongoing},
	PrepareAbort:   {Ongoing, Empty, CompleteCommit, CompleteAbort},
	CompleteCommit: {PrepareCommit},
	CompleteAbort:  {PrepareAbort},
}

func (s State) mayBecome(next State) bool { return slices.Contains(validPrevious[next], s) }

// preparing reports whether markers are being sent.
func (s State) preparing() bool { return s == PrepareCommit || s == PrepareAbort }

// mayExpire reports whether an idle transactional id may be deleted in this state.
func (s State) mayExpire() bool { return s == Empty || s == CompleteCommit || s == CompleteAbort }
