package acl

import (
	"bytes"
	"cmp"
	"iter"
	"math"

	"gregor/internal/metadata"

	"github.com/google/btree"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// byPrincipal is a B-tree of ACLs, sorted by principal, resource type, operation and permission.
type byPrincipal struct {
	*btree.BTreeG[*metadata.AccessControlEntryRecord]
}

func newByPrincipal() byPrincipal {
	const degree = 16
	return byPrincipal{btree.NewG(degree, func(a, b *metadata.AccessControlEntryRecord) bool {
		return cmp.Or(compareRights(a, b), bytes.Compare(a.ID[:], b.ID[:])) < 0
	})}
}

// compareRights orders ACLs by principal, resource type, operation and permission. It ignores hosts
// and resource patterns.
func compareRights(a, b *metadata.AccessControlEntryRecord) int {
	return cmp.Or(
		cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.ResourceType, b.ResourceType),
		cmp.Compare(a.Operation, b.Operation), cmp.Compare(a.PermissionType, b.PermissionType),
	)
}

// of yields the ACLs of a principal.
func (p byPrincipal) of(principal string) iter.Seq[*metadata.AccessControlEntryRecord] {
	first := &metadata.AccessControlEntryRecord{
		Principal:      principal,
		ResourceType:   math.MinInt8,
		Operation:      math.MinInt8,
		PermissionType: math.MinInt8,
	}
	return func(yield func(*metadata.AccessControlEntryRecord) bool) {
		p.AscendGreaterOrEqual(first, func(acl *metadata.AccessControlEntryRecord) bool {
			return acl.Principal == principal && yield(acl)
		})
	}
}

// allowing yields the ACLs that allow a principal exactly this operation on resources of a type.
func (p byPrincipal) allowing(
	principal string, op kmsg.ACLOperation, kind kmsg.ACLResourceType,
) iter.Seq[*metadata.AccessControlEntryRecord] {
	first := &metadata.AccessControlEntryRecord{
		Principal: principal, ResourceType: int8(kind), Operation: int8(op), PermissionType: int8(kmsg.ACLPermissionTypeAllow),
	}
	return func(yield func(*metadata.AccessControlEntryRecord) bool) {
		p.AscendGreaterOrEqual(first, func(acl *metadata.AccessControlEntryRecord) bool {
			return compareRights(acl, first) == 0 && yield(acl)
		})
	}
}
