package mutants

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var play = flag.Bool("mutants", false, "build the program with each mutation, and run the test that must notice it")

const root = "../../.."

// mutation describes a deliberate, plausible bug, and names the test that must detect it.
type mutation struct {
	name     string
	file     string // the source file, relative to internal/
	old, new string // the text to replace, which must occur exactly once, and its replacement
	pkg      string // the test's package, relative to the module root
	test     string
}

var mutations = slices.Concat(balancing, backupRequests, backups, dumps, durability, streams, folders, mirrors, outages,
	oldClients, ownership, permissions, protection, remoteData, resumption, schemas, toControllers, trash, clusterFiles, completeBackups)

func allMutants() (all []Mutant) {
	for _, m := range mutations {
		all = append(all, Mutant{Name: m.name, Changes: []Change{{File: m.file, Old: m.old, New: m.new}}})
	}
	return all
}

// Each mutation must have a unique name, apply to the current source code, and name a test that
// exists.
func TestMutationsFit(t *testing.T) {
	if _, err := WithSwitches(root, allMutants()); err != nil {
		t.Error(err)
	}
	for _, m := range mutations {
		if !hasTest(t, m.pkg, m.test) {
			t.Errorf("%s: package %s has no test %s", m.name, m.pkg, m.test)
		}
	}
}

func hasTest(t *testing.T, pkg, test string) bool {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, pkg, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(files, func(file string) bool {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Contains(string(source), "\nfunc "+test+"(t *testing.T)")
	})
}

// TestMutants enables one deliberate bug at a time, and checks that the test listed for that bug
// fails.
func TestMutants(t *testing.T) {
	if !*play {
		t.Skip("needs -mutants")
	}
	program := NewProgram(t, root, allMutants())
	for _, m := range mutations {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			output, passed := program.Test(t, m.name, m.pkg, "-test.run=^"+m.test+"$")
			if passed {
				t.Fatalf("%s of %s passes although internal/%s has\n\t%s\nin place of\n\t%s", m.test, m.pkg, m.file, m.new, m.old)
			}
			t.Log(output)
		})
	}
}
