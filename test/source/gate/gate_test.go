// Package gate checks the list of tests in test/gate.mk, and the script test/steps.
package gate

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// go test ignores a name that matches nothing, so a renamed test would leave the gate unnoticed.
func TestEachNameIsThatOfATest(t *testing.T) {
	files := os.DirFS("../..")
	declaration := regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	declared := map[string]bool{}
	err := fs.WalkDir(files, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(files, path)
		for _, match := range declaration.FindAllSubmatch(source, -1) {
			declared[string(match[1])] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	list, err := fs.ReadFile(files, "gate.mk")
	names := regexp.MustCompile(`\bTest\w+`).FindAllString(string(list), -1)
	if len(names) == 0 {
		t.Fatalf("got no names from test/gate.mk: %v", err)
	}
	for _, name := range names {
		if !declared[name] {
			t.Errorf("test/gate.mk names %s, but there is no such test below test/", name)
		}
	}
}
