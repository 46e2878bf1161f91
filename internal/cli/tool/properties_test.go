package tool

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPropertiesAreReadAsInJava(t *testing.T) {
	path := filepath.Join(t.TempDir(), "client.properties")
	text := "# comment\nclient.id = a b\nsasl.jaas.config=x \\\n  required;\nkeep=${this}\nuni=\\u00e9\n"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	got, err := LoadProperties(path)
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]string{"client.id": "a b", "sasl.jaas.config": "x required;", "keep": "${this}", "uni": "é"} {
		if got[key] != want {
			t.Errorf("%s is %q, want %q", key, got[key], want)
		}
	}
	if _, err := LoadProperties(path + ".missing"); err == nil || !strings.Contains(err.Error(), path) {
		t.Error(err)
	}
}
