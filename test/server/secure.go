package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// SecureSettings returns the lines that gregor secure has written to dir for a node.
func SecureSettings(t testing.TB, dir string, id int) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, fmt.Sprintf("node-%d.properties", id)))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(string(text), "\n")
}
