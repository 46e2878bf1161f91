package apply

import (
	"fmt"
	"strings"
	"testing"
)

func TestValidJSONAndYAMLAreRead(t *testing.T) {
	for text, want := range map[string]string{
		`{"groups": [{"name": "team \ud83d\ude80", "settings": {}}]}`:                 "team 🚀",
		"{\"groups\"\n:\n[{\"name\": \"a\u0085b\u007f\", \"settings\": {}}]}":         "a\u0085b\u007f",
		`{"x-` + strings.Repeat("n", 2000) + `": null, "groups": [{"name": 1.10}]}`:   "1.10",
		"%YAML 1.2\n---\ngroups:\n  - name: no\n":                                     "no",
		"# a\n%YAML 1.2 # b\n---\n...\n%YAML 1.2\n---\ngroups: [{name: '%YAML 1.2'}]": "%YAML 1.2",
	} {
		if f, err := read(text); err != nil || f.cluster.Groups[0].Name != want {
			t.Errorf("%.80q gives %+v and %v, want the group %q", text, f, err, want)
		}
	}
}

func TestMistakesInTheTextAreNamedWithTheirLine(t *testing.T) {
	for text, want := range map[string]string{
		"topics:\n  - name: a\n    settings:\n      retention.ms:\u00a01\n": "line 4: settings must have lines of the form KEY: VALUE (it contains U+00A0",
		"topics:\n  - name:\u00a0a\n":                                       "U+00A0",
		"topics:\u00a0[]\n":                                                 "U+00A0",
		"topics:\n  -\u00a0a\n":                                             "U+00A0",
		"topics: []\n# K\xf6ln\n":                                           "line 2: byte 0xF6 is not valid UTF-8",
		"t\x00o\x00":                                                        "line 1: it has a zero byte",
		"{\"topics\": [\n{\"name\": \"a\",\n\"name\": \"b\"}]}":             "line 3: name is already in line 2",
		"{\"topics\": [\n{\"name\":\nnull}]}":                               "line 3: name has no value",
		"{\"groups\": [\n{\"name\": \"\\ud83d\"}]}":                         "line 2: this is not valid JSON",
	} {
		if _, err := read(text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q gives %v, want %q", text, err, want)
		}
	}
}
