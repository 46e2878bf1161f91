package replica

import (
	"context"
	"errors"
	"math"
	"slices"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"

	"github.com/twmb/franz-go/pkg/kerr"
)

// reportInbox is a fake controller. It collects what one broker process reports about the state of
// its logs.
type reportInbox struct {
	answer   logreport.Response
	requests int
	logs     []logreport.Log
	nextID   int64
}

// reportsOf makes a broker start reporting the state of its logs, including those of existing
// partitions. The returned inbox receives the reports in place of the controller.
func (w *world) reportsOf(broker int32) *reportInbox {
	in := &reportInbox{answer: logreport.Response{Tenure: 1}}
	m := w.brokers[broker].manager
	m.o.ReportLogs = func(_ context.Context, req *logreport.Request, done func(*logreport.Response, error)) {
		in.requests++
		if in.answer.ErrorCode == 0 {
			in.logs = append(in.logs, req.Logs...)
			in.nextID = max(in.nextID, req.NextProducerID)
		}
		done(&in.answer, nil)
	}
	m.All(func(p *Partition) { m.noteForReport(p, m.current.Load().Partition(p.topic, p.index)) })
	return in
}

// want checks the reports that have come since the last call.
func (in *reportInbox) want(t *testing.T, want ...logreport.Log) {
	t.Helper()
	if !slices.Equal(in.logs, want) {
		t.Fatalf("reports %+v, want %+v", in.logs, want)
	}
	in.logs = nil
}

// onlyEpochZero returns the leader epoch list of a log whose only epoch, 0, starts at offset 0.
func onlyEpochZero() [logreport.MaxEpochs]logreport.EpochStart {
	epochs := logreport.NoEpochs()
	epochs[0].Epoch = 0
	return epochs
}

// A replica's report to the controller lists the start offsets of its latest leader epochs. Epochs
// without records are left out.
func TestReportHasTheLatestEpochs(t *testing.T) {
	w, _ := threeRecords(t)
	for range 5 {
		w.publish(elect("t", metadata.NoLeader))
		w.publish(elect("t", 1))
		w.settle()
		w.produce(1, "t", AcksLeader, nil, "x")
		w.settle()
	}
	w.publish(elect("t", 2))
	w.settle()
	p := w.partition(2, "t")
	got := p.report(p.Log(), 11).Epochs
	want := [...]logreport.EpochStart{{Epoch: 10, Offset: 7}, {Epoch: 8, Offset: 6}, {Epoch: 6, Offset: 5}, {Epoch: 4, Offset: 4}}
	if got != want {
		t.Errorf("epochs %v, want %v", got, want)
	}
}

// A broker reports the log of a leaderless partition to the controller once. It repeats the report
// after a controller change, and after it registers again. LastEpoch in the report is the epoch of
// the last record, even if a later leader epoch has no records.
func TestReplicaWithoutALeaderIsReported(t *testing.T) {
	w, _ := threeRecords(t)
	in := w.reportsOf(2)
	w.publish(elect("t", 2))
	w.settle()
	if in.requests > 0 {
		t.Fatalf("%d requests while there is a leader", in.requests)
	}
	w.publish(elect("t", metadata.NoLeader))
	w.settle()
	report := logreport.Log{TopicID: id("t"), LeaderEpoch: 2, LastEpoch: 0, HighestEpoch: 1, EndOffset: 3, Epochs: onlyEpochZero()}
	in.want(t, report)

	in.answer.Tenure++
	w.settle()
	in.want(t, report)

	w.brokers[2].manager.o.BrokerEpoch = func() int64 { return 100 }
	in.answer.ErrorCode = kerr.RequestTimedOut.Code
	w.settle()
	in.answer.ErrorCode = 0
	w.settle()
	in.want(t, report)

	w.publish(&metadata.RemoveTopicRecord{TopicID: id("t")})
	before := in.requests
	w.settle()
	if in.requests > before {
		t.Errorf("%d requests after the topic was deleted", in.requests-before)
	}
}

// A starting broker reports the state of its leaderless partitions' logs, and waits until the
// controller has answered. It does not wait if there is nothing to report, or if the controller
// does not support the request.
func TestStartWaitsUntilTheControllerHasTheReports(t *testing.T) {
	for code, want := range map[int16]error{0: nil, kerr.UnsupportedVersion.Code: nil, kerr.StaleBrokerEpoch.Code: kerr.StaleBrokerEpoch} {
		w, _ := threeRecords(t)
		m, in := w.brokers[2].manager, w.reportsOf(2)
		if err := m.AwaitKnown(t.Context(), 0); err != nil || in.requests > 0 {
			t.Fatalf("without anything to report: %v after %d requests", err, in.requests)
		}
		w.publish(elect("t", metadata.NoLeader))
		in.answer.ErrorCode = kerr.RequestTimedOut.Code
		known := m.Known(0)
		w.settle()
		if len(known) > 0 {
			t.Fatal("the wait ended although no controller has answered")
		}
		in.answer.ErrorCode = code
		w.settle()
		if len(known) == 0 {
			t.Fatalf("the wait goes on after error code %d", code)
		}
		if err := <-known; !errors.Is(err, want) {
			t.Errorf("after error code %d: %v, want %v", code, err, want)
		}
	}
}

// A replica's log has a higher leader epoch than the cluster metadata. The broker must report this
// to the controller. The replica neither leads nor follows until the metadata's epoch exceeds the
// log's.
func TestLogAheadOfTheMetadataNeitherLeadsNorFollows(t *testing.T) {
	w, want := threeRecords(t)
	for _, broker := range []int32{1, 2} {
		if err := w.partition(broker, "t").Log().AssignEpoch(9, 3); err != nil {
			t.Fatal(err)
		}
	}
	in := w.reportsOf(1)
	w.publish(elect("t", 1))
	w.settle()
	in.want(t, logreport.Log{TopicID: id("t"), LeaderEpoch: 1, HighestEpoch: 9, EndOffset: 3, Epochs: onlyEpochZero()})
	for _, broker := range []int32{1, 2} {
		if r := w.partition(broker, "t").role.Load(); r.leader != nil || r.follower != nil || r.offline {
			t.Fatalf("broker %d has the role %+v", broker, r)
		}
	}
	w.publish(&metadata.PartitionRecord{
		TopicID: id("t"), Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Leader: 1, LeaderEpoch: 10, PartitionEpoch: 10,
	})
	w.produce(1, "t", AcksAll, nil, "new")
	w.settle()
	w.same("t", append(want, "new@10"), 1, 2)
}

// A broker remembers, or finds in its logs, producer ids that the controller has not allocated. It
// must report them to the controller, unless they are implausibly high.
func TestProducerIDsAreReported(t *testing.T) {
	w, _ := threeRecords(t)
	w.publish(&metadata.ProducerIdsRecord{NextProducerID: 1000})
	m, in := w.brokers[1].manager, w.reportsOf(1)
	for _, c := range []struct{ written, seen, want int64 }{{999, 1000, 0}, {math.MaxInt64, 0, 0}, {1500, 0, 1501}, {1600, 3000, 3000}} {
		b := record.NewBuilder(record.BuilderOptions{Producer: &record.Producer{ID: c.written}})
		b.Append(w.clock.UnixMilli(), nil, nil)
		if _, err := w.partition(1, "t").Append(b.Build(), AcksLeader, NoEpoch, log.Client); err != nil {
			t.Fatal(err)
		}
		if err := m.AwaitKnown(t.Context(), c.seen); err != nil || in.nextID != c.want {
			t.Errorf("%+v: reported %d, error %v", c, in.nextID, err)
		}
	}
}

// A replica that has lost its log gets a new, empty one. The broker reports it as Lost until a
// leader has answered a fetch, even across a restart. It then reports it as Filling until it has
// caught up.
func TestReplacementLogCountsAsLostUntilALeaderAnswers(t *testing.T) {
	w := worldWithDirs(t, 2, 1)
	w.produce(2, "t", AcksLeader, nil, "c")
	w.settle()
	w.partitionMax = 1
	b := w.stop(1)
	b.moveAway("/e")
	wantState := func(want logreport.State) {
		t.Helper()
		in := w.reportsOf(1)
		w.publish(elect("t", metadata.NoLeader))
		w.withoutFetches()
		if len(in.logs) == 0 || in.logs[len(in.logs)-1].State != want {
			t.Fatalf("reports %+v, want state %d", in.logs, want)
		}
	}
	b.start()
	w.withoutFetches()
	w.wantLost(1, false)
	wantState(logreport.Lost)
	if _, err := w.partition(1, "t").LocalEnd(); !errors.Is(err, ErrLogLost) {
		t.Fatalf("the end of the log: %v, want that it is lost", err)
	}
	w.stop(1)
	b.start()
	wantState(logreport.Lost)

	w.publish(elect("t", 2))
	w.fetch(1, 2)
	wantState(logreport.Filling)
	w.publish(elect("t", 2))
	w.settle()
	wantState(logreport.Present)
	if end, err := w.partition(1, "t").LocalEnd(); err != nil || end.Offset != 3 || end.LeaderEpoch != 0 {
		t.Errorf("the log ends at %+v, error %v; want offset 3 in epoch 0", end, err)
	}
}
