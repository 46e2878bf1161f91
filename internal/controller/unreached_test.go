package controller

import (
	"testing"

	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// cannotReach sends the heartbeat of a broker that cannot connect to these leaders.
func (w *logsWorld) cannotReach(id int32, leaders ...int32) {
	req := &kmsg.BrokerHeartbeatRequest{BrokerID: id, BrokerEpoch: w.epoch(id), CurrentMetadataOffset: w.m.hard.image.Offset()}
	logreport.SetUnreachedLeaders(&req.UnknownTags, leaders)
	w.ask(req)
}

func TestLeaderIsReplacedOnlyIfNoFollowerReachesIt(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2, 3)
		w.cannotReach(2, 1)
		w.wantLeader(1, "while one follower still fetches")
		w.cannotReach(2)
		w.cannotReach(3, 1)
		w.wantLeader(1, "after the first follower has connected again")
		w.cannotReach(2, 1, 3)
		w.wantLeader(1, "while the followers do not reach each other")
		w.cannotReach(2, 1)
		w.wantLeader(2, "when both followers agree")
		w.cannotReach(2)
		w.cannotReach(1, 2)
		w.cannotReach(3, 2)
		w.wantLeader(2, "while the old leader has not caught up")
	})
}

func TestUnreachedLeaderIsReplacedOnlyByACompleteReplica(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2, 3)
		w.configure("min.insync.replicas", "2")
		w.tellProgress(0, 10, 1)
		w.cannotReach(2, 1)
		w.cannotReach(3, 1)
		if !w.m.hard.image.HasELR() {
			w.wantLeader(1, "without eligible leader replicas")
			return
		}
		w.wantLeader(2, "when both eligible leader replicas agree")
		w.cannotReach(2)
		w.cannotReach(1, 2)
		w.cannotReach(3, 2)
		w.wantLeader(2, "when nobody reaches the new leader either")
	})
}
