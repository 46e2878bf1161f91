package follow

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The round also copies offsets and revokes ACLs, which must not wait for one disk.
func TestARoundDoesNotWaitLongForASlowDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		slow := request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			if req.Key() == kmsg.Metadata.Int16() {
				return &kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1}}}, nil
			}
			time.Sleep(time.Second)
			resp := kmsg.NewPtrDescribeClusterResponse()
			mirror.Answer{IsPending: time.Since(began) < time.Hour}.Put(&resp.UnknownTags)
			return resp, ctx.Err()
		})
		r := firstRound(t, groupCluster{}, groupCluster{})
		r.mirror = &metadata.Mirror{Name: "dr"}
		r.target.Client = func(int32) kmsg.Requestor { return slow }
		r.ownPartitions(t.Context(), mirror.AskLogs, []string{"orders"})
		if took := time.Since(began); took > 2*requestTimeout {
			t.Errorf("the round waits for %v of simulated time", took)
		}
	})
}
