package acl

import (
	"bytes"
	"cmp"
	"strings"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Filter selects ACLs for DescribeAcls and DeleteAcls. A nil string or the enum value Any matches
// everything.
type Filter struct {
	ResourceType kmsg.ACLResourceType
	ResourceName *string
	// If PatternType is MATCH, the filter selects all patterns that apply to ResourceName.
	PatternType    kmsg.ACLResourcePatternType
	Principal      *string
	Host           *string
	Operation      kmsg.ACLOperation
	PermissionType kmsg.ACLPermissionType
}

// Matches reports whether the filter selects an ACL.
func (f *Filter) Matches(acl *metadata.AccessControlEntryRecord) bool {
	return (f.ResourceType == kmsg.ACLResourceTypeAny || int8(f.ResourceType) == acl.ResourceType) &&
		f.matchesName(acl) &&
		(f.Principal == nil || *f.Principal == acl.Principal) &&
		(f.Host == nil || *f.Host == acl.Host) &&
		(f.Operation == kmsg.ACLOperationAny || int8(f.Operation) == acl.Operation) &&
		(f.PermissionType == kmsg.ACLPermissionTypeAny || int8(f.PermissionType) == acl.PermissionType)
}

func (f *Filter) matchesName(acl *metadata.AccessControlEntryRecord) bool {
	pattern := kmsg.ACLResourcePatternType(acl.PatternType)
	switch {
	case f.PatternType != kmsg.ACLResourcePatternTypeAny && f.PatternType != kmsg.ACLResourcePatternTypeMatch && f.PatternType != pattern:
		return false
	case f.ResourceName == nil:
		return true
	case f.PatternType != kmsg.ACLResourcePatternTypeMatch:
		return *f.ResourceName == acl.ResourceName
	case pattern == kmsg.ACLResourcePatternTypePrefixed:
		return strings.HasPrefix(*f.ResourceName, acl.ResourceName)
	}
	return *f.ResourceName == acl.ResourceName || acl.ResourceName == anyName
}

// Unknown reports whether the filter contains an enum value that this version does not know. The
// second result is true if the unknown value is the resource type or the pattern type.
func (f *Filter) Unknown() (is, pattern bool) {
	if f.ResourceType.String() == unknown || f.PatternType.String() == unknown {
		return true, true
	}
	return OperationName(f.Operation) == unknown || f.PermissionType.String() == unknown, false
}

// Compare puts ACLs in order, by resource first.
func Compare(a, b *metadata.AccessControlEntryRecord) int {
	return cmp.Or(
		cmp.Compare(a.ResourceType, b.ResourceType), cmp.Compare(a.ResourceName, b.ResourceName), cmp.Compare(a.PatternType, b.PatternType),
		cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Host, b.Host), cmp.Compare(a.Operation, b.Operation),
		cmp.Compare(a.PermissionType, b.PermissionType), bytes.Compare(a.ID[:], b.ID[:]),
	)
}
