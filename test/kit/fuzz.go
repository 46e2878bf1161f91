package kit

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// SeedFiles adds the files that match pattern to the corpus of f, together with damaged copies.
func SeedFiles(f *testing.F, pattern string) {
	f.Helper()
	names, err := filepath.Glob(pattern)
	if err != nil || len(names) == 0 {
		f.Fatalf("no seeds for %s: %v", pattern, err)
	}
	for _, name := range names {
		b, err := os.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
		if len(b) > 3 {
			f.Add(b[:len(b)-3])
			bad := slices.Clone(b)
			bad[len(bad)/2] ^= 0x80
			f.Add(bad)
		}
	}
	f.Add([]byte{})
	f.Add(make([]byte, 24))
}
