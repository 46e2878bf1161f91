package topics

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (f *options) run(ctx context.Context, io tool.IO) error {
	if err := f.check(); err != nil {
		return err
	}
	if f.deleteConfig.Seen() {
		fmt.Fprintln(io.Err,
			"delete-config option is no longer supported and deprecated since version 4.0. The config will be fully removed in future releases.")
	}
	if f.describe.Seen() && f.ifExists.Seen() && f.topic.Seen() && f.topicID.Seen() {
		fmt.Fprintln(io.Out, "Only topic id will be used when both --topic and --topic-id are specified and topicId is not Uuid.ZERO_UUID")
	}
	ctx, kafka, done, err := f.connection.Dial(ctx, io)
	if err != nil {
		return err
	}
	defer done()
	client := topicsClient{kafka, io}
	switch {
	case f.create.Seen():
		err = f.runCreate(ctx, client)
	case f.alter.Seen():
		err = f.runAlter(ctx, client)
	case f.list.Seen():
		err = f.runList(ctx, client)
	case f.describe.Seen():
		err = f.runDescribe(ctx, client)
	case f.delete.Seen():
		err = f.runDelete(ctx, client)
	}
	return tool.Failure(io, "Error while executing topic command : ", err)
}

// topicsClient is the tool's connection to a cluster.
type topicsClient struct {
	*kgo.Client
	io tool.IO
}

func (f *options) runCreate(ctx context.Context, c topicsClient) error {
	name := f.topic.Value()
	t := request.NewTopic(name, -1, -1, nil)
	var err error
	if t.Configs, err = topicConfigs(f.config.Values()); err != nil {
		return err
	}
	if f.assignment.Value() != "" {
		lists, err := parseAssignment(f.assignment.Value())
		if err != nil {
			return err
		}
		for p, brokers := range lists {
			t.ReplicaAssignment = append(t.ReplicaAssignment,
				kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(p), Replicas: brokers})
		}
	}
	if strings.ContainsAny(name, "._") {
		fmt.Fprintln(c.io.Out,
			"WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. To avoid issues it is best to use either, but not both.")
	}
	if f.replicationFactor.Seen() {
		if n := f.replicationFactor.Int(); n < 1 || n > math.MaxInt16 {
			//nolint:staticcheck // Kafka's words
			return fmt.Errorf("The replication factor must be between 1 and %d inclusive", math.MaxInt16)
		}
		t.ReplicationFactor = int16(f.replicationFactor.Int())
	}
	if f.partitions.Seen() {
		if f.partitions.Int() < 1 {
			return errors.New("The partitions must be greater than 0") //nolint:staticcheck // Kafka's words
		}
		t.NumPartitions = int32(f.partitions.Int())
	}
	_, err = request.CreateTopic(ctx, c, request.NewCreateTopic(t, tool.RequestTimeoutMs*time.Millisecond), tool.Answer)
	if errors.Is(err, kerr.TopicAlreadyExists) && f.ifNotExists.Seen() {
		return nil
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(c.io.Out, "Created topic %s.\n", name)
	return nil
}

func topicConfigs(words []string) ([]kmsg.CreateTopicsRequestTopicConfig, error) {
	var configs []kmsg.CreateTopicsRequestTopicConfig
	for _, word := range words {
		key, value, ok := strings.Cut(word, "=")
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		if !ok || key == "" || value == "" || strings.Contains(value, "=") {
			//nolint:staticcheck // Kafka's words
			return nil, errors.New(`requirement failed: Invalid topic config: all configs to be added must be in the format "key=val".`)
		}
		i := slices.IndexFunc(configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == key })
		if i < 0 {
			i = len(configs)
			configs = append(configs, kmsg.CreateTopicsRequestTopicConfig{Name: key})
		}
		configs[i].Value = &value
	}
	return configs, nil
}

// parseAssignment reads 1:2,2:3 as one list of brokers for each partition.
func parseAssignment(text string) ([][]int32, error) {
	var lists [][]int32
	for p, part := range strings.Split(text, ",") {
		var brokers, twice []int32
		for _, word := range strings.Split(part, ":") {
			id, err := strconv.ParseInt(strings.TrimSpace(word), 10, 32)
			if err != nil {
				return nil, fmt.Errorf(
					"--replica-assignment: %q is not a broker id; give one list of ids for each partition, for example 1:2,2:3", word)
			}
			if slices.Contains(brokers, int32(id)) {
				twice = append(twice, int32(id))
			}
			brokers = append(brokers, int32(id))
		}
		if twice != nil {
			//nolint:staticcheck // Kafka's words
			return nil, fmt.Errorf("Partition replica lists may not contain duplicate entries: %s", tool.Join(twice, ","))
		}
		if p > 0 && len(brokers) != len(lists[0]) {
			//nolint:staticcheck // Kafka's words
			return nil, fmt.Errorf("Partition %d has different replication factor: [%s]", p, tool.Join(brokers, ", "))
		}
		lists = append(lists, brokers)
	}
	return lists, nil
}

func (f *options) runList(ctx context.Context, c topicsClient) error {
	topics, err := f.matching(ctx, c)
	if err != nil {
		return err
	}
	if f.JSON() {
		type listed struct {
			Topic    string `json:"topic"`
			TopicID  string `json:"topicId"`
			Internal bool   `json:"internal"`
		}
		out := make([]listed, 0, len(topics))
		for _, t := range topics {
			out = append(out, listed{*t.Topic, ident.UUID(t.TopicID).String(), t.IsInternal})
		}
		return tool.PrintJSON(c.io.Out, out)
	}
	names := make([]string, 0, len(topics))
	for _, t := range topics {
		names = append(names, *t.Topic)
	}
	fmt.Fprintln(c.io.Out, strings.Join(names, "\n"))
	return nil
}

// matching returns the topics that --topic and --exclude-internal select, sorted by name.
func (f *options) matching(ctx context.Context, c topicsClient) ([]kmsg.MetadataResponseTopic, error) {
	filter, err := client.NewTopicFilter(".*")
	if f.topic.Seen() {
		filter, err = client.NewTopicFilter(f.topic.Value())
	}
	if err != nil {
		return nil, err
	}
	all, err := client.AllTopics(ctx, c)
	if err != nil {
		return nil, err
	}
	chosen := slices.DeleteFunc(all, func(t kmsg.MetadataResponseTopic) bool {
		return !filter.Match(*t.Topic) || f.excludeInternal.Seen() && (t.IsInternal || ident.IsInternal(*t.Topic))
	})
	return chosen, filter.Err()
}

// mustExist returns Kafka's error if --topic matched no topic, unless --if-exists is set.
func (f *options) mustExist(found int) error {
	if f.topic.Value() != "" && !f.ifExists.Seen() && found == 0 {
		//nolint:staticcheck // Kafka's words
		return fmt.Errorf("Topic '%s' does not exist as expected", f.topic.Value())
	}
	return nil
}

func (f *options) runAlter(ctx context.Context, c topicsClient) error {
	topics, err := f.matching(ctx, c)
	if err != nil {
		return err
	}
	if err := f.mustExist(len(topics)); err != nil || len(topics) == 0 {
		return err
	}
	var lists [][]int32
	if f.assignment.Value() != "" {
		if lists, err = parseAssignment(f.assignment.Value()); err != nil {
			return err
		}
	}
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.TimeoutMillis = tool.RequestTimeoutMs
	for _, t := range topics {
		add := kmsg.NewCreatePartitionsRequestTopic()
		add.Topic, add.Count = *t.Topic, int32(f.partitions.Int())
		for p, brokers := range lists {
			if p >= len(t.Partitions) {
				add.Assignment = append(add.Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: brokers})
			}
		}
		req.Topics = append(req.Topics, add)
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		if err := tool.Answer(t.ErrorCode, t.ErrorMessage); err != nil {
			return err
		}
	}
	return nil
}

func (f *options) runDelete(ctx context.Context, c topicsClient) error {
	topics, err := f.matching(ctx, c)
	if err != nil {
		return err
	}
	if err := f.mustExist(len(topics)); err != nil || len(topics) == 0 {
		return err
	}
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis = tool.RequestTimeoutMs
	for _, t := range topics {
		// Fill both TopicNames and Topics, because the negotiated request version determines which
		// field is sent.
		req.TopicNames = append(req.TopicNames, *t.Topic)
		req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{Topic: t.Topic})
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		if err := tool.Answer(t.ErrorCode, t.ErrorMessage); err != nil {
			return err
		}
	}
	return nil
}
