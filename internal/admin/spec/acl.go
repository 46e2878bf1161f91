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
	if a.Pattern == kmsg.ACLResourcePatternTypePrefixed.String() {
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
