package spec

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"

	"gregor/internal/auth/sasl"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Any of these requests may be repeated after its answer was lost. So an error that says that its
// work is done already counts as success.

func unless(done *kerr.Error, code int16) int16 {
	if code == done.Code {
		return 0
	}
	return code
}

func byName(units []unit) map[string]unit {
	named := map[string]unit{}
	for _, u := range units {
		named[u[0].Name] = u
	}
	return named
}

func (s *session) alterSettings(ctx context.Context, units []unit, validateOnly bool) error {
	edits := request.ConfigEdits{}
	for _, c := range slices.Concat(units...) {
		edit := request.SetConfig(c.Key, c.To)
		if c.Action == Remove {
			edit = request.DeleteConfig(c.Key)
		}
		edits[c.Name] = append(edits[c.Name], edit)
	}
	kind, _ := units[0][0].Part.resourceType()
	req := request.NewAlterConfigs(kind, edits)
	req.ValidateOnly = validateOnly
	resp, err := req.RequestWith(ctx, s.to(anyBroker))
	if err != nil {
		return err
	}
	named := byName(units)
	for _, result := range resp.Resources {
		named[result.ResourceName].answer(result.ErrorCode, result.ErrorMessage)
	}
	return nil
}

func (s *session) createTopics(ctx context.Context, units []unit, validateOnly bool) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.ValidateOnly, req.TimeoutMillis = validateOnly, timeoutMs
	for _, u := range units {
		t := u[0].topic
		req.Topics = append(req.Topics, request.NewTopic(t.Name, cmp.Or(t.Partitions, -1), cmp.Or(t.Replicas, -1), t.Settings))
	}
	resp, err := req.RequestWith(ctx, s.to(anyBroker))
	if err != nil {
		return err
	}
	named := byName(units)
	for _, result := range resp.Topics {
		for _, c := range named[result.Topic] {
			c.hasExisted = result.ErrorCode == kerr.TopicAlreadyExists.Code
		}
		named[result.Topic].answer(unless(kerr.TopicAlreadyExists, result.ErrorCode), result.ErrorMessage)
	}
	return nil
}

func (s *session) createPartitions(ctx context.Context, units []unit, validateOnly bool) error {
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.ValidateOnly, req.TimeoutMillis = validateOnly, timeoutMs
	for _, u := range units {
		req.Topics = append(req.Topics, kmsg.CreatePartitionsRequestTopic{Topic: u[0].Name, Count: u[0].topic.Partitions})
	}
	resp, err := req.RequestWith(ctx, s.to(anyBroker))
	if err != nil {
		return err
	}
	named := byName(units)
	for _, result := range resp.Topics {
		if !validateOnly {
			result.ErrorCode = unless(kerr.InvalidPartitions, result.ErrorCode)
		}
		named[result.Topic].answer(result.ErrorCode, result.ErrorMessage)
	}
	return nil
}

// deleteTopics names the topics by id where the cluster has ids, so that it cannot hit a topic that
// somebody has created since the comparison.
func (s *session) deleteTopics(ctx context.Context, units []unit, _ bool) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis = timeoutMs
	named, byID := byName(units), map[[16]byte]unit{}
	for _, u := range units {
		t := kmsg.DeleteTopicsRequestTopic{Topic: &u[0].Name}
		if id := s.topicIDs[u[0].Name]; !id.IsZero() {
			t = kmsg.DeleteTopicsRequestTopic{TopicID: id}
			byID[id] = u
		}
		req.Topics, req.TopicNames = append(req.Topics, t), append(req.TopicNames, u[0].Name)
	}
	resp, err := req.RequestWith(ctx, s.to(anyBroker))
	if err != nil {
		return err
	}
	for _, result := range resp.Topics {
		u := byID[result.TopicID]
		if u == nil && result.Topic != nil {
			u = named[*result.Topic]
		}
		u.answer(unless(kerr.UnknownTopicID, unless(kerr.UnknownTopicOrPartition, result.ErrorCode)), result.ErrorMessage)
	}
	return nil
}

func (s *session) alterQuotas(ctx context.Context, units []unit, validateOnly bool) error {
	req := kmsg.NewPtrAlterClientQuotasRequest()
	req.ValidateOnly = validateOnly
	for _, u := range units {
		var entry kmsg.AlterClientQuotasRequestEntry
		for kind, name := range u[0].quota.Entity {
			entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind, Name: name})
		}
		for _, c := range u {
			op := kmsg.AlterClientQuotasRequestEntryOp{Key: c.Key, Value: c.quota.Limits[c.Key], Remove: c.Action == Remove}
			entry.Ops = append(entry.Ops, op)
		}
		req.Entries = append(req.Entries, entry)
	}
	resp, err := req.RequestWith(ctx, s.to(anyBroker))
	if err != nil {
		return err
	}
	named := byName(units)
	for _, result := range resp.Entries {
		q := Quota{Entity: map[string]*string{}}
		for _, part := range result.Entity {
			q.Entity[part.Type] = part.Name
		}
		named[q.String()].answer(result.ErrorCode, result.ErrorMessage)
	}
	return nil
}

func (s *session) alterUsers(ctx context.Context, units []unit, _ bool) error {
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for _, c := range slices.Concat(units...) {
		mechanism := int8(slices.Index(Mechanisms, c.Key))
		if c.Action == Remove {
			req.Deletions = append(req.Deletions, kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: c.Name, Mechanism: mechanism})
			continue
		}
		salt, iterations := []byte(rand.Text()), c.user.Iterations[c.Key]
		salted, err := sasl.SaltPassword(c.Key, c.user.Password, salt, iterations)
		if err != nil {
			return err
		}
		req.Upsertions = append(req.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name: c.Name, Mechanism: mechanism, Iterations: iterations, Salt: salt, SaltedPassword: salted,
		})
	}
	resp, err := req.RequestWith(ctx, s.to(anyBroker))
	if err != nil {
		return err
	}
	named := byName(units)
	for _, result := range resp.Results {
		named[result.User].answer(unless(kerr.ResourceNotFound, result.ErrorCode), result.ErrorMessage)
	}
	return nil
}

func (s *session) createACLs(ctx context.Context, units []unit, _ bool) error {
	req := kmsg.NewPtrCreateACLsRequest()
	for _, u := range units {
		req.Creations = append(req.Creations, u[0].acl.creation())
	}
	resp, err := req.RequestWith(ctx, s.to(anyBroker))
	if err != nil {
		return err
	}
	for i, result := range resp.Results[:min(len(resp.Results), len(units))] {
		units[i].answer(result.ErrorCode, result.ErrorMessage)
	}
	return nil
}

func (s *session) deleteACLs(ctx context.Context, units []unit, _ bool) error {
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, u := range units {
		a := u[0].acl.creation()
		req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: a.ResourceType, ResourceName: &a.ResourceName, ResourcePatternType: a.ResourcePatternType,
			Principal: &a.Principal, Host: &a.Host, Operation: a.Operation, PermissionType: a.PermissionType,
		})
	}
	resp, err := req.RequestWith(ctx, s.to(anyBroker))
	if err != nil {
		return err
	}
	for i, result := range resp.Results[:min(len(resp.Results), len(units))] {
		units[i].answer(result.ErrorCode, result.ErrorMessage)
	}
	return nil
}
