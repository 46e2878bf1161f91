package faults

import (
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/test/kit"
)

// plan selects the faults that a test injects into a cluster.
type plan struct {
	faults     []fault  // all faults that can be injected into the cluster
	gate       []string // the faults that a regular test run injects, by name and in order
	soakRounds int      // the number of faults that a soak run injects
	rounds     int      // the number of faults requested on the command line; negative if unset
}

// order returns the faults to inject, one per round. It skips the test if the command line flags
// exclude all faults.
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

// named returns the faults with the given names. It ignores unknown names.
func named(all []fault, names ...string) (found []fault) {
	for _, name := range names {
		if i := slices.IndexFunc(all, func(f fault) bool { return f.name == name }); i >= 0 {
			found = append(found, all[i])
		}
	}
	return found
}
