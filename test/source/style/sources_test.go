// Package style checks the conventions for source code that gofmt, vet and staticcheck do not know.
package style

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"testing"
)

// goFiles returns the Go files below a folder of the repository.
func goFiles(t *testing.T, folder string) (paths []string) {
	t.Helper()
	root := filepath.Join("..", "..", "..", folder)
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || path == root {
			return err
		}
		if d.IsDir() && (d.Name() == "testdata" || d.Name()[0] == '.' || path == filepath.Join("..", "..", "..", "build")) {
			return fs.SkipDir
		}
		if !d.IsDir() && filepath.Ext(path) == ".go" {
			paths = append(paths, path)
		}
		return nil
	})
	if err != nil || len(paths) == 0 {
		t.Fatalf("found %d files: %v", len(paths), err)
	}
	return paths
}

// parse parses a Go file. If source is nil, it reads the file at path.
func parse(t *testing.T, path string, source any) (*token.FileSet, *ast.File) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, source, 0)
	if err != nil {
		t.Fatal(err)
	}
	return files, file
}
