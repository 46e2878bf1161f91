package spec

import (
	"context"
	"errors"
	"slices"
	"strings"

	"gregor/internal/auth/sasl"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	superUsersKey   = "super.users"
	brokersLoginKey = "sasl.mechanism.inter.broker.protocol"
	schemasTopicKey = "schema.registry.topic"
	auditTopicKey   = "audit.log.topic"
)

// keeper knows what a cluster needs although a description lacks it.
type keeper struct {
	has    *Reading
	caller string
	// ownTopics has the topics of the schema registry and of the audit log.
	ownTopics map[string]bool
	mirrored  map[string]bool
	// hasMirror is set if a mirror copies ACLs.
	hasMirror bool
	// needed has the principals that the brokers may log in as: the super users, and those with
	// ClusterAction.
	needed map[string]bool
	// hidesBrokersUser is set if the brokers log in with SCRAM, and do not name their super users.
	hidesBrokersUser bool
	// isBlind is set if the user may not read the brokers' settings and mirrors.
	isBlind bool
}

// markKept sets Kept for the removals that must not be made.
func (s *session) markKept(ctx context.Context, has *Reading, changes []*Change, caller string) error {
	if !slices.ContainsFunc(changes, func(c *Change) bool { return c.Action == Remove }) {
		return nil
	}
	k := keeper{has: has, caller: caller, ownTopics: map[string]bool{}, mirrored: map[string]bool{}, needed: map[string]bool{}}
	brokers, err := s.brokerSettings(ctx, has.brokers, superUsersKey, brokersLoginKey, schemasTopicKey, auditTopicKey)
	if err != nil {
		return err
	}
	k.learnSettings(brokers)
	if !k.isBlind {
		if err := k.learnMirrors(ctx, s); err != nil {
			return err
		}
	}
	withACLs, err := s.read(ctx, ReadOptions{}, &Cluster{ACLs: []ACL{}})
	if err != nil {
		return err
	}
	for _, a := range withACLs.ACLs {
		if a.isOnCluster() && !a.denies() && a.Operation == kmsg.ACLOperationClusterAction.String() {
			k.needed[a.Principal] = true
		}
	}
	topics := map[string]*Topic{}
	for i, t := range has.Topics {
		topics[t.Name] = &has.Topics[i]
	}
	for _, c := range changes {
		if c.Action == Remove {
			c.Kept = k.reason(c)
		}
		if c.Action == Remove && c.Kept == "" && c.Part == Topics && c.Key == "" && config.IsProtected(topics[c.Name].Settings) {
			c.Refusal = config.ProtectionRefusal(c.Name, "so it cannot be deleted")
		}
	}
	return nil
}

func (k *keeper) learnSettings(brokers []layers) {
	k.isBlind = len(brokers) == 0
	for _, b := range brokers {
		k.ownTopics[b.value(schemasTopicKey, nil)] = true
		k.ownTopics[b.value(auditTopicKey, nil)] = true
		superUsers := b.value(superUsersKey, nil)
		for principal := range strings.SplitSeq(superUsers, ";") {
			k.needed[strings.TrimSpace(principal)] = true
		}
		if superUsers == "" && sasl.IsScram(strings.TrimSpace(b.value(brokersLoginKey, nil))) {
			k.hidesBrokersUser = true
		}
	}
}

func (k *keeper) learnMirrors(ctx context.Context, s *session) error {
	if !s.supports(kmsg.DescribeCluster, 0) {
		return nil
	}
	return request.Retry(ctx, patience, func() error {
		status, err := mirror.Collect(ctx, s.to, mirror.Question{Kind: mirror.AskStatus})
		if errors.Is(err, mirror.ErrUnsupported) {
			return nil
		}
		for _, m := range status.Mirrors {
			k.hasMirror = k.hasMirror || m.State == metadata.MirrorFollowing || m.State == metadata.MirrorPaused
			for _, t := range m.Topics {
				k.mirrored[t.Name] = k.mirrored[t.Name] || t.State != metadata.MirrorOpen
			}
		}
		return err
	})
}

// reason returns why a removal is not made, or "".
func (k *keeper) reason(c *Change) string {
	if k.isBlind && (c.Part == Topics || c.Part == ACLs || c.Part == Users) {
		return "the user needs DescribeConfigs on the cluster to find out whether the brokers or a mirror need it"
	}
	switch c.Part {
	case Settings:
		if c.Key == config.MinISRKey {
			return "a cluster needs this default"
		}
	case Topics:
		return k.ofTopic(c)
	case ACLs:
		return k.ofACL(c.acl)
	case Users:
		switch {
		case c.Name == k.caller:
			return "this command logs in as the user"
		case k.needed["User:"+c.Name]:
			return "it is a super user or has ClusterAction, so brokers may log in as it"
		case k.hidesBrokersUser:
			return "the brokers log in with SCRAM, and do not tell as which user"
		}
	}
	return ""
}

func (k *keeper) ofTopic(c *Change) string {
	switch {
	case k.mirrored[c.Name]:
		return "a mirror copies the topic"
	case c.Key == config.DeletionProtectionKey && config.IsTrue(c.From):
		return "only " + config.DeletionProtectionKey + ": false lifts a protection"
	case c.Key == "" && (strings.HasPrefix(c.Name, "_") || k.ownTopics[c.Name]):
		return "it is an internal topic"
	}
	return k.has.hides(c.Place)
}

func (k *keeper) ofACL(a *ACL) string {
	isLiteral := a.Pattern == kmsg.ACLResourcePatternTypeLiteral.String() && a.Name != "*"
	switch {
	case isLiteral && a.Resource == kmsg.ACLResourceTypeTopic.String() && k.mirrored[a.Name],
		isLiteral && a.Resource == kmsg.ACLResourceTypeGroup.String() && k.hasMirror:
		return "a mirror may have copied it"
	case a.denies() || !a.isOnCluster():
		return ""
	case k.caller != "" && a.Principal == "User:"+k.caller:
		return "this command may need it"
	case a.Operation == kmsg.ACLOperationClusterAction.String() || a.Operation == kmsg.ACLOperationAll.String() && k.hidesBrokersUser:
		return "brokers may need it"
	}
	return ""
}
