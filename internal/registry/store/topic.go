package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/coordinator"
	"gregor/internal/metadata"
	"gregor/internal/metadata/schemausage"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/registry"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const controllerTimeout = 5 * time.Second

// NewTopic returns the CreateTopics entry for the registry's schemas topic.
//
// The topic syncs every write before acknowledging it, regardless of the cluster's defaults.
// Producers use a schema id as soon as they receive it, so the schema must be at least as durable
// as their records.
func NewTopic(name string, replicationFactor int16) kmsg.CreateTopicsRequestTopic {
	minInSync := "1"
	if replicationFactor >= 3 {
		minInSync = "2"
	}
	return request.NewTopic(name, 1, replicationFactor, map[string]string{
		"cleanup.policy":                 "compact",
		"flush.messages":                 "1",
		"max.message.bytes":              "8388608",
		"min.insync.replicas":            minInSync,
		"unclean.leader.election.enable": "false",
	})
}

func (l Leadership) exists() bool { return l != Leadership{} }

func (s *Store) leadership() Leadership {
	topic := s.o.Image().Topic(s.o.Topic)
	if topic == nil || len(topic.Partitions) == 0 {
		return Leadership{}
	}
	p := topic.Partitions[0]
	return Leadership{Topic: topic.Name, TopicID: topic.ID, Leader: p.Leader, Epoch: p.LeaderEpoch, uncleanEpoch: p.UncleanEpoch()}
}

// confirmNoTopic verifies that the topic does not exist, with a validate-only CreateTopics request
// to the controller. The local metadata is not enough: it may lag while another broker has already
// created the topic and acknowledged a schema.
func (s *Store) confirmNoTopic(ctx context.Context) error {
	req := request.NewCreateTopic(NewTopic(s.o.Topic, 1), controllerTimeout)
	req.ValidateOnly = true
	_, err := request.CreateTopic(ctx, request.WithTimeout(s.o.Create, controllerTimeout), req, request.Answer)
	if err != nil {
		return fmt.Errorf("this broker does not know topic %s, and the controller does not confirm that there is none: %w",
			s.o.Topic, explainCreateDenial(err))
	}
	return nil
}

func (s *Store) createTopic(ctx context.Context) error {
	controller := request.WithTimeout(s.o.Create, controllerTimeout)
	err := request.EnsureTopic(ctx, controller, NewTopic(s.o.Topic, s.o.ReplicationFactor), controllerTimeout)
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot create topic %s with %d replicas (schema.registry.topic.replication.factor): %w",
		s.o.Topic, s.o.ReplicationFactor, explainCreateDenial(err))
}

// explainCreateDenial replaces an authorization error of CreateTopics with an error that names the
// missing ACL.
func explainCreateDenial(err error) error {
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return errors.New("the brokers' principal needs the ACL Create on that topic")
	}
	return err
}

// checkTopic returns an error if schemas would not be safe in the topic, which may have been
// created or altered with unsuitable settings.
func (s *Store) checkTopic() error {
	if err := schemausage.CheckOnlyRegistry(s.o.Image(), s.o.Topic); err != nil {
		return err
	}
	topic := s.o.Image().Topic(s.o.Topic)
	if topic == nil {
		return nil
	}
	if len(topic.Partitions) > 1 {
		return fmt.Errorf(
			"topic %s has %d partitions, and a registry reads only the first; copy its records into a topic with one partition, "+
				"and name that in schema.registry.topic", topic.Name, len(topic.Partitions))
	}
	policy, err := s.o.CleanupPolicy()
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

// checkAlone returns an error if another registry, such as Confluent's or Karapace, has members in
// the configured group. A writer must call it between its last read of the schemas topic and its
// append.
//
// Then no id is assigned twice, even if another registry joins just after the check. Such a
// registry joins the group, writes a NOOP record, reads up to that record, and only then assigns
// ids:
//   - If its NOOP lands after our batch, it sees our ids before it assigns any.
//   - If its NOOP lands first, the leader refuses our batch, because the log has grown.
func (s *Store) checkAlone(ctx context.Context) error {
	members, err := s.groupMembers(ctx)
	if err != nil {
		return fmt.Errorf("cannot tell whether another registry is active in group %s: %w", s.o.Group, err)
	}
	if len(members) > 0 {
		return fmt.Errorf("%w: group %s has a member at %s, so this registry only reads. Send changes to the other one, or stop it",
			registry.ErrOtherRegistry, s.o.Group, strings.TrimPrefix(members[0].ClientHost, "/"))
	}
	return nil
}

func (s *Store) groupMembers(ctx context.Context) ([]kmsg.DescribeGroupsResponseGroupMember, error) {
	offsets := s.o.Image().Topic(ident.OffsetsTopic)
	if offsets == nil || len(offsets.Partitions) == 0 {
		return nil, nil
	}
	leader := offsets.Partitions[coordinator.PartitionOf(s.o.Group, int32(len(offsets.Partitions)))].Leader
	if leader == metadata.NoLeader {
		return nil, request.Transient(kerr.CoordinatorNotAvailable)
	}
	resp, err := s.o.Broker(leader).DescribeGroups(ctx, &kmsg.DescribeGroupsRequest{Groups: []string{s.o.Group}})
	switch {
	case err != nil:
		return nil, request.Transient(err)
	case len(resp.Groups) != 1:
		return nil, request.Transient(kerr.CoordinatorNotAvailable)
	case resp.Groups[0].ErrorCode == kerr.GroupIDNotFound.Code:
		return nil, nil
	}
	return resp.Groups[0].Members, request.Answer(resp.Groups[0].ErrorCode, nil)
}
