package membership

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/logreport"
	"gregor/internal/metadata"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// tellingController names an offset if a heartbeat asks for it, and has a fixed answer to DescribeQuorum.
type tellingController struct {
	fenced  bool
	offset  int64 // 0: it does not know the question
	epoch   int32
	end     int64
	refusal *kerr.Error
}

func (c tellingController) Do(_ context.Context, _ controller.Caller, req kmsg.Request, done func(kmsg.Response)) {
	beat, isBeat := req.(*kmsg.BrokerHeartbeatRequest)
	switch {
	case isBeat:
		resp := &kmsg.BrokerHeartbeatResponse{IsFenced: c.fenced, ShouldShutdown: beat.WantShutdown}
		if c.offset != 0 && logreport.AsksForMetadataEnd(&beat.UnknownTags) {
			logreport.SetMetadataEnd(&resp.UnknownTags, logreport.MetadataEnd{Offset: c.offset, Epoch: c.epoch})
		}
		done(resp)
	case c.refusal != nil:
		done(controller.Refusal(req, c.refusal))
	default:
		partitions := []kmsg.DescribeQuorumResponseTopicPartition{{HighWatermark: c.end}}
		done(&kmsg.DescribeQuorumResponse{Topics: []kmsg.DescribeQuorumResponseTopic{{Partitions: partitions}}})
	}
}

func TestOnlyABrokerInServiceWithAllMetadataIsCurrent(t *testing.T) {
	for _, test := range []struct {
		to       tellingController
		heardEnd int64
		current  bool
	}{
		{tellingController{offset: 9, epoch: 3}, 10, true},
		{tellingController{offset: 9, epoch: 3, fenced: true}, 10, false},
		{tellingController{offset: 9, epoch: 2}, 10, false},
		{tellingController{offset: 10, epoch: 3}, 10, false},
		{tellingController{offset: -1, epoch: 3}, 10, false},
		{tellingController{end: 10}, 10, true},
		{tellingController{end: 11}, 10, false},
		{tellingController{end: -1}, 10, false},
		{tellingController{refusal: kerr.RequestTimedOut}, 10, false},
		{tellingController{refusal: kerr.ClusterAuthorizationFailed}, 10, true},
		{tellingController{refusal: kerr.UnsupportedVersion}, 10, true},
		{tellingController{refusal: kerr.UnsupportedVersion}, 11, false},
	} {
		kit.Bubble(t, func(t *testing.T) {
			image := imageOf(9)
			none := func() [][16]byte { return nil }
			g := &Registration{
				to: test.to, id: 1, live: config.NewLive(values(t, nil)), log: slog.New(slog.DiscardHandler), dirs: none, cordoned: none,
				image: func() *metadata.Image { return image }, lostZooKeeper: func() bool { return false },
			}
			g.heartbeats()
			defer g.Close(t.Context())
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			err := g.AwaitCurrent(ctx, func() int64 { return test.heardEnd })
			if (err == nil) != test.current {
				t.Errorf("%+v: got %v", test, err)
			}
		})
	}
}
