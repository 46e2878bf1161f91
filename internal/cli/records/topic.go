package records

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"gregor/internal/admin/records/scan"
	"gregor/internal/admin/records/write"
	"gregor/internal/base/words"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// creationTime is how long produce waits for a topic that the brokers may be creating. Their answer
// does not say whether they are.
const creationTime = 5 * time.Second

const clientLimit = "max.request.size of --command-config"

// topicFacts is what produce must know of its topic.
type topicFacts struct {
	name          string
	partitions    int
	maxBatchBytes int
	// maxRecordBytes may be above maxBatchBytes, for records that fit only when compressed.
	maxRecordBytes int
	limitedBy      string // limitedBy names the setting that maxRecordBytes comes from.
	retentionMs    int64  // retentionMs is -1 if old timestamps do no harm, or if that is unknown.
}

func lookUpTopic(ctx context.Context, io tool.IO, kafka *kgo.Client, props map[string]string, name string) (topicFacts, error) {
	topic, err := scan.Open(ctx, scan.Through(kafka), name, scan.Options{})
	if errors.Is(err, scan.ErrNoTopic) {
		topic, err = create(ctx, kafka, name)
		if err == nil {
			fmt.Fprintf(io.Err, "Created topic %s with %s.\n", name, words.Count(topic.Partitions(), "partition"))
		}
	}
	if err != nil {
		return topicFacts{}, err
	}
	facts := topicFacts{name: name, partitions: topic.Partitions(), maxBatchBytes: 1 << 20, limitedBy: clientLimit, retentionMs: -1}
	facts.readSettings(ctx, kafka)
	facts.maxRecordBytes = facts.maxBatchBytes
	if limit, err := strconv.Atoi(strings.TrimSpace(props["max.request.size"])); err == nil {
		facts.maxBatchBytes = min(facts.maxBatchBytes, limit)
		facts.maxRecordBytes = limit
		facts.limitedBy = clientLimit
	}
	return facts, nil
}

// create lets the brokers create a topic, as they would for any producer.
func create(ctx context.Context, kafka *kgo.Client, name string) (topic *scan.Topic, err error) {
	req := request.NewMetadata(name)
	req.AllowAutoTopicCreation = true
	if _, err := req.RequestWith(ctx, kafka); err != nil {
		return nil, err
	}
	err = request.Retry(ctx, creationTime, func() (err error) {
		topic, err = scan.Open(ctx, scan.Through(kafka), name, scan.Options{})
		if errors.Is(err, scan.ErrNoTopic) {
			command := words.Command("gregor", "topics", "--bootstrap-server", "HOST:PORT", "--create", "--topic", name)
			return request.Transient(fmt.Errorf("%w, and the brokers have not created it; create it with %s", err, command))
		}
		return err
	})
	return topic, err
}

// readSettings keeps the defaults if it fails, because a producer may lack DescribeConfigs.
func (t *topicFacts) readSettings(ctx context.Context, kafka *kgo.Client) {
	req := request.NewDescribeConfigs(kmsg.ConfigResourceTypeTopic, []string{t.name})
	configs, _ := request.DescribeConfigs(ctx, kafka, req, request.ErrorOf)
	settings := map[string]string{}
	for _, c := range configs {
		if c.Value != nil {
			settings[c.Name] = *c.Value
		}
	}
	if limit, err := strconv.Atoi(settings["max.message.bytes"]); err == nil {
		t.maxBatchBytes = min(limit, maxLineBytes)
		t.limitedBy = "the topic's max.message.bytes"
	}
	if limit, err := strconv.Atoi(settings["segment.bytes"]); err == nil && limit < t.maxBatchBytes {
		t.maxBatchBytes = limit
		t.limitedBy = "the topic's segment.bytes"
	}
	ms, err := strconv.ParseInt(settings["retention.ms"], 10, 64)
	if err == nil && strings.Contains(settings["cleanup.policy"], "delete") && settings["message.timestamp.type"] != "LogAppendTime" {
		t.retentionMs = ms
	}
}

// checkSize refuses a record that cannot fit, before later lines are read.
func (t *topicFacts) checkSize(r *record.Record) error {
	size := write.DataBytes(r)
	if size > t.maxRecordBytes {
		return fmt.Errorf("the record has %d bytes, but %s allows only %d", size, t.limitedBy, t.maxRecordBytes)
	}
	return nil
}

// advice says what to do about a refusal. It is empty, or begins with a space.
func advice(err error) string {
	switch {
	case errors.Is(err, kerr.MessageTooLarge):
		return " If no record is too large for the topic's max.message.bytes, set " + clientLimit + " to that limit."
	case errors.Is(err, kerr.InvalidTimestamp):
		return " With --ignore timestamp the records get the present time."
	case errors.Is(err, kerr.InvalidRecord):
		return " A compacted topic needs keys (--key-separator), and a topic with schema validation needs a schema (--registry)."
	}
	return ""
}
