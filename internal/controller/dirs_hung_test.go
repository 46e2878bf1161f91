package controller

import (
	"slices"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// diskHangs sends a broker heartbeat that reports a hung disk. It returns whether the controller's
// response acknowledges the report.
func (w *logsWorld) diskHangs(id int32) bool {
	req := &kmsg.BrokerHeartbeatRequest{BrokerID: id, BrokerEpoch: w.epoch(id), CurrentMetadataOffset: w.m.hard.image.Offset()}
	logreport.SetHungDirs(&req.UnknownTags, [][16]byte{dirID(id)})
	return len(logreport.HungDirs(&w.ask(req).(*kmsg.BrokerHeartbeatResponse).UnknownTags)) == 1
}

func TestReplicasOnHungDisksStepBackAndReturn(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2, 3)
		want := func(leader, epoch int32) *metadata.Partition {
			w.t.Helper()
			p := w.m.hard.image.Partition("t", 0)
			if p.Leader != leader || p.LeaderEpoch != epoch || p.RecoveryState != metadata.LeaderRecovered {
				w.t.Fatalf("got %+v, want the cleanly elected leader %d in epoch %d", p, leader, epoch)
			}
			return p
		}
		confirmed := w.diskHangs(3)
		if confirmed != w.m.hard.image.HasDirectories() {
			w.t.Fatalf("confirmed: %v, but only a controller that knows the directories of replicas can act", confirmed)
		}
		if !confirmed {
			return
		}
		p := want(1, 1)
		back := &kmsg.AlterPartitionRequestTopicPartition{LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, NewISR: p.Replicas}
		_, err := w.m.checkISR(&kmsg.AlterPartitionRequest{BrokerID: 1}, p, back)
		if !slices.Equal(p.ISR, []int32{1, 2}) || err.errorCode() != kerr.IneligibleReplica.Code {
			w.t.Errorf("the ISR is %v, and the return of broker 3 gives %v; want it kept out", p.ISR, err)
		}
		w.diskHangs(1)
		want(2, 2)
		w.diskHangs(2)
		w.diskHangs(2)
		want(metadata.NoLeader, 3)
		w.unfence(3) // broker 3 is back, but may lack records
		want(metadata.NoLeader, 3)
		w.unfence(2)
		want(2, 4)
	})
}
