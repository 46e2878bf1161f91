package records

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"gregor/internal/admin/records/scan"
	"gregor/internal/base/words"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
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
	limitedBy     string // limitedBy names the setting that maxBatchBytes comes from.
	retentionMs   int64  // retentionMs is -1 if old timestamps do no harm, or if that is unknown.
}

func lookUpTopic(ctx context.Context, io tool.IO, d *client.Destination, name string) (topicFacts, error) {
	kafka, closeClient, err := d.Dial(ctx, io)
	if err != nil {
		return topicFacts{}, err
	}
	defer closeClient()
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
	if limit, err := strconv.Atoi(strings.TrimSpace(d.Props["max.request.size"])); err == nil {
		facts.maxBatchBytes = limit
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

// checkSize refuses a record that cannot fit. The client library would refuse it only after it has
// taken later records.
func (t *topicFacts) checkSize(r *kgo.Record) error {
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	if size > t.maxBatchBytes {
		return fmt.Errorf("the record has %d bytes, but %s allows only %d", size, t.limitedBy, t.maxBatchBytes)
	}
	return nil
}

// explain says why the topic has not taken a record, and what to do.
func (t *topicFacts) explain(r *kgo.Record, err error) string {
	text := tool.KafkaMessage(err, nil)
	if denied := scan.Denied(err, "Write", t.name); denied != err {
		return denied.Error()
	}
	switch {
	case errors.Is(err, kerr.MessageTooLarge):
		return fmt.Sprintf("The record has %d bytes, too many for the topic's max.message.bytes or the client's max.request.size.",
			len(r.Key)+len(r.Value))
	case errors.Is(err, kerr.InvalidTimestamp):
		return text + " With --ignore timestamp the records get the present time."
	case errors.Is(err, kerr.InvalidRecord):
		return text + " A compacted topic needs keys (--key-separator), and a topic with schema validation needs a schema (--registry)."
	}
	return text
}
