package spec

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/auth/sasl"
	"gregor/internal/base/lists"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	superUsersKey    = "super.users"
	brokersLoginKey  = "sasl.mechanism.inter.broker.protocol"
	schemasTopicKey  = "schema.registry.topic"
	auditTopicKey    = "audit.log.topic"
	allowEveryoneKey = "allow.everyone.if.no.acl.found"
)

// keeper knows what a cluster needs although a description lacks it.
type keeper struct {
	has    *Reading
	caller string
	// superUsers is empty if there are none, and also if the brokers do not name them.
	superUsers []string
	// ownTopics has the topics of the schema registry and of the audit log.
	ownTopics map[string]bool
	// keptInternal has the internal topics that the description lacks.
	keptInternal []string
	mirrored     map[string]bool
	// hasMirror is set if a mirror copies ACLs.
	hasMirror bool
	// needed has the principals that the brokers may log in as: the super users, and those with
	// ClusterAction.
	needed map[string]bool
	// hidesBrokersUser is set if the brokers log in with SCRAM, and do not name their super users.
	hidesBrokersUser bool
	// isBlind is set if the user may not read the brokers' settings and mirrors.
	isBlind bool
	// allowsEveryone is set if a resource without ACLs is open.
	allowsEveryone bool
}

// markKept sets Kept for the removals that must not be made. It fails if the user cannot tell which
// these are. If wanted has users, the reading must have the ACLs.
func (s *session) markKept(ctx context.Context, has *Reading, wanted *Cluster, changes []*Change, caller string) error {
	switch {
	case wanted.Topics != nil && has.HidesTopics():
		return errors.New("cannot prune the topics, because some may be hidden: the user needs Describe on all topics")
	case has.hidesGroups:
		return errors.New("cannot prune the groups, because some may be hidden: the user needs DescribeConfigs on the cluster")
	}
	if i := slices.IndexFunc(has.Missing, func(m Missing) bool { return m.Kind == Denied && m.Part == Groups }); i >= 0 {
		return fmt.Errorf("cannot prune %s: %s", has.Missing[i].What, has.Missing[i].Reason)
	}
	removals := lists.Filter(changes, func(c *Change) bool { return c.Action == Remove })
	if len(removals) == 0 {
		return nil
	}
	k := keeper{has: has, caller: caller, ownTopics: map[string]bool{}, mirrored: map[string]bool{}, needed: map[string]bool{}}
	brokers, err := s.brokerSettings(ctx, has.brokers, superUsersKey, brokersLoginKey, schemasTopicKey, auditTopicKey, allowEveryoneKey)
	if err != nil {
		return err
	}
	k.learnSettings(brokers)
	if !k.isBlind {
		if err := k.learnMirrors(ctx, s); err != nil {
			return err
		}
	}
	k.learnNames(wanted)
	k.mark(removals)
	k.refuseLockout(wanted, removals)
	if k.allowsEveryone {
		warnOfOpenResources(wanted.ACLs, removals)
	}
	return k.checkRemovals(removals)
}

func (k *keeper) learnNames(wanted *Cluster) {
	for _, a := range k.has.ACLs {
		if a.mayBeOfBrokers() {
			k.needed[a.Principal] = true
		}
	}
	isNamed := map[string]bool{}
	for _, t := range wanted.Topics {
		isNamed[t.Name] = true
	}
	for _, t := range k.has.Topics {
		if !isNamed[t.Name] && k.isInternal(t.Name) {
			k.keptInternal = append(k.keptInternal, t.Name)
		}
	}
}

func (a ACL) mayBeOfBrokers() bool {
	return a.isOnCluster() && !a.denies() && a.includes(kmsg.ACLOperationClusterAction)
}

func (k *keeper) isInternal(topic string) bool {
	return strings.HasPrefix(topic, "_") || k.ownTopics[topic]
}

// mark sets Kept. A permission that stays keeps its denials, or pruning would widen it.
func (k *keeper) mark(removals []*Change) {
	var kept []ACL
	for _, c := range removals {
		c.Kept = k.reason(c)
		if c.Part == ACLs && c.Kept != "" {
			kept = append(kept, *c.acl)
		}
	}
	for _, c := range removals {
		if c.Part == ACLs && c.Kept == "" && c.acl.denies() && slices.ContainsFunc(kept, c.acl.limits) {
			c.Kept = "it limits a permission that is kept"
		}
	}
}

// checkRemovals refuses to delete protected topics, and fails for a removal that might have to be
// kept for a reason that the user cannot see.
func (k *keeper) checkRemovals(removals []*Change) error {
	for _, c := range removals {
		switch {
		case c.Kept != "":
		case k.isBlind && (c.Part == Topics || c.Part == ACLs || c.Part == Users):
			return fmt.Errorf("cannot prune %s: the user needs DescribeConfigs on the cluster "+
				"to find out whether the brokers or a mirror need it", c.Place)
		case k.has.hides(c.Place) != "":
			return fmt.Errorf("cannot prune %s: %s", c.Place, k.has.hides(c.Place))
		case c.Part == Topics && c.Key == "" && config.IsProtected(c.topic.Settings):
			c.Refusal = config.ProtectionRefusal(c.Name, "so it cannot be deleted")
		}
	}
	return nil
}

// warnOfOpenResources sets the Warning of the removals that leave resources without any ACL.
func warnOfOpenResources(wanted []ACL, removals []*Change) {
	// Many bindings share a pattern.
	pattern := func(a ACL) ACL { return ACL{Resource: a.Resource, Pattern: a.Pattern, Name: a.Name} }
	staying := map[ACL]bool{}
	for _, a := range wanted {
		staying[pattern(a)] = true
	}
	removals = lists.Filter(removals, func(c *Change) bool { return c.Part == ACLs })
	for _, c := range removals {
		if c.Kept != "" {
			staying[pattern(*c.acl)] = true
		}
	}
	for _, c := range removals {
		isGuarded := staying[pattern(*c.acl)]
		for a := range staying {
			if isGuarded {
				break
			}
			// A literal name does not guard all that a prefix did.
			isGuarded = a.Resource == c.acl.Resource && (a.isWildcard() || a.isPrefixed()) && a.covers(c.acl.Name)
		}
		if !isGuarded {
			c.Warning = "a resource that loses its last ACL is open to everybody, because " + allowEveryoneKey + "=true"
		}
	}
}

func (k *keeper) learnSettings(brokers []layers) {
	k.isBlind = len(brokers) == 0
	k.superUsers = superUsersOf(brokers)
	for _, principal := range k.superUsers {
		k.needed[principal] = true
	}
	for _, b := range brokers {
		k.ownTopics[b.value(schemasTopicKey, nil)] = true
		k.ownTopics[b.value(auditTopicKey, nil)] = true
		k.allowsEveryone = k.allowsEveryone || config.IsTrue(b.value(allowEveryoneKey, nil))
		if b.value(superUsersKey, nil) == "" && sasl.IsScram(strings.TrimSpace(b.value(brokersLoginKey, nil))) {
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
	case c.LiftsProtection():
		return "only " + config.DeletionProtectionKey + ": false lifts a protection"
	case c.Key == "" && k.isInternal(c.Name):
		return "it is an internal topic"
	}
	return ""
}

func (k *keeper) ofACL(a *ACL) string {
	isLiteral := !a.isPrefixed() && !a.isWildcard()
	switch {
	case isLiteral && a.isOnTopic() && k.mirrored[a.Name],
		isLiteral && a.Resource == kmsg.ACLResourceTypeGroup.String() && k.hasMirror:
		return "a mirror may have copied it"
	case a.isOnTopic() && k.isInternal(a.Name) && slices.ContainsFunc(k.keptInternal, a.covers):
		return "it guards an internal topic that the file lacks"
	case a.denies(), a.Operation == "READ", a.Operation == "WRITE": // The command touches no record.
		return ""
	case k.caller != "" && a.Principal == "User:"+k.caller && !slices.Contains(k.superUsers, a.Principal):
		return "this command may need it"
	case a.mayBeOfBrokers():
		return "brokers may need it"
	}
	return ""
}
