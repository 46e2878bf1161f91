package nodes

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/test/source/mutants"
)

var mutantWorlds = flag.Int("nodes.mutants", 0, "in how many worlds each mutation of the program has to be found; 0: leave them out")

const moduleRoot = "../../.."

// search describes how the simulation must detect a deliberate bug: the flags to run it with, and
// the expected failures.
type search struct {
	flags    []string
	findings []string // the failure has one of these texts; nil: any check may fail
}

// allMutants returns the deliberate bugs for all simulations. The map says, for each bug's name,
// how to run the simulation and which failure to expect.
func allMutants() (all []mutants.Mutant, searches map[string]search) {
	searches = map[string]search{}
	add := func(name string, changes []mutants.Change, findings []string, flags ...string) {
		all = append(all, mutants.Mutant{Name: name, Changes: changes})
		searches[name] = search{flags, findings}
	}
	for _, m := range slices.Concat(mutations, outageMutations) {
		add(m.name, m.changes, nil, "-test.run=TestSeeds$", "-nodes.mistakes="+m.mistakes, "-nodes.layouts="+m.layouts)
	}
	for _, m := range groupMutations {
		add(m.name, m.changes, m.findings, "-test.run=TestGroups$")
	}
	for _, m := range tieredMutations {
		add(m.name, m.changes, m.findings, "-test.run=TestTiered$", "-nodes.mistakes="+m.troubles)
	}
	for _, m := range lastCopyMutations {
		add(m.name, m.changes, m.findings, "-test.run=TestLastCopy$", "-nodes.mistakes="+m.troubles)
	}
	for _, m := range mirrorMutations {
		add(m.name, m.changes, m.findings, "-test.run=TestMirrors$", "-nodes.mistakes="+m.troubles)
	}
	for _, m := range interruptedMutations {
		add(m.name, m.changes, m.findings, "-test.run=TestInterruptedMirrorCommands$")
	}
	return all, searches
}

func TestMutationsFitTheSource(t *testing.T) {
	all, _ := allMutants()
	if _, err := mutants.WithSwitches(moduleRoot, all); err != nil {
		t.Error(err)
	}
}

// failedCheck matches the output line of a seed that has failed a check. It does not match a panic,
// because a panic only shows that the injected bug was badly written.
var failedCheck = regexp.MustCompile(`seed \d+: .*`)

var failedBeforeMistake = regexp.MustCompile(`\([a-z-]+: ; \w+\)$`)

// TestMutants injects one deliberate bug at a time, runs the simulation, and verifies that the
// expected check fails. It takes minutes.
func TestMutants(t *testing.T) {
	if *mutantWorlds == 0 {
		t.Skip("needs -nodes.mutants=N")
	}
	all, searches := allMutants()
	program := mutants.NewProgram(t, moduleRoot, all, buildFlags...)
	for _, m := range all {
		t.Run(m.Name, func(t *testing.T) {
			t.Parallel()
			s := searches[m.Name]
			out, _ := program.Test(t, m.Name, "test/sim/nodes",
				append(s.flags, "-nodes.brief", fmt.Sprint("-nodes.seeds=", *mutantWorlds))...)
			found := failedCheck.FindString(out)
			switch {
			case found == "":
				t.Fatalf("not found in %d worlds:\n%s", *mutantWorlds, out)
			case s.findings == nil && failedBeforeMistake.MatchString(found):
				t.Fatalf("the mutation breaks a cluster in which no mistake was made: %s", found)
			case s.findings != nil && !slices.ContainsFunc(s.findings, func(text string) bool { return strings.Contains(found, text) }):
				t.Fatalf("got %q, want one of %q", found, s.findings)
			}
			t.Log(found)
		})
	}
}
