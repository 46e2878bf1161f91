package up

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// topicTimeout is how long the creation of one topic may take.
const topicTimeout = 30 * time.Second

// wantedTopic is a value of --topic.
type wantedTopic struct {
	name       string
	partitions int32 // -1 for the cluster's default
}

func parseTopics(values []string) (topics []wantedTopic, err error) {
	for _, value := range values {
		name, count, hasCount := strings.Cut(value, ":")
		if err := metadata.ValidateTopicName(name); err != nil {
			return nil, tool.Usagef("--topic %s: %v", value, err)
		}
		t := wantedTopic{name, -1}
		if hasCount {
			n, err := strconv.ParseInt(count, 10, 32)
			if err != nil || n < 1 {
				return nil, tool.Usagef("--topic %s: must be NAME or NAME:PARTITIONS, with at least 1 partition", value)
			}
			t.partitions = int32(n)
		}
		if slices.ContainsFunc(topics, func(other wantedTopic) bool { return other.name == name && other != t }) {
			return nil, tool.Usagef("--topic %s: the topic is also given with another number of partitions", value)
		}
		topics = append(topics, t)
	}
	return topics, nil
}

// createTopics creates the missing topics of --topic, and waits until each broker knows their
// leaders. An interruption is no error.
func (s *start) createTopics(ctx context.Context, brokers []string, props map[string]string, say func(string)) error {
	if len(s.topics) == 0 {
		return nil
	}
	cl, err := client.New(tool.IO{Err: io.Discard}, strings.Join(brokers, ","), props)
	if err != nil {
		return err
	}
	defer client.Close(cl)
	defer client.EndWith(ctx, cl)()
	// Ask the brokers where they listen. They may advertise an address that only containers reach.
	seeds := cl.SeedBrokers()
	for _, t := range s.topics {
		var partitions int
		err := request.Retry(ctx, topicTimeout, func() error {
			err := request.EnsureTopic(ctx, seeds[0], request.NewTopic(t.name, t.partitions, -1, nil), topicTimeout)
			for i := 0; err == nil && i < len(seeds); i++ {
				partitions, err = countLedPartitions(ctx, seeds[i], t.name)
			}
			return err
		})
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return fmt.Errorf("cannot create the topic %s: %w", t.name, err)
		case t.partitions > 0 && int(t.partitions) != partitions:
			say(fmt.Sprintf("The topic %s exists already, and keeps its %s.", t.name, words.Count(partitions, "partition")))
		default:
			say(fmt.Sprintf("The topic %s has %s.", t.name, words.Count(partitions, "partition")))
		}
	}
	return nil
}

// countLedPartitions returns a transient error until the broker knows a leader of each partition.
func countLedPartitions(ctx context.Context, broker kmsg.Requestor, topic string) (int, error) {
	resp, err := request.Metadata(ctx, broker, topic)
	if err != nil {
		return 0, err
	}
	hasNoLeader := func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader < 0 }
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) == 0 || slices.ContainsFunc(resp.Topics[0].Partitions, hasNoLeader) {
		return 0, request.Transient(errors.New("not all of its partitions have a leader"))
	}
	return len(resp.Topics[0].Partitions), nil
}
