package spec

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/auth/acl"
	"gregor/internal/auth/sasl"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Part is one of the fields of a [Cluster].
type Part string

// These are the parts, with the names that they have in JSON and YAML.
const (
	Settings Part = "settings"
	Topics   Part = "topics"
	Groups   Part = "groups"
	ACLs     Part = "acls"
	Quotas   Part = "quotas"
	Users    Part = "users"
)

// Mechanisms has the SCRAM mechanisms, at the index that is their number in the protocol.
var Mechanisms = []string{1: sasl.ScramSHA256, 2: sasl.ScramSHA512}

// ReadOptions says what [Read] returns.
type ReadOptions struct {
	// Topics selects the topics. nil selects all but those of the brokers themselves.
	Topics func(name string) bool
	// Effective fills [Reading.Inherited].
	Effective bool
}

// Reading is what a cluster has told about itself. Its lists are sorted.
type Reading struct {
	Cluster
	// Inherited has, by topic, the effective values that are not the topic's own. Topics share
	// these maps, so callers must not change them.
	Inherited map[string]map[string]string
	Missing   []Missing
	// Lacks says why the cluster cannot have a part, for example ACLs without an authorizer.
	Lacks map[Part]string

	brokers []int32
	denied  map[Place]string // denied has the reasons for the parts, topics and groups that are missing.
	secrets map[Place]bool
	// hidesGroups is set if the reading has only the groups that were asked for by name.
	hidesGroups bool
}

// Missing is something that the cluster may have, but has not told.
type Missing struct {
	Kind   MissingKind
	Part   Part
	What   string // such as "ACLs", or "the settings of topic x"
	Topic  string // set if it concerns one topic
	Reason string
}

// MissingKind says why something is missing.
type MissingKind int

const (
	// Denied is a part, or the settings of a topic or a group, that the user may not read.
	Denied MissingKind = iota
	// Hidden are the topics that a cluster silently leaves out, because the user may not see them.
	Hidden
	// Secret are settings whose values nobody can read: secrets, and those that a broker does not
	// know.
	Secret
)

// HidesTopics reports whether the cluster may have topics that the reading lacks.
func (r *Reading) HidesTopics() bool {
	return !r.Has(Topics) || slices.ContainsFunc(r.Missing, func(m Missing) bool { return m.Kind == Hidden })
}

// Has reports whether the reading tells about a part, although single entries may be missing.
func (r *Reading) Has(part Part) bool {
	return r.Lacks[part] == "" && r.denied[Place{Part: part}] == ""
}

// hides returns why the reading does not tell about a place, or "".
func (r *Reading) hides(at Place) string {
	return cmp.Or(r.denied[Place{Part: at.Part}], r.denied[Place{Part: at.Part, Name: at.Name}])
}

// Read returns the description of a cluster. What the user may not see is listed in
// [Reading.Missing], and is no error.
func Read(ctx context.Context, client Client, o ReadOptions) (*Reading, error) {
	s, err := connect(ctx, client)
	if err != nil {
		return nil, err
	}
	return s.read(ctx, o, nil)
}

// reader fills a Reading.
type reader struct {
	*session
	*Reading
	options ReadOptions
	// groups are described even if the cluster does not list them.
	groups []Group
}

// read reads the parts that are needed for a comparison with wanted, or all if it is nil.
func (s *session) read(ctx context.Context, o ReadOptions, wanted *Cluster) (*Reading, error) {
	r := reader{session: s, options: o}
	r.Reading = &Reading{Lacks: map[Part]string{}, denied: map[Place]string{}, secrets: map[Place]bool{}}
	all := wanted == nil
	if all {
		wanted = &Cluster{}
	}
	r.groups = wanted.Groups
	for _, step := range []struct {
		part        Part
		isWanted    bool
		key         kmsg.Key
		name, needs string
		read        func(context.Context) error
	}{
		{Topics, wanted.Topics != nil, kmsg.Metadata, "topics", "Describe", r.readTopics},
		{Settings, wanted.Settings != nil, kmsg.DescribeConfigs, "the settings of the cluster", "DescribeConfigs", r.readSettings},
		{Groups, wanted.Groups != nil, kmsg.ConsumerGroupDescribe, "the settings of groups", "DescribeConfigs", r.readGroups},
		{ACLs, wanted.ACLs != nil, kmsg.DescribeACLs, "ACLs", "Describe", r.readACLs},
		{Quotas, wanted.Quotas != nil, kmsg.DescribeClientQuotas, "quotas", "DescribeConfigs", r.readQuotas},
		{Users, wanted.Users != nil, kmsg.DescribeUserSCRAMCredentials, "users", "Describe", r.readUsers},
	} {
		if !all && !step.isWanted {
			continue
		}
		var err error = kerr.UnsupportedVersion
		if s.supports(step.key, 0) {
			err = step.read(ctx)
		}
		switch {
		case request.IsDenial(err):
			r.deny(Place{Part: step.part}, step.name, step.needs+" on the cluster")
		case errors.Is(err, kerr.SecurityDisabled):
			r.Lacks[step.part] = "the cluster has no authorizer; set authorizer.class.name"
		case errors.Is(err, kerr.UnsupportedVersion):
			r.Lacks[step.part] = "the brokers are too old for " + step.name
		case err != nil:
			return nil, fmt.Errorf("cannot read %s: %w", step.name, err)
		}
	}
	return r.Reading, nil
}

func (r *reader) deny(at Place, name, permission string) {
	missing := Missing{Kind: Denied, Part: at.Part, What: name, Reason: "the user needs " + permission}
	if at.Part == Topics {
		missing.Topic = at.Name
	}
	r.Missing = append(r.Missing, missing)
	r.denied[at] = missing.Reason
}

func (r *reader) readACLs(ctx context.Context) error {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := ask(ctx, r.to(anyBroker), req, func(a *kmsg.DescribeACLsResponse) error {
		return request.Answer(a.ErrorCode, a.ErrorMessage)
	})
	if err != nil {
		return err
	}
	for _, resource := range resp.Resources {
		for _, a := range resource.ACLs {
			r.ACLs = append(r.ACLs, ACL{
				Principal: a.Principal, Host: a.Host, Operation: acl.OperationName(a.Operation), Permission: a.PermissionType.String(),
				Resource: resource.ResourceType.String(), Pattern: resource.ResourcePatternType.String(), Name: resource.ResourceName,
			})
		}
	}
	slices.SortFunc(r.ACLs, ACL.compare)
	r.ACLs = slices.Compact(r.ACLs)
	return nil
}

func (r *reader) readQuotas(ctx context.Context) error {
	resp, err := ask(ctx, r.to(anyBroker), kmsg.NewPtrDescribeClientQuotasRequest(), func(a *kmsg.DescribeClientQuotasResponse) error {
		return request.Answer(a.ErrorCode, a.ErrorMessage)
	})
	if err != nil {
		return err
	}
	for _, entry := range resp.Entries {
		q := Quota{Entity: map[string]*string{}, Limits: map[string]float64{}}
		for _, part := range entry.Entity {
			q.Entity[part.Type] = part.Name
		}
		for _, limit := range entry.Values {
			q.Limits[limit.Key] = limit.Value
		}
		if len(q.Limits) > 0 {
			r.Quotas = append(r.Quotas, q)
		}
	}
	slices.SortFunc(r.Quotas, func(a, b Quota) int { return cmp.Compare(a.String(), b.String()) })
	return nil
}

func (r *reader) readUsers(ctx context.Context) error {
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	resp, err := ask(ctx, r.to(anyBroker), req, func(a *kmsg.DescribeUserSCRAMCredentialsResponse) error {
		return request.Answer(a.ErrorCode, a.ErrorMessage)
	})
	if err != nil {
		return err
	}
	for _, result := range resp.Results {
		u := User{Name: result.User, Iterations: map[string]int32{}}
		for _, c := range result.CredentialInfos {
			if c.Mechanism > 0 && int(c.Mechanism) < len(Mechanisms) {
				u.Iterations[Mechanisms[c.Mechanism]] = c.Iterations
			}
		}
		if len(u.Iterations) > 0 {
			r.Users = append(r.Users, u)
		}
	}
	slices.SortFunc(r.Users, func(a, b User) int { return cmp.Compare(a.Name, b.Name) })
	return nil
}
