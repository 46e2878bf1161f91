// Package types checks that the program and its tests compile for the other supported systems. It
// checks the types from source, which costs a small part of a compilation.
package types

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

func TestTheSourceCompilesForMacOSAndWindows(t *testing.T) {
	for _, system := range []string{"darwin", "windows"} {
		for _, err := range typeErrors(t, "../../..", system) {
			t.Errorf("on %s: %v", system, err)
		}
	}
}

func TestAFunctionThatOnlyUnixHasIsFound(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":    "module example\n",
		"a_test.go": "package a\nimport \"syscall\"\nfunc f() { syscall.Kill(1, 0) }\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got := typeErrors(t, dir, "windows"); len(got) != 1 || !strings.Contains(got[0].Msg, "syscall.Kill") {
		t.Errorf("got the errors %v, want one about syscall.Kill", got)
	}
}

// typeErrors returns the errors in the packages of a module, with their tests, on a system.
func typeErrors(t *testing.T, module, system string) (errs []packages.Error) {
	root, err := filepath.Abs(module)
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := packages.Load(&packages.Config{
		// With NeedDeps and NeedSyntax, the types of the imports come from their source too, so
		// the go command compiles nothing.
		Mode:  packages.NeedName | packages.NeedImports | packages.NeedDeps | packages.NeedSyntax | packages.NeedTypes,
		Dir:   root,
		Env:   append(os.Environ(), "GOOS="+system, "CGO_ENABLED=0"),
		Tests: true,
		ParseFile: func(files *token.FileSet, path string, source []byte) (*ast.File, error) {
			file, err := parser.ParseFile(files, path, source, parser.SkipObjectResolution)
			if file != nil && !strings.HasPrefix(path, root+string(filepath.Separator)) {
				dropBodies(file)
			}
			return file, err
		},
	}, "./...")
	if err != nil || len(loaded) == 0 {
		t.Fatalf("got %d packages and the error %v", len(loaded), err)
	}
	for _, p := range loaded {
		// The generated main package of a test is in Go's cache, so it has lost its bodies.
		if !strings.HasSuffix(p.ID, ".test") {
			errs = append(errs, p.Errors...)
		}
	}
	return errs
}

// dropBodies leaves only the declarations of a library's file, which is all that its users need.
func dropBodies(file *ast.File) {
	for _, declaration := range file.Decls {
		if function, ok := declaration.(*ast.FuncDecl); ok {
			function.Body = nil
		}
	}
}
