package faults

import (
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/test/kit"
)

// plan says which faults a cluster goes through.
type plan struct {
	faults     []fault  // all that can happen to it
	gate       []string // the names of those that the gate plays, in this order
	soakRounds int      // how many the soak plays
	rounds     int      // how many a flag asks for; negative if none does
}

// order returns the fault of each round. It skips the test if the flags leave none.
func (p plan) order(t *testing.T) (order []fault) {
	t.Helper()
	if *only != "" {
		p.faults = named(p.faults, *only)
	}
	if p.rounds == 0 || len(p.faults) == 0 {
		t.Skip("the flags leave no fault for this cluster")
	}
	if p.rounds < 0 && *only == "" && !kit.Soak() {
		order = named(p.faults, p.gate...)
		if len(order) != len(p.gate) {
			t.Fatalf("only %d of the faults %q exist", len(order), p.gate)
		}
		return order
	}
	if p.rounds < 0 {
		p.rounds = kit.Size(len(p.gate), p.soakRounds)
	}
	// Each fault comes once before any comes a second time.
	random := rand.New(rand.NewPCG(kit.Seed(), 2))
	for len(order) < p.rounds {
		for _, i := range random.Perm(len(p.faults)) {
			order = append(order, p.faults[i])
		}
	}
	return order[:p.rounds]
}

// named returns the faults with these names, and leaves out names that none has.
func named(all []fault, names ...string) (found []fault) {
	for _, name := range names {
		if i := slices.IndexFunc(all, func(f fault) bool { return f.name == name }); i >= 0 {
			found = append(found, all[i])
		}
	}
	return found
}
