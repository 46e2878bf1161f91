package schemas

import (
	"testing"

	registry "gregor/internal/registry/client"
)

// The tests that run the commands against a registry are in test/features/registry.

func TestReferenceMayHaveColonsInItsNameAndSubject(t *testing.T) {
	for text, want := range map[string]registry.Reference{
		"urn:m=:.shop:m:2": {Name: "urn:m", Subject: ":.shop:m", Version: 2},
		"M=:.shop:m":       {Name: "M", Subject: ":.shop:m", Version: registry.Latest},
		"M=7":              {Name: "M", Subject: "7", Version: registry.Latest},
	} {
		if got, err := parseReference(text); got != want {
			t.Errorf("%s gives %+v, %v; want %+v", text, got, err, want)
		}
	}
}
