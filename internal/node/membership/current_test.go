package membership

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// tellingController reports the end of the metadata log if a heartbeat asks for it.
type tellingController struct {
	fenced  bool
	offset  int64 // the log end offset to report; 0 means that none is reported
	epoch   int32
	barrier int64 // the offset that a no-op metadata write gets; 0 makes the write fail
}

func (c tellingController) Do(_ context.Context, _ controller.Caller, req kmsg.Request, done func(kmsg.Response)) {
	beat := req.(*kmsg.BrokerHeartbeatRequest)
	resp := &kmsg.BrokerHeartbeatResponse{IsFenced: c.fenced, ShouldShutdown: beat.WantShutdown}
	if c.offset != 0 && logreport.AsksForMetadataEnd(&beat.UnknownTags) {
		logreport.SetMetadataEnd(&resp.UnknownTags, logreport.MetadataEnd{Offset: c.offset, Epoch: c.epoch})
	}
	done(resp)
}

func (c tellingController) writeBarrier(context.Context, int64) (Barrier, error) {
	if c.barrier == 0 {
		return nil, kerr.RequestTimedOut
	}
	return barrierAt(c.barrier), nil
}

func TestOnlyABrokerInServiceWithAllMetadataIsCurrent(t *testing.T) {
	for _, test := range []struct {
		to      tellingController
		current bool
	}{
		{tellingController{offset: 9, epoch: 3}, true},
		{tellingController{offset: 9, epoch: 3, fenced: true}, false},
		{tellingController{offset: 9, epoch: 2}, false},
		{tellingController{offset: 10, epoch: 3}, false},
		{tellingController{barrier: 9}, true},
		{tellingController{barrier: 9, fenced: true}, false},
		{tellingController{barrier: 10}, false},
		{tellingController{}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			image := imageOf(9)
			none := func() [][16]byte { return nil }
			g := &Registration{
				to: test.to, id: 1, live: config.NewLive(values(t, nil)), log: slog.New(slog.DiscardHandler), dirs: none, cordoned: none,
				image: func() *metadata.Image { return image }, lostZooKeeper: func() bool { return false },
				barriers: &barriers{write: test.to.writeBarrier},
			}
			g.heartbeats()
			defer g.Close(t.Context())
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			err := g.AwaitCurrent(ctx)
			if (err == nil) != test.current {
				t.Errorf("%+v: got %v", test, err)
			}
		})
	}
}
