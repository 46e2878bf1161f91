package store

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/config"
	"gregor/internal/protocol/request"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// foreignCluster answers as Apache Kafka does. One of its three brokers joins each second.
type foreignCluster struct {
	t        *testing.T
	began    time.Time
	replicas int16 // 0 until the topic is created
}

func (f *foreignCluster) answer(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp := req.ResponseKind()
	switch resp := resp.(type) {
	case *kmsg.ApiVersionsResponse:
	case *kmsg.MetadataResponse:
		resp.Brokers = make([]kmsg.MetadataResponseBroker, min(3, 1+time.Since(f.began)/time.Second))
		resp.Topics = []kmsg.MetadataResponseTopic{{Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: 1}}}}
		if f.replicas == 0 {
			resp.Topics[0].ErrorCode = kerr.UnknownTopicOrPartition.Code
		}
	case *kmsg.CreateTopicsResponse:
		topic := req.(*kmsg.CreateTopicsRequest).Topics[0]
		resp.Topics = make([]kmsg.CreateTopicsResponseTopic, 1)
		isUnknown := func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == config.DeletionProtectionKey }
		if slices.ContainsFunc(topic.Configs, isUnknown) {
			resp.Topics[0].ErrorCode = kerr.InvalidConfig.Code
		} else {
			f.replicas = topic.ReplicationFactor
		}
	default:
		f.t.Errorf("the client has sent request %d, which was not offered", req.Key())
	}
	return resp, nil
}

func TestClientWaitsForJoiningBrokersAndDoesNotWriteThroughApacheKafka(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := &foreignCluster{t: t, began: time.Now()}
		broker := request.Func(cluster.answer)
		c := NewClient(ClientOptions{
			Topic: testTopic, ReplicationFactor: 5, Logger: slog.New(slog.DiscardHandler),
			Any: broker, To: func(int32) kmsg.Requestor { return broker },
		})
		kit.Must(t, c.Join(t.Context()))
		if cluster.replicas != 3 {
			t.Errorf("the topic has %d replicas, want 3", cluster.replicas)
		}
		for _, err := range []error{c.CheckTopic(), c.SaveIDs(t.Context(), map[string]int32{"": 1})} {
			if err == nil || !strings.Contains(err.Error(), "is Apache Kafka") {
				t.Errorf("the error is %v, want one that names Apache Kafka", err)
			}
		}
	})
}
