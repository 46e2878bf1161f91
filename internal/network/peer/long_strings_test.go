package peer_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"gregor/internal/network/peer"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A request that cannot be encoded fails, and the connection serves the next request.
func TestRequestWithLongStringFailsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, r := connect(t, peer.Options{})
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{{Topic: new(strings.Repeat("x", wire.MaxStringBytes+1))}}
		if _, err := c.Do(t.Context(), req); !errors.Is(err, wire.ErrTooLong) {
			t.Errorf("got %v, want %v", err, wire.ErrTooLong)
		}
		go r.heartbeat()
		if _, err := c.Do(t.Context(), heartbeatOf(1)); err != nil {
			t.Errorf("the next request got %v, want a response", err)
		}
	})
}
