package request

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// NewTopic returns the entry of a CreateTopics request for one topic. A value of -1 for partitions
// or replicas selects the cluster's default.
func NewTopic(name string, partitions int32, replicas int16, configs map[string]string) kmsg.CreateTopicsRequestTopic {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: replicas}
	for _, key := range slices.Sorted(maps.Keys(configs)) {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: new(configs[key])})
	}
	return topic
}

// NewCreateTopic builds a CreateTopics request for one topic. The controller may take up to
// timeout.
func NewCreateTopic(topic kmsg.CreateTopicsRequestTopic, timeout time.Duration) *kmsg.CreateTopicsRequest {
	// Set the version here. A network connection would negotiate it, but a request that is sent
	// through [Controller] keeps the version that it has.
	req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: int32(timeout.Milliseconds())}
	req.Topics = append(req.Topics, topic)
	return req
}

// CreateTopic sends a request built by [NewCreateTopic], and returns the result for its topic.
func CreateTopic(ctx context.Context, to kmsg.Requestor, req *kmsg.CreateTopicsRequest,
	errorOf ErrorFunc,
) (result kmsg.CreateTopicsResponseTopic, err error) {
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return result, err
	}
	if len(resp.Topics) != 1 {
		return result, ErrIncomplete
	}
	result = resp.Topics[0]
	return result, errorOf(result.ErrorCode, result.ErrorMessage)
}

// EnsureTopic creates a topic unless a topic of that name exists. It does not check the settings of
// an existing topic, and does not wait until the topic is in the metadata of the brokers.
func EnsureTopic(ctx context.Context, to kmsg.Requestor, topic kmsg.CreateTopicsRequestTopic, timeout time.Duration) error {
	_, err := CreateTopic(ctx, to, NewCreateTopic(topic, timeout), Answer)
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return nil
	}
	return err
}
