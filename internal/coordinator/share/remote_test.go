package share

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/coordinator"
	"gregor/internal/coordinator/share/flight"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// stateLog adapts a replica for use as a share coordinator's log. The transaction methods are
// stubs, because a share coordinator never calls them.
type stateLog struct{ replica.CoordinatorLog }

func (stateLog) AppendTransactional(int32, []byte, uint64) (int64, error) {
	return 0, errors.ErrUnsupported
}

func (stateLog) AppendMarker(int32, coordinator.Marker) (int64, error) {
	return 0, errors.ErrUnsupported
}

// coordinateHere makes this broker the share coordinator, backed by a real, empty log.
func (f *fixture) coordinateHere() {
	f.elect(ident.ShareStateTopic, here)
	p := f.replica(ident.TopicIDPartition{TopicID: topicID(ident.ShareStateTopic), Partition: 0})
	_, epoch := p.Leader()
	f.local.Elected(0, epoch, stateLog{p.CoordinatorLog()}, func(int64) {})
	synctest.Wait()
}

func (f *fixture) state(op sharestate.Op, s sharestate.State) sharestate.Result {
	ctx, stop := context.WithTimeout(f.t.Context(), time.Minute)
	defer stop()
	return f.manager.State(ctx, sharestate.Event{Op: op, Key: keyOf(t0), State: s})
}

// The response to a share consumer's acknowledgement must wait until all in-sync replicas of the
// share state topic have the new state. This test uses a real share coordinator.
func TestAcknowledgementWaitsForTheCommit(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.coordinateHere()
		wantEqual(f, "the error of the initialization", f.state(sharestate.Initialize, sharestate.State{}).Err, nil)
		f.produce(t0, 4)
		a := f.join("a")
		a.wantFetch("0-3#1")
		f.setISR(ident.ShareStateTopic, here, elsewhere)
		answer := a.acknowledge(flight.Accept, 0, 2)
		time.Sleep(time.Second)
		answer.wantWaiting("before the commit")
		f.setISR(ident.ShareStateTopic, here)
		f.wantError("the acknowledgement", answer.now("after the commit"), nil)
		wantEqual(f, "the stored state", showState(f.state(sharestate.Summarize, sharestate.State{}).State), "start 3")
	})
}

// A ReadShareGroupState request for several partitions must get a separate result for each.
func TestCoordinateAnswersEachPartition(t *testing.T) {
	withBroker(t, func(f *fixture) {
		req := &kmsg.ReadShareGroupStateRequest{GroupID: group, Topics: []kmsg.ReadShareGroupStateRequestTopic{{
			TopicID: t0.TopicID, Partitions: []kmsg.ReadShareGroupStateRequestTopicPartition{{Partition: 1}, {Partition: 0}},
		}}}
		read := func() []kmsg.ReadShareGroupStateResponseTopicPartition {
			return f.manager.Coordinate(req).(*kmsg.ReadShareGroupStateResponse).Topics[0].Partitions
		}
		wantEqual(f, "the error code of a broker that does not coordinate", read()[0].ErrorCode, kerr.NotCoordinator.Code)
		f.coordinateHere()
		f.state(sharestate.Initialize, sharestate.State{StartOffset: 7})
		got := read()
		wantEqual(f, "the error code of the partition without a state", got[0].ErrorCode, kerr.InvalidRequest.Code)
		wantEqual(f, "the start of the other", got[1].StartOffset, 7)
	})
}

// A request to the share coordinator must be retried after a connection error, and after a timeout.
func TestStateRepeatsLostRequests(t *testing.T) {
	withBroker(t, func(f *fixture) {
		var requests atomic.Int32
		f.send = func(req kmsg.Request) (kmsg.Response, error) {
			switch requests.Add(1) {
			case 1:
				return nil, errors.New("connection refused")
			case 2:
				<-f.t.Context().Done()
			}
			return f.coordinator.answer(req)
		}
		wantEqual(f, "the error", f.state(sharestate.Read, sharestate.State{}).Err, nil)
		wantEqual(f, "the requests", requests.Load(), 3)
	})
}

// A request for share state must fail when its context ends, if __share_group_state has no leader.
// If that topic does not exist, the request must create it.
func TestStateCreatesItsTopicAndEndsWithItsContext(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.electWithISR(ident.ShareStateTopic, metadata.NoLeader, elsewhere)
		wantEqual(f, "the error without a leader", f.state(sharestate.Read, sharestate.State{}).Err, kerr.CoordinatorNotAvailable)
		f.publish(&metadata.RemoveTopicRecord{TopicID: topicID(ident.ShareStateTopic)})
		f.state(sharestate.Read, sharestate.State{})
		wantEqual(f, "whether the state topic exists", f.image.Load().Topic(ident.ShareStateTopic) != nil, true)
	})
}

// If the share coordinator answers UNKNOWN_TOPIC_OR_PARTITION, and this broker does not know the
// partition either, the request must not be retried.
func TestStateOfAnUnknownPartitionIsNotRetried(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.coordinator.refuse(sharestate.Read, kerr.UnknownTopicOrPartition)
		for _, tp := range []ident.TopicIDPartition{
			{TopicID: t0.TopicID, Partition: 2}, {TopicID: t0.TopicID, Partition: -1}, {TopicID: topicID("u"), Partition: 0},
		} {
			answer := start(f, func() *kerr.Error {
				return f.manager.State(f.t.Context(), sharestate.Event{Op: sharestate.Read, Key: keyOf(tp)}).Err
			})
			wantEqual(f, "the error", answer.now("for an unknown partition"), kerr.UnknownTopicOrPartition)
		}
	})
}

// EndOffset must return the leader's high watermark, whether this broker or another one leads.
func TestEndOffsetComesFromTheLeader(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.produce(t0, 3)
		f.setISR("t", here, elsewhere)
		f.produce(t0, 1)
		offset, err := f.manager.EndOffset(f.t.Context(), "t", 0)
		f.wantError("asking this broker", err, nil)
		wantEqual(f, "the offset here", offset, 3)
		_, err = f.manager.EndOffset(f.t.Context(), "u", 0)
		f.wantError("asking for an unknown topic", err, replica.ErrUnknownPartition)

		f.elect("t", elsewhere)
		answer := kmsg.ListOffsetsResponseTopicPartition{Offset: 9}
		f.send = func(req kmsg.Request) (kmsg.Response, error) {
			if asked := req.(*kmsg.ListOffsetsRequest).Topics[0]; asked.Topic != "t" || asked.Partitions[0].Timestamp != request.Latest {
				f.t.Errorf("got a request for %+v, want the latest offset of t", asked)
			}
			return &kmsg.ListOffsetsResponse{
				Topics: []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{answer}}},
			}, nil
		}
		offset, err = f.manager.EndOffset(f.t.Context(), "t", 0)
		f.wantError("asking the other broker", err, nil)
		wantEqual(f, "the offset there", offset, 9)
		answer.Offset = -1
		if offset, err := f.manager.EndOffset(f.t.Context(), "t", 0); err == nil {
			f.t.Errorf("a response without an offset gives offset %d, want an error", offset)
		}
		answer.ErrorCode = kerr.NotLeaderForPartition.Code
		_, err = f.manager.EndOffset(f.t.Context(), "t", 0)
		f.wantError("asking a broker that refuses", err, kerr.NotLeaderForPartition)
	})
}

func TestALocalWriteThatIsNotCommittedTimesOut(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.setISR("t", here, elsewhere)
		builder := record.NewBuilder(record.BuilderOptions{})
		began := time.Now()
		builder.Append(began.UnixMilli(), nil, []byte("letter"))
		err := f.manager.produce(f.t.Context(), f.image.Load().Topic("t"), 0, builder.Build())
		f.wantError("writing while a follower does not fetch", err, kerr.RequestTimedOut)
		wantEqual(f, "the time that the write took", time.Since(began), requestTimeout)
	})
}
