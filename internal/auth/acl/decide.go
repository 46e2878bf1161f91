package acl

import (
	"net/netip"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Client is the principal and address of a request's sender.
type Client struct {
	Principal string // "User:alice"
	Addr      netip.Addr
}

// anyPrincipal is the wildcard principal, which matches all clients.
const anyPrincipal = "User:*"

// anyName is the wildcard name. As a literal pattern it matches every resource of its type.
const anyName = "*"

// Decision is the result of an ACL lookup.
type Decision struct {
	// ACL is the entry that allows or denies the operation, or nil if no entry matches.
	ACL *metadata.AccessControlEntryRecord
	// Guarded is set if any ACL matches the resource, regardless of principal and operation.
	Guarded bool
}

// Allows reports whether an ACL allows the operation.
func (d Decision) Allows() bool {
	return d.ACL != nil && kmsg.ACLPermissionType(d.ACL.PermissionType) == kmsg.ACLPermissionTypeAllow
}

// Denies reports whether an ACL denies the operation.
func (d Decision) Denies() bool { return d.ACL != nil && !d.Allows() }

// Decide finds the ACL that allows or denies op on a resource. A DENY overrides every ALLOW.
func (x *Index) Decide(c Client, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) Decision {
	name = ident.Text(name) // ACLs have the text of an id, and requests have its bytes.
	var d Decision
	all := &x.byType[kind]
	// Stop early only at a DENY. After an ALLOW, the wildcard and all prefixes must still be
	// searched, because any of them may deny the operation.
	if same, ok := all.literal.Root().Get([]byte(name)); ok && d.addPattern(same, c, op) {
		return d
	}
	if any, ok := all.literal.Root().Get([]byte(anyName)); ok && name != anyName && d.addPattern(any, c, op) {
		return d
	}
	all.eachPrefix(name, func(r rules) bool { return d.addPattern(r, c, op) })
	return d
}

// addPattern updates d with the rules of one resource pattern, and reports whether a rule denies
// the operation.
func (d *Decision) addPattern(all rules, c Client, op kmsg.ACLOperation) (denied bool) {
	d.Guarded = d.Guarded || len(all) > 0
	return d.addRules(all.of(c.Principal), c.Addr, op) || c.Principal != anyPrincipal && d.addRules(all.of(anyPrincipal), c.Addr, op)
}

func (d *Decision) addRules(own rules, from netip.Addr, op kmsg.ACLOperation) (denied bool) {
	for i := range own {
		r := &own[i]
		if !r.hosts.has(from) {
			continue
		}
		has := kmsg.ACLOperation(r.acl.Operation)
		if kmsg.ACLPermissionType(r.acl.PermissionType) != kmsg.ACLPermissionTypeAllow {
			if has == op || has == kmsg.ACLOperationAll {
				d.ACL = r.acl
				return true
			}
		} else if d.ACL == nil && implies(has, op) {
			d.ACL = r.acl
		}
	}
	return false
}

// implies reports whether permission for the first operation includes the second, as Read includes
// Describe. This holds only for ALLOW ACLs: denying Read does not deny Describe.
func implies(has, op kmsg.ACLOperation) bool {
	if has == op || has == kmsg.ACLOperationAll {
		return true
	}
	switch op {
	case kmsg.ACLOperationDescribe:
		return has == kmsg.ACLOperationRead || has == kmsg.ACLOperationWrite ||
			has == kmsg.ACLOperationDelete || has == kmsg.ACLOperationAlter
	case kmsg.ACLOperationDescribeConfigs:
		return has == kmsg.ACLOperationAlterConfigs
	}
	return false
}
