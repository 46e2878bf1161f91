// Package declarations reads what the test files of a package declare, and finds the tests that use
// a declaration. `make stress` and `make soak` choose their tests with it.
//
// It compares only names, so that it needs no compiler. Methods of the same name count as one: a
// test may be chosen needlessly, but none is missed that names what it uses.
package declarations

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
)

// Declaration is a function, a method, or a group of types, variables or constants in a test file.
type Declaration struct {
	File   string
	Names  []string
	Code   string
	uses   []string // all identifiers in it, those of other packages also in the form kit.Size
	isTest bool
}

// AddNamesTo adds the names that d declares to a set.
func (d Declaration) AddNamesTo(set map[string]bool) {
	for _, name := range d.Names {
		if name != "_" {
			set[name] = true
		}
	}
}

var testName = regexp.MustCompile(`^(Test|Fuzz)(\P{Ll}|$)`)

// Read reads the test files of a directory that are built for this system.
func Read(dir string) (all []Declaration, err error) {
	entries, _ := fs.Glob(os.DirFS(dir), "*_test.go") // the pattern is valid
	for _, name := range entries {
		if isBuilt, err := build.Default.MatchFile(dir, name); err == nil && !isBuilt {
			continue
		}
		source, err := os.ReadFile(path.Join(dir, name))
		if err != nil {
			return nil, err
		}
		found, err := Parse(path.Join(dir, name), source)
		if err != nil {
			return nil, fmt.Errorf("read the tests: %w", err)
		}
		all = append(all, found...)
	}
	return all, nil
}

// Parse returns the declarations in the source of one file.
func Parse(file string, source []byte) (all []Declaration, err error) {
	files := token.NewFileSet()
	parsed, err := parser.ParseFile(files, file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, node := range parsed.Decls {
		d := Declaration{File: file, Code: string(source[files.Position(node.Pos()).Offset:files.Position(node.End()).Offset])}
		switch node := node.(type) {
		case *ast.FuncDecl:
			d.Names = []string{node.Name.Name}
			d.isTest = node.Recv == nil && node.Name.Name != "TestMain" && testName.MatchString(node.Name.Name)
		case *ast.GenDecl:
			d.Names = declaredNames(node)
		}
		d.uses = usedNames(node)
		all = append(all, d)
	}
	return all, nil
}

func declaredNames(group *ast.GenDecl) (names []string) {
	for _, spec := range group.Specs {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			names = append(names, spec.Name.Name)
		case *ast.ValueSpec:
			for _, name := range spec.Names {
				names = append(names, name.Name)
			}
		}
	}
	return names
}

func usedNames(declaration ast.Node) (names []string) {
	for node := range ast.Preorder(declaration) {
		switch node := node.(type) {
		case *ast.Ident:
			names = append(names, node.Name)
		case *ast.SelectorExpr:
			if pkg, ok := node.X.(*ast.Ident); ok {
				names = append(names, pkg.Name+"."+node.Sel.Name)
			}
		}
	}
	return names
}

// Tests returns the sorted names of the tests and fuzz targets.
func Tests(all []Declaration) (names []string) {
	for _, d := range all {
		if d.isTest {
			names = append(names, d.Names[0])
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// TestsThatUse returns the tests that have one of the names, or use one, also through helpers.
func TestsThatUse(all []Declaration, names map[string]bool) []string {
	reached := maps.Clone(names)
	for before := -1; before != len(reached); {
		before = len(reached)
		for _, d := range all {
			if slices.ContainsFunc(d.uses, func(name string) bool { return reached[name] }) {
				d.AddNamesTo(reached)
			}
		}
	}
	return slices.DeleteFunc(Tests(all), func(test string) bool { return !reached[test] })
}
