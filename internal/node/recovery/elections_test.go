package recovery

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/log"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fakeCluster has one leaderless partition, orders-0, with replicas on brokers 1, 2 and 3. A broker
// counts as running if it has an entry in the logs field.
type fakeCluster struct {
	logs      map[int32]kmsg.ListOffsetsResponseTopicPartition
	isSilent  bool
	election  int16
	elections int
}

func (c *fakeCluster) ask(_ context.Context, addr string, req kmsg.Request) (kmsg.Response, error) {
	switch req := req.(type) {
	case *kmsg.MetadataRequest:
		resp := &kmsg.MetadataResponse{
			Topics: []kmsg.MetadataResponseTopic{{Topic: new("orders"), Partitions: []kmsg.MetadataResponseTopicPartition{
				{Partition: 0, Leader: -1, Replicas: []int32{1, 2, 3}}, {Partition: 1, Leader: 1, Replicas: []int32{1}},
			}}},
		}
		for id := range c.logs {
			resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: id, Host: "broker", Port: id})
		}
		return resp, nil
	case *kmsg.ListOffsetsRequest:
		if c.isSilent {
			return nil, errors.New("timed out")
		}
		own := c.logs[int32(addr[len(addr)-1]-'0')]
		if req.Topics[0].Partitions[0].Timestamp == request.LatestTiered {
			own.ErrorCode = kerr.NotLeaderForPartition.Code // the topic has no tiered storage
		}
		return &kmsg.ListOffsetsResponse{
			Topics: []kmsg.ListOffsetsResponseTopic{{Topic: "orders", Partitions: []kmsg.ListOffsetsResponseTopicPartition{own}}},
		}, nil
	case *kmsg.DescribeClusterRequest:
		return req.ResponseKind(), nil
	}
	c.elections++
	return &kmsg.ElectLeadersResponse{
		Topics: []kmsg.ElectLeadersResponseTopic{
			{Topic: "orders", Partitions: []kmsg.ElectLeadersResponseTopicPartition{{ErrorCode: c.election}}},
		},
	}, nil
}

func TestThePlanOfAnElectionNamesTheLeaderAndTheLoss(t *testing.T) {
	type logs = map[int32]kmsg.ListOffsetsResponseTopicPartition
	lost, unreadable, old := kerr.LogDirNotFound.Code, kerr.KafkaStorageError.Code, kerr.NotLeaderForPartition.Code
	var committedBelow8 kmsg.Tags
	committedBelow8.Set(log.CleanSinceTag, []byte{0, 0, 0, 5})
	committedBelow8.Set(log.HighWatermarkTag, []byte{7: 8})
	for _, c := range []struct {
		logs logs
		want []string
	}{
		{logs{1: {Offset: 90, LeaderEpoch: 1}, 2: {Offset: 40, LeaderEpoch: 2}},
			[]string{"Let broker 2 lead", "from offset 40 on, if there were any on broker 3"}},
		{logs{1: {Offset: 11, LeaderEpoch: 5, UnknownTags: committedBelow8}},
			[]string{"a later leader had at the offsets 8 to 10", "from offset 11 on"}},
		{logs{1: {Offset: 11, LeaderEpoch: 4, UnknownTags: committedBelow8}},
			[]string{"after the last one of broker 1, even below offset 11", "8 to 10"}},
		{logs{1: {ErrorCode: lost}, 2: {Offset: 40}, 3: {ErrorCode: unreadable}}, []string{"Let broker 2 lead", "on brokers 1, 3"}},
		{logs{1: {LeaderEpoch: -1}, 2: {ErrorCode: old}}, []string{"Let broker 2 lead", "is not known"}},
		{logs{1: {ErrorCode: lost}, 2: {LeaderEpoch: -1}}, []string{"broker 2 lead orders-0 with its empty log", "ALL RECORDS"}},
		{logs{2: {ErrorCode: lost}}, []string{"broker 1 is down", "Give orders-0 up", "ALL RECORDS"}},
		{logs{1: {ErrorCode: unreadable}}, []string{"No replica can lead", "none of these partitions"}},
	} {
		cluster := &fakeCluster{logs: c.logs}
		p, err := PrepareElections(t.Context(), ElectionOptions{Bootstrap: []string{"any"}, Ask: cluster.ask})
		expectText(t, fmt.Sprint(textOf(p), err), c.want...)
		if cluster.elections > 0 {
			t.Errorf("the plan has elected a leader")
		}
	}
}

func TestElectionsThatCannotBeDoneAreErrors(t *testing.T) {
	cluster := &fakeCluster{
		logs: map[int32]kmsg.ListOffsetsResponseTopicPartition{1: {Offset: 5}}, election: kerr.ClusterAuthorizationFailed.Code,
	}
	prepare := func(topic string, partition *int32) (*Plan, error) {
		return PrepareElections(t.Context(), ElectionOptions{
			Bootstrap: []string{"any"}, Ask: cluster.ask, Topic: topic, Partition: partition,
		})
	}
	_, err := prepare("typo", nil)
	expectText(t, fmt.Sprint(err), "there is no topic typo")
	_, err = prepare("orders", new(int32(7)))
	expectText(t, fmt.Sprint(err), "there is no partition orders-7")
	if _, err = prepare("orders", new(int32(1))); !errors.Is(err, ErrNotNeeded) {
		t.Errorf("got %v for a partition with a leader, want %v", err, ErrNotNeeded)
	}
	p, err := prepare("orders", nil)
	kit.Must(t, err)
	var said strings.Builder
	err = p.Execute(t.Context(), &said)
	expectText(t, fmt.Sprint(said.String(), err), "orders-0 was not elected: CLUSTER_AUTHORIZATION_FAILED",
		"no leader was elected for 1 partition")
	cluster.isSilent = true
	_, err = prepare("", nil)
	expectText(t, fmt.Sprint(err), "broker 1 counts as running")
}

func TestALeaderWithLessThanThePlanHasPromisedIsReported(t *testing.T) {
	p := &leaderless{
		TopicPartition: ident.TopicPartition{Topic: "orders"},
		replicas:       []replica{{state: logLost, store: storeCopy{state: storeKnown, end: 90}}},
	}
	for _, c := range []struct {
		answer, want string
		isAsPlanned  bool
	}{
		{`{"compared":true,"end":90}`, "goes on at offset 90", true},
		{`{"compared":true,"end":80}`, "goes on at offset 80", false},
		{`{"compared":false}`, "was NOT compared", false},
	} {
		var answer kmsg.ListOffsetsResponseTopicPartition
		answer.UnknownTags.Set(log.ContinuationTag, []byte(c.answer))
		var said strings.Builder
		if got := reportContinuation(&said, p, answer); got != c.isAsPlanned {
			t.Errorf("%s is as planned: %t, want %t", c.answer, got, c.isAsPlanned)
		}
		expectText(t, said.String(), c.want)
	}
}
