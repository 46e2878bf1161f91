package pod

import (
	"context"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/clock"
)

func TestPodWaitsAsLongAsThatHelps(t *testing.T) {
	const limit = 3600
	// Each case maps seconds to the node's verdict from then on.
	for name, c := range map[string]struct {
		verdicts    map[int]verdict
		nobodyStays bool
		wantSeconds int
	}{
		"healthy":            {map[int]verdict{0: mayStop}, false, 0},
		"a pod stays down":   {map[int]verdict{0: needed}, false, limit},
		"the pod returns":    {map[int]verdict{0: needed, 1000: mayStop}, false, 1000},
		"two elections":      {map[int]verdict{0: cannotTell, 50: needed, 60: cannotTell, 110: needed}, false, limit},
		"the quorum is lost": {map[int]verdict{0: cannotTell}, false, 60},
		"uninstalled":        {map[int]verdict{0: needed}, true, 60},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), limit*time.Second)
			defer cancel()
			began := time.Now()
			seconds := func() int { return int(time.Since(began).Seconds()) }
			var current verdict
			g := stopGuard{nobodyStays: func() bool { return c.nobodyStays }, out: io.Discard}
			g.pause = func() time.Duration { return time.Second }
			g.ask = func() (verdict, string) {
				if v, ok := c.verdicts[seconds()]; ok {
					current = v
				}
				return current, ""
			}
			if safe := g.wait(ctx); seconds() != c.wantSeconds || safe == (c.wantSeconds == limit) {
				t.Errorf("%s: the wait returns %v after %d s, want its end after %d s", name, safe, seconds(), c.wantSeconds)
			}
		})
	}
}

// slowNode answers 409 after this time.
type slowNode time.Duration

func (n slowNode) RoundTrip(r *http.Request) (*http.Response, error) {
	if !clock.Sleep(r.Context(), time.Duration(n)) {
		return nil, r.Context().Err()
	}
	return &http.Response{StatusCode: http.StatusConflict, Body: http.NoBody}, nil
}

// A refusal that the hook does not wait for would count as "cannot tell", and so free the pod.
func TestHookOutlastsTheSlowestClaimButNotAHungNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for delay, want := range map[time.Duration]int{14 * time.Second: http.StatusConflict, patience: 0} {
			if status, _, err := send(t.Context(), slowNode(delay), http.MethodPut, "http://localhost/may-stop", nil); status != want {
				t.Errorf("an answer after %v gives %d and %v, want %d", delay, status, err, want)
			}
		}
	})
}
