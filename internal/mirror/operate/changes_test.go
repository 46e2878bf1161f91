package operate

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// revisedMirror is a cluster whose mirror dr has revision 7. Broker 1 takes the requests for any
// broker, broker 2 has the newest metadata, and broker 3 is silent. No broker answers before back.
type revisedMirror struct {
	firstKnows int64 // firstKnows is the revision in the metadata of broker 1.
	back       time.Time
	isChanged  bool
}

func (c *revisedMirror) to(broker int32) kmsg.Requestor {
	return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		if time.Now().Before(c.back) {
			return nil, errors.New("connection refused")
		}
		if broker == 3 {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		resp := req.ResponseKind()
		switch resp := resp.(type) {
		case *kmsg.MetadataResponse:
			resp.Brokers = []kmsg.MetadataResponseBroker{{NodeID: 1}, {NodeID: 2}, {NodeID: 3}}
		case *kmsg.DescribeClusterResponse:
			known := c.firstKnows
			if broker == 2 {
				known = 7
			}
			mirror.Answer{Offset: known, Revision: known}.Put(&resp.UnknownTags)
		case *kmsg.IncrementalAlterConfigsResponse:
			for _, edit := range req.(*kmsg.IncrementalAlterConfigsRequest).Resources[0].Configs {
				if edit.Name == metadata.MirrorRevisionKey("dr") {
					c.isChanged = *edit.Value == "8"
				}
			}
			resp.Resources = []kmsg.IncrementalAlterConfigsResponseResource{{ResourceType: kmsg.ConfigResourceTypeBroker}}
			if !c.isChanged {
				resp.Resources[0].ErrorCode = kerr.InvalidUpdateVersion.Code
			}
		}
		return resp, nil
	})
}

func TestAChangeGetsPastBrokersThatAreSilentOrLateOrAway(t *testing.T) {
	for name, c := range map[string]struct {
		firstKnows   int64
		away, within time.Duration
	}{
		"another broker is silent":    {firstKnows: 7},
		"the broker has old metadata": {firstKnows: 6, within: 10 * time.Second},
		"all brokers restart":         {firstKnows: 7, away: 10 * time.Second, within: 20 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				cluster := &revisedMirror{firstKnows: c.firstKnows, back: began.Add(c.away)}
				o := &Operator{Client: cluster.to, Out: io.Discard}
				err := o.setState(t.Context(), "dr", metadata.MirrorPaused)
				if took := time.Since(began); err != nil || !cluster.isChanged || took > c.within {
					t.Errorf("after %v the error is %v, and the mirror has changed: %t", took, err, cluster.isChanged)
				}
			})
		})
	}
}
