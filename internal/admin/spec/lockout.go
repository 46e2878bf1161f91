package spec

import (
	"fmt"
	"slices"

	"gregor/internal/auth/acl"
	"gregor/internal/base/lists"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// need is a permission without which the command cannot run again.
type need struct {
	resource  kmsg.ACLResourceType
	name      string
	operation kmsg.ACLOperation
}

func needsOf(wanted *Cluster) []need {
	const describe, describeConfigs = kmsg.ACLOperationDescribe, kmsg.ACLOperationDescribeConfigs
	var needs []need
	for _, op := range []kmsg.ACLOperation{kmsg.ACLOperationAlter, describe, describeConfigs} {
		needs = append(needs, need{kmsg.ACLResourceTypeCluster, acl.ClusterName, op})
	}
	if wanted.Topics != nil {
		needs = append(needs, need{kmsg.ACLResourceTypeTopic, "*", describe})
	}
	for _, t := range wanted.Topics {
		needs = append(needs, need{kmsg.ACLResourceTypeTopic, t.Name, describeConfigs})
	}
	for _, g := range wanted.Groups {
		needs = append(needs, need{kmsg.ACLResourceTypeGroup, g.Name, describeConfigs})
	}
	return needs
}

// isMetBy ignores the host, because the command does not know its address as the brokers see it.
func (n need) isMetBy(a ACL) bool {
	implies := false
	switch n.operation {
	case kmsg.ACLOperationDescribe:
		implies = slices.Contains([]string{"READ", "WRITE", "DELETE", "ALTER"}, a.Operation)
	case kmsg.ACLOperationDescribeConfigs:
		implies = a.includes(kmsg.ACLOperationAlterConfigs)
	}
	return !a.denies() && a.Resource == n.resource.String() && a.covers(n.name) && (implies || a.includes(n.operation))
}

// refuseLockout refuses the removals after which the command could not run again. The caller's own
// permissions are kept, so these are permissions of User:*, or of a caller whose name is unknown.
// Keeping them too would leave others with access that the file takes from them.
func (k *keeper) refuseLockout(wanted *Cluster, removals []*Change) {
	removals = lists.Filter(removals, func(c *Change) bool { return c.Part == ACLs })
	staying := slices.Clone(wanted.ACLs)
	for _, c := range removals {
		if c.Kept != "" {
			staying = append(staying, *c.acl)
		}
	}
	for _, principal := range k.possibleCallers() {
		left := lists.Filter(staying, func(a ACL) bool { return a.isFor(principal) })
		lost := lists.Filter(needsOf(wanted), func(n need) bool { return !slices.ContainsFunc(left, n.isMetBy) })
		for _, c := range removals {
			if c.acl.isFor(principal) && slices.ContainsFunc(lost, func(n need) bool { return n.isMetBy(*c.acl) }) {
				c.Refusal = fmt.Sprintf("this command may run as %s, and could then not run again; "+
					"give the command's user this permission in the file, or remove the ACL with gregor acls", quoteIfOdd(principal))
			}
		}
	}
}

// possibleCallers returns the principals whose ACLs the command may rely on. Whoever removes ACLs
// without an ACL for Alter on the cluster is a super user, and needs none.
func (k *keeper) possibleCallers() []string {
	alter := finalAlterACLs(k.has, nil)
	principals := []string{"User:" + k.caller}
	if k.caller == "" {
		principals = nil
		for _, a := range alter {
			principals = append(principals, a.Principal)
		}
	}
	reliesOnACLs := func(principal string) bool {
		return administers(alter, principal) && !slices.Contains(k.superUsers, principal)
	}
	return lists.Filter(lists.Distinct(principals), reliesOnACLs)
}
