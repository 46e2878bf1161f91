package main

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
)

// declaration is a function, a method, or a group of types, variables or constants in a test file.
type declaration struct {
	file   string
	names  []string
	uses   []string // all identifiers in it
	code   string
	isTest bool
}

func (d declaration) addNamesTo(set map[string]bool) {
	for _, name := range d.names {
		if name != "_" {
			set[name] = true
		}
	}
}

var testName = regexp.MustCompile(`^(Test|Fuzz)(\P{Ll}|$)`)

// readDeclarations reads the test files of a directory that are built for this system.
func readDeclarations(dir string) (all []declaration, err error) {
	entries, _ := fs.Glob(os.DirFS(dir), "*_test.go") // the pattern is valid
	for _, name := range entries {
		if isBuilt, err := build.Default.MatchFile(dir, name); err == nil && !isBuilt {
			continue
		}
		source, err := os.ReadFile(path.Join(dir, name))
		if err != nil {
			return nil, err
		}
		found, err := parseDeclarations(path.Join(dir, name), source)
		if err != nil {
			return nil, fmt.Errorf("read the tests: %w", err)
		}
		all = append(all, found...)
	}
	return all, nil
}

func parseDeclarations(file string, source []byte) (all []declaration, err error) {
	files := token.NewFileSet()
	parsed, err := parser.ParseFile(files, file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, node := range parsed.Decls {
		d := declaration{file: file, code: string(source[files.Position(node.Pos()).Offset:files.Position(node.End()).Offset])}
		switch node := node.(type) {
		case *ast.FuncDecl:
			d.names = []string{node.Name.Name}
			d.isTest = node.Recv == nil && node.Name.Name != "TestMain" && testName.MatchString(node.Name.Name)
		case *ast.GenDecl:
			d.names = declaredNames(node)
		}
		for inner := range ast.Preorder(node) {
			if identifier, ok := inner.(*ast.Ident); ok {
				d.uses = append(d.uses, identifier.Name)
			}
		}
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

// testsAmong returns the sorted names of the tests for which wanted is true.
func testsAmong(declarations []declaration, wanted func(declaration) bool) (names []string) {
	for _, d := range declarations {
		if d.isTest && wanted(d) {
			names = append(names, d.names[0])
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
