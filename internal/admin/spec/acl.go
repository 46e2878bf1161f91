package spec

import (
	"cmp"
	"fmt"
	"strings"

	"gregor/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// String returns the binding in words, as in "allow User:a READ on topic orders".
func (a ACL) String() string {
	text := fmt.Sprintf("%s %s %s on %s", strings.ToLower(a.Permission), quoteIfOdd(a.Principal), a.Operation, strings.ToLower(a.Resource))
	if a.isPrefixed() {
		text += " prefix"
	}
	if !a.isOnCluster() {
		text += " " + quoteIfOdd(a.Name)
	}
	if a.Host != "*" {
		text += " from " + quoteIfOdd(a.Host)
	}
	return text
}

func (a ACL) isOnCluster() bool { return a.Resource == kmsg.ACLResourceTypeCluster.String() }

func (a ACL) denies() bool { return a.Permission == kmsg.ACLPermissionTypeDeny.String() }

func (a ACL) isOnTopic() bool { return a.Resource == kmsg.ACLResourceTypeTopic.String() }

func (a ACL) isPrefixed() bool { return a.Pattern == kmsg.ACLResourcePatternTypePrefixed.String() }

func (a ACL) isWildcard() bool { return a.Name == "*" && !a.isPrefixed() }

// includes reports whether the binding is for an operation, or for all.
func (a ACL) includes(op kmsg.ACLOperation) bool {
	return a.Operation == op.String() || a.Operation == kmsg.ACLOperationAll.String()
}

// isFor reports whether the binding applies to a principal.
func (a ACL) isFor(principal string) bool { return a.Principal == principal || a.Principal == "User:*" }

// covers reports whether the pattern of the binding matches a name.
func (a ACL) covers(name string) bool {
	return a.isWildcard() || a.Name == name || a.isPrefixed() && strings.HasPrefix(name, a.Name)
}

// limits reports whether a is a denial that may take something from the permission b. It ignores
// the hosts, and assumes that any permission implies those to describe.
func (a ACL) limits(b ACL) bool {
	all := kmsg.ACLOperationAll.String()
	sharesOperation := a.Operation == b.Operation || a.Operation == all || b.Operation == all ||
		a.includes(kmsg.ACLOperationDescribe) || a.includes(kmsg.ACLOperationDescribeConfigs)
	return a.denies() && !b.denies() && sharesOperation && a.Resource == b.Resource &&
		(a.covers(b.Name) || b.covers(a.Name)) && (a.isFor(b.Principal) || b.isFor(a.Principal))
}

// compare sorts by principal, and puts bindings next to each other that differ only in the
// operation.
func (a ACL) compare(b ACL) int {
	return cmp.Or(
		cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Resource, b.Resource), cmp.Compare(a.Name, b.Name),
		cmp.Compare(a.Pattern, b.Pattern), cmp.Compare(a.Host, b.Host), cmp.Compare(a.Permission, b.Permission),
		cmp.Compare(a.Operation, b.Operation))
}

// creation returns the binding as the protocol has it. A word that is not Kafka's becomes UNKNOWN,
// which every cluster refuses.
func (a ACL) creation() kmsg.CreateACLsRequestCreation {
	c := kmsg.CreateACLsRequestCreation{ResourceName: a.Name, Principal: a.Principal, Host: a.Host}
	c.ResourceType, _ = kmsg.ParseACLResourceType(a.Resource)
	c.ResourcePatternType, _ = kmsg.ParseACLResourcePatternType(a.Pattern)
	c.PermissionType, _ = kmsg.ParseACLPermissionType(a.Permission)
	c.Operation, _ = kmsg.ParseACLOperation(a.Operation)
	if a.Operation == acl.OperationName(acl.TwoPhaseCommit) {
		c.Operation = acl.TwoPhaseCommit
	}
	return c
}
