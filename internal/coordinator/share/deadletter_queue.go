package share

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"
)

// deadLetterSetting is the topic setting that allows share groups to write dead letters to a topic.
// Without this opt-in, anyone who may configure a group could write to any topic.
const deadLetterSetting = "errors.deadletterqueue.group.enable"

// These errors are permanent. All other errors are treated as transient failures of a broker, disk
// or connection.
var (
	// errNoQueue means that the settings do not allow the dead-letter queue.
	errNoQueue = errors.New("the dead-letter queue cannot be used")
	// errRefused means that the controller, or the leader of the dead-letter partition, has
	// returned a non-retriable error.
	errRefused = errors.New("the dead-letter queue is refused")
	// errLetterTooLarge means that a dead letter exceeds the queue's size limit even without the
	// key and value of the original record.
	errLetterTooLarge = errors.New("the dead-letter topic does not accept a record of this size; raise its max.message.bytes")
)

// queue describes the partition of the dead-letter topic to which a share partition writes. It
// includes a snapshot of the settings that apply to these writes.
type queue struct {
	topic     *metadata.Topic
	partition int32
	maxBytes  int // maximum size of a batch
	copies    bool
	compacted bool
	// aheadMs is added to the timestamps of dead letters, so that a small
	// message.timestamp.before.max.ms does not reject them as too old.
	aheadMs int64
}

// queue looks up the dead-letter queue of p. If the topic is missing and the settings allow it,
// queue creates the topic.
func (p *partition) queue() (*queue, error) {
	s := p.settings()
	name := s.DeadLetterTopic
	if err := p.checkQueueName(s); err != nil {
		return nil, err
	}
	topic := p.m.o.Image().Topic(name)
	if topic == nil {
		return nil, p.createQueue(s)
	}
	v, err := p.m.o.TopicConfig(name)
	if err != nil {
		return nil, fmt.Errorf("%w: the settings of the topic %s are invalid: %w", errNoQueue, name, err)
	}
	if !v.Bool(deadLetterSetting) {
		return nil, fmt.Errorf("%w: set %s=true for the topic %s", errNoQueue, deadLetterSetting, name)
	}
	q := &queue{
		topic:     topic,
		partition: p.key.Partition % int32(len(topic.Partitions)),
		maxBytes:  v.Int("max.message.bytes"),
		copies:    s.DeadLetterCopy,
		compacted: slices.Contains(v.List("cleanup.policy"), "compact"),
		aheadMs:   timestampAheadMs(v),
	}
	if s.DeadLetterMaxBytes > 0 {
		q.maxBytes = min(q.maxBytes, s.DeadLetterMaxBytes)
	}
	if topic.Partitions[q.partition].Leader == metadata.NoLeader {
		return nil, kerr.LeaderNotAvailable
	}
	return q, nil
}

func (p *partition) checkQueueName(s *Settings) error {
	name := s.DeadLetterTopic
	switch {
	case name == "":
		return fmt.Errorf("%w: the group no longer has errors.deadletterqueue.topic.name", errNoQueue)
	case strings.HasPrefix(name, "__"):
		return fmt.Errorf("%w: its name %q must not begin with __", errNoQueue, name)
	case !strings.HasPrefix(name, s.DeadLetterPrefix):
		return fmt.Errorf("%w: its name %q must begin with errors.deadletterqueue.topic.name.prefix=%s",
			errNoQueue, name, s.DeadLetterPrefix)
	case name == p.replica.Topic():
		// The dead-letter topic is the topic that the record came from. The group would consume
		// each dead letter, reject it, and so produce another dead letter, without end.
		return fmt.Errorf("%w: the records are in %s already; give the group a dead-letter topic that it does not read", errNoQueue, name)
	}
	return nil
}

// createQueue creates the dead-letter topic if the settings allow it. Even on success it returns a
// transient error, so that the caller retries and finds the topic in the metadata.
func (p *partition) createQueue(s *Settings) error {
	name := s.DeadLetterTopic
	if !s.DeadLetterCreate {
		return fmt.Errorf("%w: create the topic %s with %s=true", errNoQueue, name, deadLetterSetting)
	}
	err := p.m.o.Create(p.ctx, name, map[string]string{deadLetterSetting: "true", "message.timestamp.type": "CreateTime"})
	switch {
	case err == nil:
		return replica.ErrUnknownPartition
	case isNonRetriable(err):
		return fmt.Errorf("%w: create the topic with %s=true, because the broker cannot: %w", errRefused, deadLetterSetting, err)
	}
	return err
}

// timestampAheadMs returns how far in the future to date a record for the dead-letter topic. If the
// topic has a small message.timestamp.before.max.ms, a record with the current time could be too
// old when it arrives.
func timestampAheadMs(v *config.Values) int64 {
	const travelMs = 1000
	missingMs := travelMs - v.Int64("message.timestamp.before.max.ms")
	return max(0, min(missingMs, v.Int64("message.timestamp.after.max.ms")))
}

// isNonRetriable reports whether err is a Kafka error that a retry will not fix. A failed login
// between brokers counts as retriable, like a broken connection, because it does not mean that the
// dead-letter topic is unusable.
func isNonRetriable(err error) bool {
	answer, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return false
	}
	switch answer {
	case kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState, kerr.BrokerNotAvailable:
		return false
	case kerr.CorruptMessage:
		return true
	}
	return !answer.Retriable
}

// lacksACL reports whether the broker may not write to the queue, or may not create it.
func lacksACL(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed)
}

// isTooLarge reports whether a leader, here or on another broker, has refused a batch for its size.
func isTooLarge(err error) bool {
	return errors.Is(err, log.ErrTooLarge) || errors.Is(err, log.ErrTooLargeForSegment) ||
		errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
}

// markRefusal wraps a permanent write error in errRefused, and returns other errors unchanged.
func markRefusal(err error) error {
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return fmt.Errorf("%w: allow the brokers to write to the topic: %w", errRefused, err)
	case errors.Is(err, log.ErrInvalidTimestamp), errors.Is(err, kerr.InvalidTimestamp):
		return fmt.Errorf("%w: set message.timestamp.type=LogAppendTime for the topic: %w", errRefused, err)
	case errors.Is(err, log.ErrInvalidRecord), isNonRetriable(err):
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	return err
}
