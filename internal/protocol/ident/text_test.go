package ident

import (
	"strings"
	"testing"

	"gregor/internal/base/javahash"
)

func TestTextReplacesEachMalformedByteAndKeepsTheHash(t *testing.T) {
	for name, want := range map[string]string{
		"zähler":                       "zähler",
		"z\xe4hler":                    "z\uFFFDhler",
		"\xe4\xf6":                     "\uFFFD\uFFFD",
		"cut\xe4\xb8":                  "cut\uFFFD\uFFFD",
		"\xed\xa0\x80":                 "\uFFFD\uFFFD\uFFFD",
		strings.Repeat("\xff", 10_922): strings.Repeat("\uFFFD", 10_922),
		strings.Repeat("\xff", 10_923): strings.Repeat("\xff", 10_923),
	} {
		if got := Text(name); got != want || javahash.Code(got) != javahash.Code(name) {
			t.Errorf("%.20q: got %.20q, want %.20q with the same hash", name, got, want)
		}
	}
}
