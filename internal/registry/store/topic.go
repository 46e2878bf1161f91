package store

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"gregor/internal/coordinator"
	"gregor/internal/metadata"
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

func (s *Store) leadership() Leadership { return s.o.Cluster.Leadership() }

func errOffline(topic string) error {
	return fmt.Errorf("partition %s-0 is offline; start its replicas", topic)
}

func errForeignLeader(l Leadership) error {
	return fmt.Errorf("broker %d leads topic %s, and is Apache Kafka, through which the registry cannot write; "+
		"finish the migration of that broker, or give the topic another leader", l.Leader, l.Topic)
}

// confirmNoTopic verifies that the topic does not exist, with a validate-only CreateTopics request
// to the controller. The local metadata is not enough: it may lag while another broker has already
// created the topic and acknowledged a schema.
func confirmNoTopic(ctx context.Context, controller kmsg.Requestor, topic string) error {
	req := request.NewCreateTopic(NewTopic(topic, 1), controllerTimeout)
	req.ValidateOnly = true
	_, err := request.CreateTopic(ctx, request.WithTimeout(controller, controllerTimeout), req, request.Answer)
	return err
}

func ensureTopic(ctx context.Context, controller kmsg.Requestor, topic kmsg.CreateTopicsRequestTopic) error {
	return request.EnsureTopic(ctx, request.WithTimeout(controller, controllerTimeout), topic, controllerTimeout)
}

// explainCreateDenial replaces an authorization error of CreateTopics with an error that names the
// missing ACL.
func explainCreateDenial(err error, principal string) error {
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return errors.New(principal + " needs the ACL Create on that topic")
	}
	return err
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
	leaders, err := s.o.Cluster.Coordinators(ctx)
	if err != nil || len(leaders) == 0 {
		return nil, err
	}
	leader := leaders[coordinator.PartitionOf(s.o.Group, int32(len(leaders)))]
	if leader == metadata.NoLeader {
		return nil, request.Transient(kerr.CoordinatorNotAvailable)
	}
	resp, err := s.o.Cluster.Broker(leader).DescribeGroups(ctx, &kmsg.DescribeGroupsRequest{Groups: []string{s.o.Group}})
	switch {
	case err != nil:
		return nil, request.Transient(err)
	case len(resp.Groups) != 1:
		return nil, request.Transient(kerr.CoordinatorNotAvailable)
	case resp.Groups[0].ErrorCode == kerr.GroupIDNotFound.Code:
		return nil, nil
	case resp.Groups[0].ErrorCode == kerr.GroupAuthorizationFailed.Code:
		return nil, errors.New(clientsPrincipal + " needs the ACL Describe or Read on that group")
	}
	return resp.Groups[0].Members, request.Answer(resp.Groups[0].ErrorCode, nil)
}
