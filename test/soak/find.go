package main

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"gregor/test/kit/declarations"
)

// soakCalls are the functions that make a test behave differently in a soak. They give it a seed, a
// size or a limit.
var soakCalls = map[string]bool{
	"kit.Soak": true, "kit.SoakOnly": true, "kit.Size": true, "kit.Seed": true, "kit.Seeds": true, "kit.AtMost": true, "rapid.Check": true,
}

// inOtherChecks matches PACKAGE:TEST for the tests that other checks run, with the variables or
// flags of a Makefile target.
var inOtherChecks = regexp.MustCompile("^(" + strings.Join([]string{
	`test/(failures/faults|features/console|interop.*|release/.*):.*`,
	`test/protocol/(admin|datapath|groups):(TestSameAnswersAsKafka|.*Recordings.*|TestRandom)`,
	`test/sim:Test(Seeds|SameSeedSameTrace)`,
	`test/sim/nodes:Test(Seeds|Groups|Tiered|LastCopy|Mirrors|SameSeedSameHistory|.*SeedsThatFailed)`,
	`(internal/storage/objstore/s3|test/features/tiered):.*OnS3.*`,
}, "|") + ")$")

// goTest runs tests of a package. The program in front fails if all of them are skipped.
const goTest = "go run ./test/kit/progress go test -json ./%s -vet=off -count=1 -timeout 20m -run '^(%s)$'"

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
			return isFuzzTarget(name) || inOtherChecks.MatchString(pkg+":"+name)
		})
		if len(names) > 0 {
			command := fmt.Sprintf(goTest, pkg, strings.Join(names, "|"))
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
