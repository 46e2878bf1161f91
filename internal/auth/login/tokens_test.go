package login

import (
	"testing"
	"time"

	"gregor/internal/auth/sasl"
	"gregor/internal/metadata"
)

// A delegation token works until its expiry or its maximum lifetime, whichever comes first, even if
// it stays in the metadata for longer.
func TestExpiredTokenLogsNobodyIn(t *testing.T) {
	now := time.Now()
	past, soon, late := now.Add(-time.Hour).UnixMilli(), now.Add(time.Hour).UnixMilli(), now.Add(2*time.Hour).UnixMilli()
	for _, c := range []struct {
		what             string
		expiresMs, maxMs int64
		user             string
		untilMs          int64
	}{
		{"a valid token", soon, late, "ann", soon},
		{"a token whose lifetime ends first", late, soon, "ann", soon},
		{"a token that was not renewed", past, late, "", 0},
		{"a token after its lifetime", late, past, "", 0},
	} {
		delta := metadata.NewDelta(metadata.NewImage("cluster"))
		record := &metadata.DelegationTokenRecord{TokenID: "id", Owner: "User:ann", ExpirationTimestamp: c.expiresMs, MaxTimestamp: c.maxMs}
		if err := delta.Apply(record); err != nil {
			t.Fatal(err)
		}
		image := delta.Image(1, 1)
		all := tokens{secret: "secret", image: func() *metadata.Image { return image }}
		if _, user, untilMs := all.find(sasl.ScramSHA256, "id"); user != c.user || untilMs != c.untilMs {
			t.Errorf("%s logs in %q until %d, want %q until %d", c.what, user, untilMs, c.user, c.untilMs)
		}
	}
}
