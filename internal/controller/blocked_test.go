package controller

import (
	"errors"
	"testing"

	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// reportBlock sends one heartbeat for each broker, which says that a listener is blocked.
func (w *logsWorld) reportBlock(ids ...int32) {
	for _, id := range ids {
		req := &kmsg.BrokerHeartbeatRequest{BrokerID: id, BrokerEpoch: w.epoch(id), CurrentMetadataOffset: w.m.hard.image.Offset()}
		logreport.SetListenerBlocked(&req.UnknownTags)
		w.ask(req)
		w.e.nowMs++
	}
}

func TestBrokerWithABlockedListenerIsElectedLast(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2, 3)
		w.reportBlock(2)
		w.shutDown(1)
		w.wantLeader(3, "while another replica accepts its clients")
		w.shutDown(3)
		w.wantLeader(2, "when no other replica is left")
	})
}

func TestBlockedLeaderThatANewControllerHasElectedHandsOver(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2, 3)
		w.reportBlock(2)
		w.failover()
		w.kill(1)
		w.reportBlock(2)
		w.wantLeader(2, "before the controller has heard from broker 3")
		w.unfence(3)
		w.configure("retention.ms", "1") // Later metadata must not put the handover off.
		w.reportBlock(2)
		w.wantLeader(3, "when broker 3 is known to be open")
		if isr := w.partition().ISR; len(isr) != 2 {
			t.Errorf("the ISR is %v, but the blocked broker is still in sync", isr)
		}
	})
}

func TestLeaderStaysIfOneSettingBlocksAllBrokers(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2, 3)
		w.unfence(2)
		w.reportBlock(1, 1)
		w.wantLeader(1, "while the last heartbeat of broker 2 is older than the block")
		w.ask(&kmsg.BrokerHeartbeatRequest{BrokerID: 2, BrokerEpoch: w.epoch(2), CurrentMetadataOffset: w.m.hard.image.Offset() - 1})
		w.reportBlock(1)
		w.wantLeader(1, "while broker 2 has not applied the setting")
		w.reportBlock(2, 3, 1)
		w.wantLeader(1, "when all have reported the block")
	})
}

func TestPreferredElectionMovesNoPartitionBetweenBlockedBrokers(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2)
		w.reportBlock(1)
		w.unfence(2)
		w.reportBlock(1, 2)
		w.wantLeader(2, "after the handover")
		preferred := &kmsg.ElectLeadersRequest{Version: 2}
		if err := electionError(w.ask(preferred)); !errors.Is(err, kerr.PreferredLeaderNotAvailable) {
			t.Errorf("the election of a blocked broker ends with %v", err)
		}
		w.unfence(1)
		w.ask(preferred)
		w.wantLeader(1, "after the repair")
	})
}
