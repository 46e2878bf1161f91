package server

import (
	"context"
	"strings"
	"testing"

	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A response that cannot be encoded closes its connection with a log line, and other clients are
// still served.
func TestResponseWithLongStringClosesTheConnection(t *testing.T) {
	ts := start(t, nil)
	ts.apis.Find(int16(kmsg.Metadata)).Serve = func(_ context.Context, r *Request) {
		r.Reply(&kmsg.MetadataResponse{ClusterID: new(strings.Repeat("x", wire.MaxStringBytes+1))})
	}
	c := ts.dial()
	c.Send(&kmsg.MetadataRequest{Version: 12})
	c.Ended()
	if got, want := ts.logged.String(), "the field ClusterID of 32768 bytes"; !strings.Contains(got, want) {
		t.Errorf("got the log %q, want it to contain %q", got, want)
	}
	ts.alive()
}
