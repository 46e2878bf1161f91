package zookeeper

import (
	"errors"
	"flag"
	"fmt"
	"strings"
	"testing"

	"gregor/test/kit/generated"
)

var update = flag.Bool("update", false, "write the table of settings in docs/reference/zookeeper.md")

// The table of ZooKeeper settings in the documentation must match the table in the code.
func TestSettingsPage(t *testing.T) {
	var b strings.Builder
	b.WriteString("| setting | result | note |\n|---|---|---|\n")
	words := map[effect]string{works: "works", refused: "refused", unsupported: "a warning"}
	for _, s := range settings {
		here, listed := words[s.effect]
		if !listed {
			continue
		}
		if s.off != "" {
			here += ", except `" + s.off + "`"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", strings.Join(strings.Fields(s.names), "`, `"), here, s.why)
	}
	generated.Part{
		Path:    "../../docs/reference/zookeeper.md",
		Text:    b.String() + "\n",
		Command: "go test ./internal/zookeeper -run SettingsPage -update",
	}.Keep(t, *update)
}

// This test checks the table of ZooKeeper settings against the parser. A setting that is listed as
// working must be read. Every other setting must have its listed effect, such as a warning or an
// error.
func TestSettingsHaveTheirListedEffect(t *testing.T) {
	r := &reader{props: map[string]string{"dataDir": "/a", "clientPort": "1"}, used: map[string]bool{}}
	if _, err := r.parse(nil); err != nil {
		t.Fatal(err)
	}
	for key := range r.used {
		if s := settingOf(key); s == nil || s.effect != works && key != "dynamicConfigFile" {
			t.Errorf("%s is read, but the table does not say that it works", key)
		}
	}
	for _, s := range settings {
		for name := range strings.FieldsSeq(s.names) {
			if s.effect == works {
				if !r.used[name] && !strings.HasSuffix(name, "*") {
					t.Errorf("%s works by the table, but nobody reads it", name)
				}
				continue
			}
			if name == "server.*" {
				continue // a single server.N line is allowed; see TestBadConfigIsRefused
			}
			key := strings.Replace(name, "*", "x", 1)
			for _, value := range []string{"x", s.off} {
				if value == "" {
					continue
				}
				c, err := parseText(t, "dataDir=/a\nclientPort=1\n"+key+"="+value)
				on := value != s.off
				if refuse := s.effect == refused && on; refuse != errors.Is(err, ErrConfig) ||
					refuse && !strings.Contains(err.Error(), key) {
					t.Errorf("%s=%s: %v", key, value, err)
				}
				if warn := s.effect == unsupported && on; err == nil &&
					warn != (len(c.Warnings) == 1 && strings.Contains(c.Warnings[0], key)) {
					t.Errorf("%s=%s warns %q", key, value, c.Warnings)
				}
			}
		}
	}
}
