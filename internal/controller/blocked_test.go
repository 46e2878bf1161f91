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
		w.heartbeatWhileBlocked(id)
	}
}

// heartbeatWhileBlocked sends the heartbeat of a blocked broker that cannot reach these leaders.
func (w *logsWorld) heartbeatWhileBlocked(id int32, unreached ...int32) {
	req := &kmsg.BrokerHeartbeatRequest{BrokerID: id, BrokerEpoch: w.epoch(id), CurrentMetadataOffset: w.m.hard.image.Offset()}
	logreport.SetListenerBlocked(&req.UnknownTags)
	logreport.SetUnreachedLeaders(&req.UnknownTags, unreached)
	w.ask(req)
	w.e.nowMs++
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

func TestBlockedLeaderDoesNotHandOverAgainToABrokerThatNobodyReached(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2, 3)
		w.reportBlock(1, 3)
		w.unfence(2)
		w.reportBlock(1)
		w.wantLeader(2, "after the handover")
		w.heartbeatWhileBlocked(1, 2)
		w.heartbeatWhileBlocked(3, 2)
		w.wantLeader(1, "when no follower reaches broker 2")
		w.tellProgress(0, 10, 1, 2, 3)
		w.reportBlock(1, 3)
		w.unfence(2)
		w.reportBlock(1)
		w.wantLeader(1, "when broker 2 is in sync again")
	})
}

func TestBlockedLeaderHandsOverOnlyToABrokerThatEnoughFollowersReach(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2, 3)
		w.configure("min.insync.replicas", "2")
		w.reportBlock(1, 3)
		w.unfence(2)
		w.heartbeatWhileBlocked(3, 2)
		w.heartbeatWhileBlocked(1, 2)
		w.wantLeader(1, "while no follower reaches broker 2")
		w.heartbeatWhileBlocked(3)
		w.heartbeatWhileBlocked(1, 2)
		w.wantLeader(2, "when brokers 2 and 3 can commit without broker 1")
	})
}

func TestPauseOfTheControllerDoesNotProveThatABrokerIsOpen(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2)
		w.m.tick(w.e)
		w.unfence(2)
		w.reportBlock(1)
		w.e.nowMs += sessionMs
		w.m.tick(w.e)
		w.reportBlock(1)
		w.wantLeader(1, "without a heartbeat of broker 2 since the block")
	})
}

func TestBlockedLeaderHandsOverOnlyToABrokerWithAllItsListeners(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2, 3)
		for _, id := range []int32{2, 3, 1} {
			listeners := []string{"INTERNAL", "CLIENTS"}
			if id == 2 {
				listeners = listeners[:1]
			}
			w.shutDown(id)
			w.register(id, restart{clean: true, listeners: listeners})
			w.unfence(id)
			w.tellProgress(0, 10, 1, 2, 3)
		}
		w.ask(&kmsg.ElectLeadersRequest{Version: 2})
		w.wantLeader(1, "before the block")
		w.reportBlock(1)
		w.unfence(2)
		w.reportBlock(1)
		w.wantLeader(1, "while only a broker without the listener CLIENTS is known to be open")
		w.unfence(3)
		w.reportBlock(1)
		w.wantLeader(3, "when a broker with both listeners is open")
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
