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

// errNoQueue means that the group no longer asks for dead letters.
var errNoQueue = errors.New("the group has no dead-letter queue")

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
		return nil, fmt.Errorf("the settings of the topic %s are invalid: %w", name, err)
	}
	if !v.Bool(deadLetterSetting) {
		return nil, fmt.Errorf("set %s=true for the topic %s", deadLetterSetting, name)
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
		return errNoQueue
	case strings.HasPrefix(name, "__"):
		return fmt.Errorf("its name %q must not begin with __", name)
	case !strings.HasPrefix(name, s.DeadLetterPrefix):
		return fmt.Errorf("its name %q must begin with errors.deadletterqueue.topic.name.prefix=%s", name, s.DeadLetterPrefix)
	case name == p.replica.Topic():
		// The dead-letter topic is the topic that the record came from. The group would consume
		// each dead letter, reject it, and so produce another dead letter, without end.
		return fmt.Errorf("the records are in %s already; give the group a dead-letter topic that it does not read", name)
	}
	return nil
}

// createQueue creates the dead-letter topic if the settings allow it. Even on success it returns an
// error, so that the caller retries and finds the topic in the metadata.
func (p *partition) createQueue(s *Settings) error {
	name := s.DeadLetterTopic
	if !s.DeadLetterCreate {
		return fmt.Errorf("create the topic %s with %s=true", name, deadLetterSetting)
	}
	err := p.m.o.Create(p.ctx, name, map[string]string{deadLetterSetting: "true", "message.timestamp.type": "CreateTime"})
	if err != nil {
		return fmt.Errorf("create the topic %s with %s=true, because the broker cannot: %w", name, deadLetterSetting, err)
	}
	return replica.ErrUnknownPartition
}

// timestampAheadMs returns how far in the future to date a record for the dead-letter topic. If the
// topic has a small message.timestamp.before.max.ms, a record with the current time could be too
// old when it arrives.
func timestampAheadMs(v *config.Values) int64 {
	const travelMs = 1000
	missingMs := travelMs - v.Int64("message.timestamp.before.max.ms")
	return max(0, min(missingMs, v.Int64("message.timestamp.after.max.ms")))
}

// isTooLarge reports whether a leader, here or on another broker, has refused a batch for its size.
func isTooLarge(err error) bool {
	return errors.Is(err, log.ErrTooLarge) || errors.Is(err, log.ErrTooLargeForSegment) ||
		errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
}

// tooLarge returns the error for a letter that the queue does not accept even in a batch of its
// own.
func (q *queue) tooLarge(l letter) error {
	advice := "raise max.message.bytes of the topic " + q.topic.Name
	if q.copies {
		advice += ", or set errors.deadletterqueue.copy.record.enable=false for the group"
	}
	return fmt.Errorf("the dead letter for offset %d is too large; %s", l.offset, advice)
}

// withAdvice adds to the error of a write what an operator can do about it.
func (q *queue) withAdvice(err error) error {
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return fmt.Errorf("allow the brokers to write to the topic %s: %w", q.topic.Name, err)
	case errors.Is(err, log.ErrInvalidTimestamp), errors.Is(err, kerr.InvalidTimestamp):
		return fmt.Errorf("set message.timestamp.type=LogAppendTime for the topic %s: %w", q.topic.Name, err)
	}
	return err
}
