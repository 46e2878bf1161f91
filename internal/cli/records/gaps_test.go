package records

import (
	"strings"
	"testing"

	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/scan"
	registry "gregor/internal/registry/client"
)

func TestAGuessedRegistryThatIsAbsentCountsAsNone(t *testing.T) {
	for format, wantFailure := range map[string]bool{"long": false, "": true} {
		var log strings.Builder
		g := gaps{log: &log, beforeWarning: func() error { return nil }, isRegistryGuessed: true}
		g.undecoded(&scan.Record{}, "value", codec.Part{Format: format, Err: registry.ErrNotThere}, true)
		if g.result() != nil != wantFailure || strings.Contains(log.String(), "add --registry") != wantFailure {
			t.Errorf("the format %q gives %v and the warning %q, want a failure with advice: %v", format, g.result(), &log, wantFailure)
		}
	}
}
