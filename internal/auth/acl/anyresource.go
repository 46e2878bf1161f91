package acl

import (
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// AllowsAny reports whether the ACLs allow op on at least one resource of the given type, whether
// or not that resource exists (KIP-679). It looks for an ALLOW that no DENY overrides. As in Kafka,
// one operation does not imply another here: an ACL for Read does not grant Describe.
func (x *Index) AllowsAny(c Client, op kmsg.ACLOperation, kind kmsg.ACLResourceType) bool {
	all := &x.byType[kind]
	if r, ok := all.literal.Get([]byte(anyName)); ok {
		if allowed, denied := r.matchExactly(c, op); denied || allowed {
			return !denied
		}
	}
	for _, principal := range [...]string{c.Principal, anyPrincipal} {
		for _, allowed := range [...]kmsg.ACLOperation{op, kmsg.ACLOperationAll} {
			for acl := range x.byPrincipal.allowing(principal, allowed, kind) {
				if x.isEffective(acl, c, op) {
					return true
				}
			}
		}
	}
	return false
}

// isEffective reports whether an ALLOW ACL matches the client's address, and no DENY covers its
// whole resource pattern.
func (x *Index) isEffective(acl *metadata.AccessControlEntryRecord, c Client, op kmsg.ACLOperation) bool {
	tree := x.tree(acl.ResourceType, acl.PatternType)
	if from := hostsOf(acl.Host); tree == &x.unknown || !from.has(c.Addr) {
		return false
	}
	denies := func(r rules) bool {
		_, denied := r.matchExactly(c, op)
		return denied
	}
	same, _ := (*tree).Get([]byte(acl.ResourceName))
	return !denies(same) && !x.byType[acl.ResourceType].eachPrefix(acl.ResourceName, denies)
}

// matchExactly reports whether the rules contain an ALLOW or a DENY of op for the client. It
// ignores implied operations.
func (r rules) matchExactly(c Client, op kmsg.ACLOperation) (allowed, denied bool) {
	principals := [...]string{c.Principal, anyPrincipal}
	for _, principal := range principals {
		for _, one := range r.of(principal) {
			if has := kmsg.ACLOperation(one.acl.Operation); has != op && has != kmsg.ACLOperationAll || !one.hosts.has(c.Addr) {
				continue
			}
			if kmsg.ACLPermissionType(one.acl.PermissionType) == kmsg.ACLPermissionTypeAllow {
				allowed = true
			} else {
				denied = true
			}
		}
	}
	return allowed, denied
}
