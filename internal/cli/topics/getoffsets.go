package topics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/when"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type offsetsFlags struct {
	*tool.Flags
	connection                               *client.Connection
	topicPartitions, topic, partitions, time *tool.Flag
	excludeInternal                          *tool.Flag
}

func GetOffsetsCommand() tool.Command {
	return tool.Command{
		Name:    "get-offsets",
		Script:  "kafka-get-offsets",
		Summary: "Show the offsets of partitions.",
		Build:   buildGetOffsets,
	}
}

func buildGetOffsets(flags *tool.Flags) tool.Action {
	flags.About = "Prints an offset of each partition, as topic:partition:offset. By default that is the end of the partition."
	flags.Examples = []string{
		"kafka-get-offsets.sh --bootstrap-server localhost:9092 --topic orders",
		"kafka-get-offsets.sh --bootstrap-server localhost:9092 --topic-partitions 'orders:0,invoices.*:1-3' --time earliest",
		"kafka-get-offsets.sh --bootstrap-server localhost:9092 --topic orders --time 1893456000000 --output json",
	}
	f := &offsetsFlags{Flags: flags, connection: client.NewConnection(flags)}
	f.Alias(f.connection.Bootstrap, "broker-list")
	f.topicPartitions = f.String("topic-partitions", "patterns",
		"Patterns of topics and partitions, separated by commas: topic, topic:1, topic:0-3 (3 is not included), topic:5-, topic:-3, :0. The topic is a regular expression.")
	f.topic = f.String("topic", "topic", "The topic; a regular expression.")
	f.partitions = f.String("partitions", "ids", "Partition ids, separated by commas.")
	f.time = f.String("time", "time",
		"Which offset: a timestamp in ms, or a time such as 15m or 2030-01-31 (the first record of that time or later), -1 or latest, -2 or earliest, -3 or max-timestamp, -4 or earliest-local, -5 or latest-tiered, -6 or earliest-pending-upload.").
		Default("latest")
	f.excludeInternal = f.Switch("exclude-internal-topics", "Leave internal topics out.")
	f.Output()
	return f.run
}

// partitionRule selects partitions by a topic pattern, and by a list or range of partition numbers.
type partitionRule struct {
	topics *client.TopicFilter
	ids    []int32 // the partitions to match; nil means the range [low, high)
	low    int
	high   int // exclusive upper bound
}

func (r partitionRule) match(topic string, partition int32) bool {
	if !r.topics.Match(topic) {
		return false
	}
	if r.ids != nil {
		return slices.Contains(r.ids, partition)
	}
	return int(partition) >= r.low && int(partition) < r.high
}

var rulePattern = regexp.MustCompile(`^([^:,]*)(?::(?:([0-9]*)|(?:([0-9]*)-([0-9]*))))?$`)

func parsePartitionRule(text string) (partitionRule, error) {
	m := rulePattern.FindStringSubmatch(text)
	if m == nil {
		return partitionRule{}, fmt.Errorf("Invalid rule specification: %s", text) //nolint:staticcheck // Kafka's words
	}
	topics, err := client.NewTopicFilter(cmp.Or(m[1], ".*"))
	if err != nil {
		return partitionRule{}, err
	}
	r := partitionRule{topics: topics, high: math.MaxInt}
	number := func(text string, into *int) {
		n, convErr := strconv.ParseInt(text, 10, 32)
		if text != "" {
			*into, err = int(n), cmp.Or(err, convErr)
		}
	}
	if m[2] != "" {
		number(m[2], &r.low)
		r.high = r.low + 1
	}
	number(m[3], &r.low)
	number(m[4], &r.high)
	return r, err
}

func (f *offsetsFlags) rules() ([]partitionRule, error) {
	if f.topicPartitions.Seen() {
		if f.topic.Seen() || f.partitions.Seen() {
			return nil, errors.New("--topic-partitions cannot be used with --topic or --partitions")
		}
		var rules []partitionRule
		for _, text := range strings.Split(f.topicPartitions.Value(), ",") {
			r, err := parsePartitionRule(text)
			if err != nil {
				return nil, err
			}
			rules = append(rules, r)
		}
		return rules, nil
	}
	topics, err := client.NewTopicFilter(cmp.Or(f.topic.Value(), ".*"))
	if err != nil {
		return nil, err
	}
	r := partitionRule{topics: topics, high: math.MaxInt}
	if list := f.partitions.Value(); list != "" {
		for _, word := range strings.Split(list, ",") {
			id, err := strconv.ParseInt(word, 10, 32)
			if err != nil {
				return nil, fmt.Errorf("--partitions expects a comma separated list of numeric partition ids, but received: %s", list)
			}
			r.ids = append(r.ids, int32(id))
		}
	}
	return []partitionRule{r}, nil
}

func parseOffsetTime(text string) (int64, error) {
	names := map[string]int64{
		"latest":                  -1,
		"earliest":                -2,
		"max-timestamp":           -3,
		"earliest-local":          -4,
		"latest-tiered":           -5,
		"earliest-pending-upload": -6,
	}
	if n, ok := names[text]; ok {
		return n, nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n, nil
	}
	at, err := when.Parse(text, time.Now())
	if err != nil {
		//nolint:staticcheck // Kafka's words
		return 0, fmt.Errorf(
			"Malformed time argument %s. Please use -1 or latest / -2 or earliest / -3 or max-timestamp / -4 or earliest-local / -5 or latest-tiered / -6 or earliest-pending-upload, or a specified long format timestamp",
			text)
	}
	return at.UnixMilli(), nil
}

func (f *offsetsFlags) run(ctx context.Context, io tool.IO) error {
	if err := tool.Require(f.connection.Bootstrap); err != nil {
		return err
	}
	if _, err := client.ParseBootstrap(f.connection.Bootstrap.Value()); err != nil {
		return tool.Usagef("%v", err)
	}
	err := f.list(ctx, io)
	if !tool.NeedsMessage(err) {
		return err
	}
	fmt.Fprintln(io.Err, "Error occurred: "+tool.Explain(err))
	return tool.Exit(1)
}

func (f *offsetsFlags) list(ctx context.Context, io tool.IO) error {
	rules, err := f.rules()
	if err != nil {
		return err
	}
	at, err := parseOffsetTime(f.time.Value())
	if err != nil {
		return err
	}
	ctx, cl, done, err := f.connection.Dial(ctx, io)
	if err != nil {
		return err
	}
	defer done()
	all, err := client.AllTopics(ctx, cl)
	if err != nil {
		return err
	}
	var partitions []ident.TopicPartition
	for _, t := range all {
		if f.excludeInternal.Seen() && (t.IsInternal || ident.IsInternal(*t.Topic)) {
			continue
		}
		for _, p := range t.Partitions {
			if slices.ContainsFunc(rules, func(r partitionRule) bool { return r.match(*t.Topic, p.Partition) }) {
				partitions = append(partitions, ident.TopicPartition{Topic: *t.Topic, Partition: p.Partition})
			}
		}
	}
	for _, r := range rules {
		if err := r.topics.Err(); err != nil {
			return err
		}
	}
	if len(partitions) == 0 {
		//nolint:staticcheck // Kafka's words
		return errors.New("Could not match any topic-partitions with the specified filters")
	}
	return f.print(ctx, cl, request.NewListOffsets(at, partitions...), io)
}

// foundOffset is the offset found for one partition. It is also the format of --output json.
type foundOffset struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	Offset      int64  `json:"offset"`
	Timestamp   int64  `json:"timestamp"`
	LeaderEpoch int32  `json:"leaderEpoch"`
}

func (f *offsetsFlags) print(ctx context.Context, client *kgo.Client, req *kmsg.ListOffsetsRequest, io tool.IO) error {
	found := []foundOffset{}
	hasSkipped := false
	skip := func(topic string, partition int32, err error) {
		fmt.Fprintf(io.Err, "Skip getting offsets for topic-partition %s-%d due to error: %s\n", topic, partition, tool.JavaError(err, nil))
		hasSkipped = true
	}
	for _, shard := range client.RequestSharded(ctx, req) {
		if shard.Err != nil {
			if lost, ok := shard.Req.(*kmsg.ListOffsetsRequest); ok && shard.Meta.NodeID < 0 && tool.IsBrokerAnswer(shard.Err) {
				for _, t := range lost.Topics {
					for _, p := range t.Partitions {
						skip(t.Topic, p.Partition, shard.Err)
					}
				}
				continue
			}
			return shard.Err
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					skip(t.Topic, p.Partition, err)
				} else if p.Offset >= 0 {
					found = append(found, foundOffset{t.Topic, p.Partition, p.Offset, p.Timestamp, p.LeaderEpoch})
				}
			}
		}
	}
	// Like Kafka, sort by the string "topic-partition" rather than by partition number.
	slices.SortFunc(found, func(a, b foundOffset) int {
		return strings.Compare(fmt.Sprintf("%s-%d", a.Topic, a.Partition), fmt.Sprintf("%s-%d", b.Topic, b.Partition))
	})
	if f.JSON() {
		return cmp.Or(tool.PrintJSON(io.Out, found), tool.FailIf(hasSkipped))
	}
	for _, o := range found {
		fmt.Fprintf(io.Out, "%s:%d:%d\n", o.Topic, o.Partition, o.Offset)
	}
	return tool.FailIf(hasSkipped)
}
