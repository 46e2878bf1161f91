package leave

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/admin/balance/run"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// observedBroker is a fake cluster that reports the state of broker 2. Node 1 is its controller.
type observedBroker struct {
	fencedAt  time.Time
	stoppedAt time.Time
}

func (b observedBroker) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	now := time.Now()
	switch req.(type) {
	case *kmsg.ApiVersionsRequest:
		keys := []kmsg.ApiVersionsResponseApiKey{{ApiKey: int16(kmsg.DescribeQuorum)}, {ApiKey: int16(kmsg.DescribeCluster), MaxVersion: 2}}
		return &kmsg.ApiVersionsResponse{ApiKeys: keys}, nil
	case *kmsg.DescribeClusterRequest:
		return &kmsg.DescribeClusterResponse{
			Brokers: []kmsg.DescribeClusterResponseBroker{{NodeID: 2, IsFenced: !now.Before(b.fencedAt)}},
		}, nil
	}
	type replicas = []kmsg.DescribeQuorumResponseTopicPartitionReplicaState
	quorum := kmsg.DescribeQuorumResponseTopicPartition{
		LeaderID:      1,
		CurrentVoters: replicas{{ReplicaID: 1, LastFetchTimestamp: now.UnixMilli()}},
		Observers:     replicas{{ReplicaID: 2, LastFetchTimestamp: min(now.UnixMilli(), b.stoppedAt.UnixMilli())}},
	}
	return &kmsg.DescribeQuorumResponse{
		Topics: []kmsg.DescribeQuorumResponseTopic{{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{quorum}}},
	}, nil
}

type unreachable struct{}

func (unreachable) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	return nil, errors.New("connection refused")
}

func TestRegistrationAloneDoesNotTellWhetherABrokerRuns(t *testing.T) {
	for name, c := range map[string]struct {
		fenced, stopped time.Duration // when the broker is fenced and when it exits, relative to now
		runs            bool
	}{
		"it is fenced, because it starts":            {-time.Hour, time.Hour, true},
		"it has stopped just now":                    {0, 0, false},
		"it was killed, and its session goes on":     {9 * time.Second, 0, false},
		"it serves, but this client cannot reach it": {time.Hour, time.Hour, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := observedBroker{fencedAt: time.Now().Add(c.fenced), stoppedAt: time.Now().Add(c.stopped)}
				client := func(broker int32) kmsg.Requestor {
					if broker == run.AnyBroker {
						return cluster
					}
					return unreachable{}
				}
				d := &decommission{client: client, task: Task{Nodes: []int32{2}}, timing: timingOf(run.Options{})}
				_, running, err := d.findRunning(t.Context())
				if err != nil || (len(running) == 1) != c.runs {
					t.Errorf("running: %v, %v; want %v", running, err, c.runs)
				}
			})
		})
	}
}
