package records

import (
	"strings"
	"testing"

	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/scan"
	"gregor/internal/cli/tooltest"
	"gregor/internal/protocol/record"
	registry "gregor/internal/registry/client"
	"gregor/internal/registry/serde"
	"gregor/test/kit"
)

func TestAGuessedRegistryThatIsAbsentCountsAsNone(t *testing.T) {
	absent := kit.MustGet(registry.New(registry.Options{URLs: []string{"http://" + tooltest.ClosedPort(t)}}))
	decoder := kit.MustGet(codec.NewDecoder(t.Context(), serde.New(absent), "t", "", ""))
	defer decoder.Close()
	// The first value may be a long, and the second cannot.
	for data, wantFailure := range map[string]bool{"\x00\x00\x00\x00\x01abc": false, "\x00\x00\x00\x00\x01abcd": true} {
		var log strings.Builder
		g := gaps{log: &log, beforeWarning: func() error { return nil }, isRegistryGuessed: true}
		_, value := decoder.Decode(record.Record{Value: []byte(data)})
		g.undecoded(&scan.Record{}, "value", value, true)
		if g.result() != nil != wantFailure || strings.Contains(log.String(), "add --registry") != wantFailure {
			t.Errorf("%q gives %v and the warning %q, want a failure with advice: %v", data, g.result(), &log, wantFailure)
		}
	}
}
