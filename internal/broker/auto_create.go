package broker

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/base/logging"
	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/metadata"
	"gregor/internal/metadata/schemausage"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// autoCreate asks the controller to create topics that a client uses but that do not exist.
// Ordinary topics get the broker's defaults, and Kafka's internal topics get their special
// settings. done receives the error code for each topic that could not be created.
func (b *Broker) autoCreate(ctx context.Context, client caller, from Caller, names []string, done func(failed map[string]int16)) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.SetVersion(7)
	req.TimeoutMillis = int32(b.config.Load().Int("request.timeout.ms"))
	failed := map[string]int16{}
	isExpected := expectedFromMirrors(b.image(), names)
	for _, name := range names {
		if metadata.ValidateTopicName(name) != nil {
			failed[name] = kerr.InvalidTopicException.Code
			continue
		}
		// Never auto-create __remote_log_metadata: the defaults would give it too few replicas.
		// Tiered storage creates it with its own settings.
		if name == ident.RemoteLogTopic {
			failed[name] = kerr.UnknownTopicOrPartition.Code
			continue
		}
		if isExpected[name] {
			failed[name] = kerr.UnknownTopicOrPartition.Code
			b.warnNotCreated(name,
				"A mirror expects a topic of this name from its source. Create the topic there, or create it here by hand.")
			continue
		}
		req.Topics = append(req.Topics, b.onDemandTopic(name))
	}
	if len(req.Topics) == 0 {
		done(failed)
		return
	}
	b.createAutomatically(context.WithoutCancel(ctx), client, from, req, func(resp kmsg.Response) {
		for _, t := range resp.(*kmsg.CreateTopicsResponse).Topics {
			switch t.ErrorCode {
			case 0, kerr.TopicAlreadyExists.Code:
				// The topic exists, but this broker's metadata may not show it yet. Until it does,
				// LEADER_NOT_AVAILABLE makes the client retry.
				failed[t.Topic] = kerr.LeaderNotAvailable.Code
			case kerr.RequestTimedOut.Code, kerr.NotController.Code, kerr.ThrottlingQuotaExceeded.Code:
				// temporary errors: make the client retry
				failed[t.Topic] = kerr.LeaderNotAvailable.Code
			case kerr.InvalidReplicationFactor.Code:
				failed[t.Topic] = t.ErrorCode
				b.warnNotCreated(t.Topic, *cmp.Or(t.ErrorMessage, &kerr.InvalidReplicationFactor.Description))
			default:
				failed[t.Topic] = t.ErrorCode
			}
		}
		done(failed)
	})
}

// warnNotCreated logs why a topic is not created, for example because of cordoned log directories.
// The client's response can carry only an error code.
func (b *Broker) warnNotCreated(topic, reason string) {
	if times, ok := b.server.MayLog(logging.Source{}, "automatic topics", reason); ok {
		b.log.Warn("cannot create a topic that a client uses", "topic", topic, "error", reason, "times", times)
	}
}

// onDemandTopic returns the CreateTopics entry for a topic that is created automatically.
func (b *Broker) onDemandTopic(name string) kmsg.CreateTopicsRequestTopic {
	if schemausage.Of(b.image(), name) != nil {
		return b.schemasTopic(name)
	}
	v := b.config.Load()
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic = name
	if internal, ok := v.InternalTopics()[name]; ok {
		t.NumPartitions, t.ReplicationFactor = v.Int32(internal.PartitionsKey), b.coordinatorReplicas(v, internal.ReplicasKey)
		for _, key := range slices.Sorted(maps.Keys(internal.Config)) {
			t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: new(internal.Config[key])})
		}
		return t
	}
	// Use this broker's settings only if they are set explicitly. Otherwise send -1, which selects
	// the controller's defaults.
	t.NumPartitions, t.ReplicationFactor = -1, -1
	if v.Source("num.partitions") != config.SourceDefault {
		t.NumPartitions = v.Int32("num.partitions")
	}
	if v.Source("default.replication.factor") != config.SourceDefault {
		t.ReplicationFactor = int16(v.Int("default.replication.factor"))
	}
	return t
}

// othersStartWithin is how long a broker waits for the brokers that were started with it, before it
// concludes that its cluster is small.
const othersStartWithin = 5 * time.Second

// coordinatorReplicas returns the replication factor for a new topic of a coordinator. It is never
// lowered if a setting asks for replication, and brokers that are down count too.
func (b *Broker) coordinatorReplicas(v *config.Values, key string) int16 {
	asksForReplicas := func(key string) bool { return v.Source(key) != config.SourceDefault && v.Int(key) > 1 }
	keys := []string{key, "default.replication.factor", "min.insync.replicas", "transaction.state.log.min.isr"}
	brokers := len(slices.Collect(b.image().Brokers()))
	mayLower := !b.fitTopicsFrom.IsZero() && time.Now().After(b.fitTopicsFrom) && !slices.ContainsFunc(keys, asksForReplicas)
	if !mayLower || brokers >= v.Int(key) {
		return int16(v.Int(key))
	}
	if _, ok := b.server.MayLog(logging.Source{}, "automatic topics", key); ok {
		b.log.Warn("a topic of the coordinators gets only as many replicas as there are brokers; give it more when you add brokers",
			"setting", key, "replicas", brokers)
	}
	return int16(brokers)
}

// CreateTopic creates a topic that the broker itself needs. It blocks.
func (b *Broker) CreateTopic(ctx context.Context, name string, configs map[string]string) error {
	t := b.onDemandTopic(name)
	for key, value := range configs {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	req := &kmsg.CreateTopicsRequest{
		Version:       7,
		TimeoutMillis: int32(stateTimeout.Milliseconds()),
		Topics:        []kmsg.CreateTopicsRequestTopic{t},
	}
	return b.createTopics(ctx, caller{ClientID: "broker"}, controller.NodeCaller(b.authorizer != nil), req)
}

// createTopics creates the topics of req, waits for the result, and returns the first error. A
// topic that already exists is not an error.
func (b *Broker) createTopics(ctx context.Context, client caller, from Caller, req *kmsg.CreateTopicsRequest) error {
	answered := make(chan kmsg.Response, 1)
	b.createAutomatically(ctx, client, from, req, func(resp kmsg.Response) { answered <- resp })
	select {
	case <-ctx.Done():
		return ctx.Err()
	case resp := <-answered:
		for _, t := range resp.(*kmsg.CreateTopicsResponse).Topics {
			if err := kerr.TypedErrorForCode(t.ErrorCode); err != nil && err != kerr.TopicAlreadyExists {
				return topicNotCreated{topic: t.Topic, reason: *cmp.Or(t.ErrorMessage, &err.Message), code: err}
			}
		}
		return nil
	}
}

// topicNotCreated is the error for a topic that the controller refused to create. It wraps the
// Kafka error, so callers can decide whether to retry.
type topicNotCreated struct {
	topic, reason string
	code          *kerr.Error
}

func (e topicNotCreated) Error() string { return fmt.Sprintf("%s (%s)", e.topic, e.reason) }
func (e topicNotCreated) Unwrap() error { return e.code }
