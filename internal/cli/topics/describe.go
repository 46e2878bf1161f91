package topics

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/javahash"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// topicDescription is what --describe shows of a topic. It is also the format of --output json.
type topicDescription struct {
	Topic             string                 `json:"topic"`
	TopicID           string                 `json:"topicId"`
	PartitionCount    int                    `json:"partitionCount"`
	ReplicationFactor int                    `json:"replicationFactor"`
	Configs           map[string]string      `json:"configs"`
	Partitions        []partitionDescription `json:"partitions"`

	configOrder []string // the names in Configs as Kafka's tool orders them
	minISR      int
}

type partitionDescription struct {
	Partition    int32   `json:"partition"`
	Leader       *int32  `json:"leader"`
	Replicas     []int32 `json:"replicas"`
	ISR          []int32 `json:"isr"`
	ELR          []int32 `json:"elr"` // null if the broker does not report the ELR
	LastKnownELR []int32 `json:"lastKnownElr"`
	Adding       []int32 `json:"addingReplicas,omitempty"`
	Removing     []int32 `json:"removingReplicas,omitempty"`

	moving bool // a reassignment is under way
}

func (f *options) runDescribe(ctx context.Context, c topicsClient) error {
	names, err := f.describedTopics(ctx, c)
	if err != nil {
		return err
	}
	if len(names) == 0 {
		if f.JSON() {
			return tool.PrintJSON(c.io.Out, []topicDescription{})
		}
		return nil
	}
	topics, err := c.describeTopics(ctx, names, f.size)
	if err != nil {
		return err
	}
	if err := c.addConfigs(ctx, topics); err != nil {
		return err
	}
	if err := c.addReassignments(ctx, topics); err != nil {
		return err
	}
	live := map[int32]bool{}
	if f.unavailable.Seen() {
		if live, err = c.liveBrokers(ctx); err != nil {
			return err
		}
	}
	reports := f.underReplicated.Seen() || f.unavailable.Seen() || f.underMinISR.Seen() || f.atMinISR.Seen()
	var shown []topicDescription
	for _, t := range topics {
		if f.overrides.Seen() && len(t.Configs) == 0 {
			continue
		}
		t.Partitions = slices.DeleteFunc(t.Partitions, func(p partitionDescription) bool {
			return f.overrides.Seen() || reports && !f.reported(t, p, live)
		})
		if reports && len(t.Partitions) == 0 {
			continue
		}
		shown = append(shown, t)
	}
	if f.JSON() {
		return tool.PrintJSON(c.io.Out, append([]topicDescription{}, shown...))
	}
	for _, t := range shown {
		if !reports {
			t.print(c.io.Out)
		}
		for _, p := range t.Partitions {
			p.print(c.io.Out, t.Topic)
		}
	}
	return nil
}

func (f *options) reported(t topicDescription, p partitionDescription, live map[int32]bool) bool {
	return f.underReplicated.Seen() && len(p.ISR) < p.replicationFactor() ||
		f.unavailable.Seen() && (p.Leader == nil || !live[*p.Leader]) ||
		f.underMinISR.Seen() && (p.Leader == nil || len(p.ISR) < t.minISR) ||
		f.atMinISR.Seen() && len(p.ISR) == t.minISR
}

// replicationFactor returns the number of replicas, excluding those that a reassignment is still
// adding.
func (p partitionDescription) replicationFactor() int {
	if p.moving {
		return len(p.Replicas) - len(p.Adding)
	}
	return len(p.Replicas)
}

// describedTopics returns the names of the topics selected by --topic-id or --topic.
func (f *options) describedTopics(ctx context.Context, c topicsClient) ([]string, error) {
	if f.topicID.Seen() {
		id, err := client.ParseTopicID(f.topicID.Value())
		if err != nil {
			return nil, err
		}
		if id != [16]byte{} {
			all, err := client.AllTopics(ctx, c)
			if err != nil {
				return nil, err
			}
			for _, t := range all {
				if t.TopicID == id && !(f.excludeInternal.Seen() && t.IsInternal) {
					return []string{*t.Topic}, nil
				}
			}
			if f.ifExists.Seen() {
				return nil, nil
			}
			//nolint:staticcheck // Kafka's words
			return nil, fmt.Errorf("TopicId '%s' does not exist as expected", f.topicID.Value())
		}
	}
	topics, err := f.matching(ctx, c)
	if err != nil {
		return nil, err
	}
	if err := f.mustExist(len(topics)); err != nil {
		return nil, err
	}
	names := make([]string, 0, len(topics))
	for _, t := range topics {
		names = append(names, *t.Topic)
	}
	return names, nil
}

// describeTopics pages through DescribeTopicPartitions (KIP-966). It falls back to Metadata for
// older brokers.
func (c topicsClient) describeTopics(ctx context.Context, names []string, size *tool.Flag) ([]topicDescription, error) {
	limit := int32(2000)
	if size.Seen() {
		limit = int32(size.Int())
	}
	var topics []topicDescription
	var cursor *kmsg.DescribeTopicPartitionsRequestCursor
	for {
		req := kmsg.NewPtrDescribeTopicPartitionsRequest()
		req.ResponsePartitionLimit, req.Cursor = limit, cursor
		for _, name := range names {
			if cursor == nil || name >= cursor.Topic {
				req.Topics = append(req.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
			}
		}
		resp, err := req.RequestWith(ctx, c)
		if err != nil {
			if tool.TooOld(err) {
				return c.describeByMetadata(ctx, names)
			}
			return nil, err
		}
		for _, t := range resp.Topics {
			if err := tool.Answer(t.ErrorCode, nil); err != nil {
				return nil, err
			}
			// A topic whose partitions did not fit into one page continues on the next page.
			if len(topics) == 0 || topics[len(topics)-1].Topic != *t.Topic {
				topics = append(topics, topicDescription{
					Topic:      *t.Topic,
					TopicID:    ident.UUID(t.TopicID).String(),
					Configs:    map[string]string{},
					Partitions: []partitionDescription{},
				})
			}
			last := &topics[len(topics)-1]
			for _, p := range t.Partitions {
				last.Partitions = append(last.Partitions, partitionDescription{
					Partition: p.Partition, Leader: leaderID(p.LeaderID), Replicas: p.Replicas, ISR: p.ISR,
					ELR: tool.OrEmpty(p.EligibleLeaderReplicas), LastKnownELR: tool.OrEmpty(p.LastKnownELR),
				})
			}
		}
		if resp.NextCursor == nil {
			return finish(topics), nil
		}
		cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: resp.NextCursor.Topic, Partition: resp.NextCursor.Partition}
	}
}

func (c topicsClient) describeByMetadata(ctx context.Context, names []string) ([]topicDescription, error) {
	resp, err := request.Metadata(ctx, c, names...)
	if err != nil {
		return nil, err
	}
	var topics []topicDescription
	for _, t := range resp.Topics {
		if err := tool.Answer(t.ErrorCode, nil); err != nil {
			return nil, err
		}
		d := topicDescription{Topic: *t.Topic, Configs: map[string]string{}, Partitions: []partitionDescription{}}
		if t.TopicID != [16]byte{} {
			d.TopicID = ident.UUID(t.TopicID).String()
		}
		for _, p := range t.Partitions {
			d.Partitions = append(d.Partitions, partitionDescription{
				Partition: p.Partition, Leader: leaderID(p.Leader), Replicas: p.Replicas, ISR: p.ISR,
			})
		}
		topics = append(topics, d)
	}
	return finish(topics), nil
}

// finish sorts the topics and their partitions, and sets each topic's partition count and
// replication factor.
func finish(topics []topicDescription) []topicDescription {
	slices.SortFunc(topics, func(a, b topicDescription) int { return strings.Compare(a.Topic, b.Topic) })
	for i := range topics {
		t := &topics[i]
		slices.SortFunc(t.Partitions, func(a, b partitionDescription) int { return int(a.Partition) - int(b.Partition) })
		t.PartitionCount = len(t.Partitions)
		if len(t.Partitions) > 0 {
			t.ReplicationFactor = t.Partitions[0].replicationFactor()
		}
	}
	return topics
}

func leaderID(id int32) *int32 {
	if id < 0 {
		return nil
	}
	return &id
}

// addConfigs fills in each topic's settings, except for the built-in defaults.
func (c topicsClient) addConfigs(ctx context.Context, topics []topicDescription) error {
	var names []string
	for _, t := range topics {
		names = append(names, t.Topic)
	}
	resp, err := request.NewDescribeConfigs(kmsg.ConfigResourceTypeTopic, names).RequestWith(ctx, c)
	if err != nil {
		return err
	}
	for _, r := range resp.Resources {
		if err := tool.Answer(r.ErrorCode, r.ErrorMessage); err != nil {
			return err
		}
		i := slices.IndexFunc(topics, func(t topicDescription) bool { return t.Topic == r.ResourceName })
		if i < 0 {
			continue
		}
		javahash.Sort(r.Configs, func(c kmsg.DescribeConfigsResponseResourceConfig) string { return c.Name })
		for _, entry := range r.Configs {
			value := "null"
			if entry.Value != nil {
				value = *entry.Value
			}
			if entry.Name == "min.insync.replicas" {
				topics[i].minISR, _ = strconv.Atoi(value)
			}
			if entry.Source != kmsg.ConfigSourceDefaultConfig {
				topics[i].Configs[entry.Name] = value
				topics[i].configOrder = append(topics[i].configOrder, entry.Name)
			}
		}
	}
	return nil
}

// addReassignments fills in the replicas that are being added and removed. It does nothing if the
// broker is too old, or if the user may not list reassignments.
func (c topicsClient) addReassignments(ctx context.Context, topics []topicDescription) error {
	partitions := []ident.TopicPartition{}
	for _, t := range topics {
		for _, p := range t.Partitions {
			partitions = append(partitions, ident.TopicPartition{Topic: t.Topic, Partition: p.Partition})
		}
	}
	running, err := request.ListReassignments(ctx, c, tool.RequestTimeoutMs, tool.Answer, partitions...)
	if err != nil {
		if tool.TooOld(err) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
			return nil
		}
		return err
	}
	for _, t := range topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if move, ok := running[ident.TopicPartition{Topic: t.Topic, Partition: p.Partition}]; ok {
				p.moving, p.Adding, p.Removing = true, move.AddingReplicas, move.RemovingReplicas
			}
		}
	}
	finish(topics)
	return nil
}

func (c topicsClient) liveBrokers(ctx context.Context) (map[int32]bool, error) {
	resp, err := request.Metadata(ctx, c)
	if err != nil {
		return nil, err
	}
	live := map[int32]bool{}
	for _, b := range resp.Brokers {
		live[b.NodeID] = true
	}
	return live, nil
}

func (t topicDescription) print(w io.Writer) {
	var b strings.Builder
	b.WriteString("Topic: " + t.Topic)
	if t.TopicID != "" && t.TopicID != (ident.UUID{}).String() {
		b.WriteString("\tTopicId: " + t.TopicID)
	}
	settings := make([]string, 0, len(t.configOrder))
	for _, name := range t.configOrder {
		settings = append(settings, name+"="+t.Configs[name])
	}
	fmt.Fprintf(&b, "\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s\n",
		t.PartitionCount, t.ReplicationFactor, strings.Join(settings, ","))
	_, _ = io.WriteString(w, b.String())
}

func (p partitionDescription) print(w io.Writer, topic string) {
	var b strings.Builder
	leader := "none"
	if p.Leader != nil {
		leader = strconv.Itoa(int(*p.Leader))
	}
	fmt.Fprintf(&b, "\tTopic: %s\tPartition: %d\tLeader: %s\tReplicas: %s\tIsr: %s",
		topic, p.Partition, leader, tool.Join(p.Replicas, ","), tool.Join(p.ISR, ","))
	if p.moving {
		fmt.Fprintf(&b, "\tAdding Replicas: %s\tRemoving Replicas: %s", tool.Join(p.Adding, ","), tool.Join(p.Removing, ","))
	}
	for _, list := range []struct {
		name string
		ids  []int32
	}{{"Elr", p.ELR}, {"LastKnownElr", p.LastKnownELR}} {
		text := "N/A"
		if list.ids != nil {
			text = tool.Join(list.ids, ",")
		}
		fmt.Fprintf(&b, "\t%s: %s", list.name, text)
	}
	b.WriteByte('\n')
	_, _ = io.WriteString(w, b.String())
}
