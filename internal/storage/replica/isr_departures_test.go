package replica

import (
	"context"
	"strings"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The controller removes a follower from the ISR. Before the leader commits further records, it
// must report its log position in an AlterPartition request and get a response.
//
// A controller of Apache Kafka responds without storing the position. The leader must then
// commit anyway, and repeat the report later in case a newer controller has taken over.
func TestLeaderAsksBeforeItCommitsWithoutAFollower(t *testing.T) {
	for name, records := range map[string]int32{"recorded": 1, "older controller": 0} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 1, 2, 3)
			w.topic("t", 1, 2, 3)
			w.produce(1, "t", AcksLeader, nil, "a", "b")
			w.settle()
			var told []logreport.Progress
			var answer func()
			m := w.brokers[1].manager
			m.o.Alter = func(_ context.Context, req *kmsg.AlterPartitionRequest, done func(*kmsg.AlterPartitionResponse, error)) {
				change := &req.Topics[0].Partitions[0]
				told = append(told, *logreport.ProgressOf(change))
				result := kmsg.AlterPartitionResponseTopicPartition{ISR: []int32{1, 2}, PartitionEpoch: change.PartitionEpoch + records}
				topic := kmsg.AlterPartitionResponseTopic{TopidID: id("t"), Partitions: []kmsg.AlterPartitionResponseTopicPartition{result}}
				answer = func() { done(&kmsg.AlterPartitionResponse{Topics: []kmsg.AlterPartitionResponseTopic{topic}}, nil) }
			}
			w.brokers[3].kill()
			removal := elect("t", metadata.NoLeaderChange, 1, 2)
			removal.Departures = []metadata.Departure{{BrokerID: 3, EndOffset: -1}}
			w.publish(removal, &metadata.BrokerRegistrationChangeRecord{BrokerID: 3, BrokerEpoch: w.brokers[3].epoch, Fenced: 1})
			w.produce(1, "t", AcksLeader, nil, "c")
			w.settle()
			l := w.partition(1, "t").Log()
			want := logreport.Progress{EndOffset: 2, Commits: true}
			if l.HighWatermark() != 2 || len(told) != 1 || told[0] != want {
				t.Fatalf("the high watermark is %d, and the leader has told %+v; want 2 and %+v", l.HighWatermark(), told, want)
			}
			answer()
			if l.HighWatermark() != 3 {
				t.Errorf("the high watermark is %d after the answer, want 3", l.HighWatermark())
			}
			w.clock = w.clock.Add(unrecordedPause)
			m.Tick()
			if repeated := len(told) > 1; repeated != (records == 0) {
				t.Errorf("the leader has told %+v to a controller that wrote %d records", told, records)
			}
		})
	}
}

func TestALeaderBelowTheMinimumCommitsOnlyEarlierRecordsThatAllReplicasHave(t *testing.T) {
	for name, c := range map[string]struct {
		departures []metadata.Departure
		want       int64
	}{
		"no departures":   {want: 2},
		"an earlier end":  {[]metadata.Departure{{BrokerID: 3, EndOffset: 1, LastEpoch: 1}}, 1},
		"another tail":    {[]metadata.Departure{{BrokerID: 3, EndOffset: 2, LeaderEpoch: 1}}, 0},
		"one is behind":   {[]metadata.Departure{{BrokerID: 2, Behind: true}, {BrokerID: 3, EndOffset: 2, LastEpoch: 1}}, 2},
		"both are behind": {[]metadata.Departure{{BrokerID: 2, Behind: true, EndOffset: 1, LastEpoch: 1}, {BrokerID: 3, Behind: true}}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 1, 2, 3)
			w.topic("t", 1, 2, 3)
			w.brokers[1].manager.o.Alter = nil // nobody joins the ISR
			w.publish(setting("t", "min.insync.replicas", "2"), elect("t", 1, 1))
			w.produce(1, "t", AcksLeader, nil, "a", "b")
			w.settle()
			wantCommitted := func(want int64, when string) {
				t.Helper()
				if got := w.partition(1, "t").Log().HighWatermark(); got != want {
					t.Errorf("the high watermark is %d %s, want %d", got, when, want)
				}
			}
			wantCommitted(0, "in the epoch of the records")
			disk := w.brokers[3].fs
			disk.SetLimit(disk.Used())
			w.produce(1, "t", AcksLeader, nil, strings.Repeat("c", 10_000))
			election := elect("t", 1, 1)
			election.Departures = c.departures
			w.publish(election)
			w.fetch(2, 1)
			w.fetch(2, 1)
			wantCommitted(0, "before all followers have fetched")
			w.fetch(3, 1)
			wantCommitted(c.want, "with a full follower")
		})
	}
}
