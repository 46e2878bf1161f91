package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// soakCalls are the functions that make a test behave differently in a soak. They give it a seed, a
// size or a limit.
var soakCalls = []string{"kit.Soak", "kit.SoakOnly", "kit.Size", "kit.Seed", "kit.Seeds", "kit.AtMost", "rapid.Check"}

// withOwnTargets lists the packages whose tests need the variables or flags of a Makefile target.
var withOwnTargets = []string{
	"test/failures/faults", "test/features/console", "test/interop", "test/interop/ecosystem",
	"test/release/chart", "test/release/image", "test/release/packages", "test/release/upgrade",
}

// inSimulations lists the tests that the job of the simulations already runs with new seeds.
var inSimulations = map[string][]string{
	"test/sim":       {"TestSeeds", "TestSameSeedSameTrace"},
	"test/sim/nodes": {"TestSeeds", "TestGroups", "TestTiered", "TestLastCopy", "TestMirrors", "TestSameSeedSameHistory"},
}

// findChecks returns a check for each package with tests that differ in a soak, and one for each
// package with fuzz targets. It reads the sources, so that nobody can forget to list a test.
func findChecks(root string) (tests, fuzzing []check, err error) {
	packages, err := readTests(root)
	for _, pkg := range slices.Sorted(maps.Keys(packages)) {
		names := slices.DeleteFunc(packages[pkg].soakTests(), func(name string) bool { return slices.Contains(inSimulations[pkg], name) })
		if len(names) > 0 && !slices.Contains(withOwnTargets, pkg) {
			command := fmt.Sprintf("go test ./%s -vet=off -count=1 -timeout 20m -run '^(%s)$'", pkg, strings.Join(names, "|"))
			tests = append(tests, check{name: "test " + pkg, command: command, narrow: narrowGo})
		}
		if packages[pkg].hasFuzzTarget() {
			fuzzing = append(fuzzing, check{name: "fuzz " + pkg, command: "test/fuzz 2s ./" + pkg})
		}
	}
	return tests, fuzzing, err
}

// mentions maps each function and variable in the test files of a package to the names that it
// contains. Methods of the same name share an entry, so a test may be chosen needlessly, but none
// is missed.
type mentions map[string][]string

// readTests returns the mentions of each package below root, by its path.
func readTests(root string) (map[string]mentions, error) {
	packages := map[string]mentions{}
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && hasNoTests(name):
			return fs.SkipDir
		case !strings.HasSuffix(name, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		pkg := path.Dir(name)
		if packages[pkg] == nil {
			packages[pkg] = mentions{}
		}
		packages[pkg].addFile(file)
		return nil
	})
	return packages, err
}

// hasNoTests reports whether a directory is hidden, or contains test data or generated files.
func hasNoTests(dir string) bool {
	isHidden := dir != "." && strings.HasPrefix(dir, ".")
	return isHidden || slices.Contains([]string{"build", "data", "logs"}, dir) || path.Base(dir) == "testdata"
}

func (m mentions) addFile(file *ast.File) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			m.add(n.Name.Name, n)
			return false
		case *ast.ValueSpec:
			for _, name := range n.Names {
				m.add(name.Name, n)
			}
			return false
		}
		return true
	})
}

func (m mentions) add(name string, declaration ast.Node) {
	for n := range ast.Preorder(declaration) {
		switch n := n.(type) {
		case *ast.Ident:
			m[name] = append(m[name], n.Name)
		case *ast.SelectorExpr:
			if pkg, ok := n.X.(*ast.Ident); ok {
				m[name] = append(m[name], pkg.Name+"."+n.Sel.Name)
			}
		}
	}
}

// soakTests returns the tests that reach one of the soakCalls, also through helpers. If TestMain
// does, it returns all tests.
func (m mentions) soakTests() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(m)) {
		isTest := strings.HasPrefix(name, "Test") && name != "TestMain"
		if isTest && (m.reachesSoakCall(name, map[string]bool{}) || m.reachesSoakCall("TestMain", map[string]bool{})) {
			names = append(names, name)
		}
	}
	return names
}

func (m mentions) reachesSoakCall(name string, seen map[string]bool) bool {
	if seen[name] {
		return false
	}
	seen[name] = true
	return slices.Contains(soakCalls, name) || slices.ContainsFunc(m[name], func(next string) bool { return m.reachesSoakCall(next, seen) })
}

func (m mentions) hasFuzzTarget() bool {
	for name := range m {
		if strings.HasPrefix(name, "Fuzz") {
			return true
		}
	}
	return false
}
