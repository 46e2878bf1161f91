package tiered

import (
	"testing"
	"time"

	"gregor/internal/network/quota"
)

func TestAChangeOfTheLimitNeverLengthensTheWait(t *testing.T) {
	for _, c := range []struct {
		from, to int64
		want     time.Duration
	}{
		{1000, 1000, 30 * time.Second},
		{1000, 2000, 10 * time.Second},
		{1000, 125, 30 * time.Second},
		{1000, 0, 0},
		{0, 125, 0},
	} {
		now := time.Unix(1, 0)
		q := Quota{Window: quota.Window{Samples: 11, Width: time.Second}}
		q.Wait(c.from, now)
		q.Charge(40_000)
		if got := q.Wait(c.to, now); got != c.want {
			t.Errorf("from %d to %d bytes a second: got a wait of %v, want %v", c.from, c.to, got, c.want)
		}
	}
}
