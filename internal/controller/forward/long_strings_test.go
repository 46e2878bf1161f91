package forward

import (
	"strings"
	"testing"
	"testing/synctest"

	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A request that cannot be encoded is refused with the reason, and is not retried.
func TestRequestWithLongStringIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.add("c", created(2))
		w.leader.Store(2)
		req := createTopic(7, 1000)
		req.Topics[0].Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: strings.Repeat("x", wire.MaxStringBytes+1)}}
		got := (<-do(w.forwarder(nil), req)).(*kmsg.CreateTopicsResponse).Topics[0]
		if got.ErrorCode != kerr.InvalidRequest.Code {
			t.Fatalf("got %v, want INVALID_REQUEST", kerr.ErrorForCode(got.ErrorCode))
		}
		if want := "the field Name of 32768 bytes"; !strings.Contains(*got.ErrorMessage, want) {
			t.Errorf("got %q, want it to contain %q", *got.ErrorMessage, want)
		}
	})
}
