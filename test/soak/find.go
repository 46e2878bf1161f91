package main

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"gregor/test/kit/declarations"
)

// soakCalls are the functions that make a test behave differently in a soak. They give it a seed, a
// size or a limit.
var soakCalls = map[string]bool{
	"kit.Soak": true, "kit.SoakOnly": true, "kit.Size": true, "kit.Seed": true, "kit.Seeds": true, "kit.AtMost": true, "rapid.Check": true,
}

// withOwnTargets lists the packages whose tests need the variables or flags of a Makefile target.
var withOwnTargets = []string{
	"test/failures/faults", "test/features/console", "test/interop", "test/interop/ecosystem",
	"test/release/chart", "test/release/image", "test/release/packages", "test/release/upgrade",
}

// inSimulations lists the tests that the targets sim-… already run.
var inSimulations = map[string][]string{
	"test/sim": {"TestSeeds", "TestSameSeedSameTrace"},
	"test/sim/nodes": {
		"TestSeeds", "TestGroups", "TestTiered", "TestLastCopy", "TestMirrors",
		"TestSameSeedSameHistory", "TestSeedsThatFailed", "TestMirrorSeedsThatFailed",
	},
}

// findChecks returns a check for each package with tests that differ in a soak, and one for each
// package with fuzz targets. It reads the sources, so that nobody can forget to list a test.
func findChecks(root string) (tests, fuzzing []check, err error) {
	err = fs.WalkDir(os.DirFS(root), ".", func(pkg string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || !entry.IsDir():
			return err
		case hasNoTests(pkg):
			return fs.SkipDir
		}
		all, err := declarations.Read(path.Join(root, pkg))
		names := slices.DeleteFunc(declarations.TestsThatUse(all, soakCalls), func(name string) bool {
			return isFuzzTarget(name) || slices.Contains(inSimulations[pkg], name)
		})
		if len(names) > 0 && !slices.Contains(withOwnTargets, pkg) {
			command := fmt.Sprintf("go test ./%s -vet=off -count=1 -timeout 20m -run '^(%s)$'", pkg, strings.Join(names, "|"))
			tests = append(tests, check{name: "test " + pkg, command: command, narrow: narrowGo})
		}
		if slices.ContainsFunc(declarations.Tests(all), isFuzzTarget) {
			fuzzing = append(fuzzing, check{name: "fuzz " + pkg, command: "test/fuzz 2s ./" + pkg})
		}
		return err
	})
	return tests, fuzzing, err
}

func isFuzzTarget(name string) bool { return strings.HasPrefix(name, "Fuzz") }

// hasNoTests reports whether a directory is hidden, or contains test data or generated files.
func hasNoTests(dir string) bool {
	isHidden := dir != "." && strings.HasPrefix(dir, ".")
	return isHidden || slices.Contains([]string{"build", "data", "logs"}, dir) || path.Base(dir) == "testdata"
}
