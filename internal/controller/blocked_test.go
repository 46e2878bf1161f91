package controller

import (
	"testing"

	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestBrokerWithABlockedListenerIsElectedLast(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2, 3)
		req := &kmsg.BrokerHeartbeatRequest{BrokerID: 2, BrokerEpoch: w.epoch(2), CurrentMetadataOffset: w.m.hard.image.Offset()}
		logreport.SetListenerBlocked(&req.UnknownTags)
		w.ask(req)
		w.shutDown(1)
		w.wantLeader(3, "while another replica accepts its clients")
		w.shutDown(3)
		w.wantLeader(2, "when no other replica is left")
	})
}
