package config

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A config key must appear in the source code if and only if the table of keys marks it as used.
// That keeps the warnings about ignored settings correct.
func TestStatusIsTrue(t *testing.T) {
	named := map[string]bool{}
	literal := regexp.MustCompile(`"([a-zA-Z0-9.]+)"`)
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		base := filepath.Base(path)
		switch {
		case err != nil:
			return err
		case d.IsDir() && base == "cli":
			return fs.SkipDir // tools mention broker keys without using them
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		case filepath.Dir(path) == filepath.Join("..", "config") &&
			slices.Contains([]string{"checks.go", "describe.go", "update.go"}, base):
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		for _, m := range literal.FindAllSubmatch(text, -1) {
			named[string(m[1])] = true
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range slices.Concat(Keys(ScopeTopic), Keys(ScopeGroup)) {
		for _, in := range k.Inherits {
			if named[k.Name] {
				named[in.Name] = true
			}
		}
	}
	for _, k := range JavaKeys() {
		switch name := strings.TrimSuffix(k.Name, "*"); {
		case k.Status == Used && !named[name] && !isComposed(named, name):
			t.Errorf("Java's property %s has the status used, but no source file mentions it", k.Name)
		case k.Status == Irrelevant && named[k.Name]:
			t.Errorf("Java's property %s is listed as without effect, but a source file mentions it", k.Name)
		}
	}
	for _, scope := range []Scope{ScopeBroker, ScopeTopic, ScopeGroup, ScopeClientMetrics} {
		for _, k := range Keys(scope) {
			switch {
			case k.Status == Used && !named[k.Name]:
				t.Errorf("%s key %s has the status used, but no source file mentions it", scope, k.Name)
			case k.Status != Used && k.Status != Refused && named[k.Name]:
				t.Errorf("%s key %s is listed as without effect, but a source file mentions it", scope, k.Name)
			}
		}
	}
}

// isComposed reports whether the source code may build a config key by concatenation, as in
// "jdk.tls." + side + ".protocols". It looks for string literals with a prefix and a suffix of the
// key.
func isComposed(named map[string]bool, name string) bool {
	hasStart, hasEnd := false, false
	for i := 1; i < len(name); i++ {
		hasEnd = hasEnd || hasStart && named[name[i:]]
		hasStart = hasStart || i > 3 && named[name[:i]]
	}
	return hasEnd
}
