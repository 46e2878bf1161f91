package collect

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyOneScrapeWaitsForASilentLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var answer func(kmsg.Response, error)
		c := New(Parts{Broker: &Broker{Send: func(_ int32, _ kmsg.Request, done func(kmsg.Response, error)) { answer = done }}})
		expect := func(want error) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), responseTimeout)
			defer cancel()
			if _, err := c.leader(2).Request(ctx, kmsg.NewPtrListOffsetsRequest()); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		}
		expect(context.DeadlineExceeded)
		expect(errStillAsked)
		answer(nil, errors.New("closed"))
		expect(context.DeadlineExceeded)
	})
}
