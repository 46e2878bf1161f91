package group

import "slices"

// State is the state of a classic group. Dead is never stored; it is only reported for a group that
// does not exist.
type State int

// The states, in the order of a group's life.
const (
	Empty State = iota
	PreparingRebalance
	CompletingRebalance
	Stable
	Dead
)

var stateNames = [...]string{"Empty", "PreparingRebalance", "CompletingRebalance", "Stable", "Dead"}

func (s State) String() string { return stateNames[s] }

// validPrevious lists for each state the possible previous states.
var validPrevious = [...][]State{
	Empty:               {PreparingRebalance},
	PreparingRebalance:  {Stable, CompletingRebalance, Empty},
	CompletingRebalance: {PreparingRebalance},
	Stable:              {CompletingRebalance},
	Dead:                {Empty},
}

// mayBecome reports whether a group can change from state s to next.
func (s State) mayBecome(next State) bool { return slices.Contains(validPrevious[next], s) }
