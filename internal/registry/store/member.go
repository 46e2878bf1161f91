package store

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/metadata"
	"gregor/internal/metadata/schemausage"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
)

const brokersPrincipal = "the brokers' principal"

// Member implements [Cluster] with the metadata and the connections of a broker.
type Member struct {
	NodeID            int32
	Topic             string
	ReplicationFactor int16 // used only if the store creates the topic

	Image   func() *metadata.Image
	Brokers func(id int32) Broker
	// Create and Allocate send CreateTopics and AllocateProducerIds requests to the active
	// controller, with the broker's own identity.
	Create, Allocate request.Controller
	// CleanupPolicy returns the effective cleanup.policy of a topic.
	CleanupPolicy func(topic string) ([]string, error)
}

func (m *Member) Leadership() Leadership        { return leadershipOf(m.Image(), m.Image().Topic(m.Topic)) }
func (m *Member) IsServed() bool                { return schemausage.IsServed(m.Image(), m.Topic) }
func (m *Member) SavedIDs() []metadata.SchemaID { return m.Image().SchemaIDs() }
func (m *Member) Broker(id int32) Broker        { return m.Brokers(id) }

// Refresh does nothing, because a broker gets each change of the metadata without asking.
func (*Member) Refresh() {}

func leadershipOf(image *metadata.Image, topic *metadata.Topic) Leadership {
	if topic == nil || len(topic.Partitions) == 0 {
		return Leadership{}
	}
	p := topic.Partitions[0]
	l := Leadership{Topic: topic.Name, TopicID: topic.ID, Leader: p.Leader, Epoch: p.LeaderEpoch, uncleanEpoch: p.UncleanEpoch()}
	// After the failover of a mirror or a restore, clients may use ids whose schemas have never
	// arrived. That is the same loss as after an unclean election.
	if m := image.Mirrored(topic.Name); m != nil && m.Forced {
		l.uncleanEpoch = max(l.uncleanEpoch, m.Open)
		if m.Restore != "" {
			l.restoredEpoch = m.First
		}
	}
	return l
}

// Coordinators implements [Cluster].
func (m *Member) Coordinators(context.Context) ([]int32, error) {
	return coordinatorsIn(m.Image()), nil
}

func coordinatorsIn(image *metadata.Image) (leaders []int32) {
	if offsets := image.Topic(ident.OffsetsTopic); offsets != nil {
		for _, p := range offsets.Partitions {
			leaders = append(leaders, p.Leader)
		}
	}
	return leaders
}

// CheckTopic implements [Cluster].
func (m *Member) CheckTopic() error {
	if err := schemausage.CheckOnlyRegistry(m.Image(), m.Topic); err != nil {
		return err
	}
	return m.checkSettings(m.Image().Topic(m.Topic), "schema.registry.topic")
}

// checkSettings returns an error if a topic was created or altered with unsuitable settings. key is
// the setting that names the topic.
func (m *Member) checkSettings(topic *metadata.Topic, key string) error {
	if topic == nil {
		return nil
	}
	if len(topic.Partitions) > 1 {
		return fmt.Errorf(
			"topic %s has %d partitions, and a registry reads only the first; copy its records into a topic with one partition, "+
				"and name that in %s", topic.Name, len(topic.Partitions), key)
	}
	policy, err := m.CleanupPolicy(topic.Name)
	if err != nil {
		return fmt.Errorf("the settings of topic %s: %w", topic.Name, err)
	}
	if slices.Contains(policy, "delete") {
		return fmt.Errorf(
			"topic %s has cleanup.policy=%s, so retention would delete schemas; set cleanup.policy=compact with kafka-configs",
			topic.Name, strings.Join(policy, ","))
	}
	return nil
}

// SaveIDs implements [Cluster].
func (m *Member) SaveIDs(ctx context.Context, byContext map[string]int32) error {
	req := request.NewAllocateProducerIDs(m.NodeID, -1)
	if self := m.Image().Broker(m.NodeID); self != nil {
		req.BrokerEpoch = self.Epoch
	}
	metadata.AddSchemaIDs(&req.UnknownTags, byContext)
	resp, err := req.RequestWith(ctx, request.WithTimeout(m.Allocate, saveTimeout))
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// ConfirmNoTopic implements [Cluster].
func (m *Member) ConfirmNoTopic(ctx context.Context) error {
	return explainCreateDenial(confirmNoTopic(ctx, m.Create, m.Topic), brokersPrincipal)
}

// CreateTopic implements [Cluster].
func (m *Member) CreateTopic(ctx context.Context) error {
	if err := ensureTopic(ctx, m.Create, NewTopic(m.Topic, m.ReplicationFactor)); err != nil {
		return fmt.Errorf("cannot create topic %s with %d replicas (schema.registry.topic.replication.factor): %w",
			m.Topic, m.ReplicationFactor, explainCreateDenial(err, brokersPrincipal))
	}
	return nil
}
