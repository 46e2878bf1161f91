package controller

import (
	"strings"

	"gregor/internal/auth/acl"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var errNoAuthorizer = refuse(kerr.SecurityDisabled, "No Authorizer is configured.")

// createACLs handles CreateAcls (KIP-140, KIP-290). An ACL that exists is not written again, unless
// an operator takes over a mirror's copy. It then gets another id, so that the mirror leaves it
// alone.
func (m *machine) createACLs(e env, req *kmsg.CreateACLsRequest) decision {
	if !e.hasAuthorizer {
		return decision{reply: failAll(req, errNoAuthorizer)}
	}
	resp := req.ResponseKind().(*kmsg.CreateACLsResponse)
	var records []metadata.Record
	made := map[metadata.AccessControlEntryRecord]bool{}
	mirror := metadata.MirrorIn(&req.UnknownTags)
	for _, c := range req.Creations {
		result := kmsg.NewCreateACLsResponseResult()
		err := m.checkACL(&c)
		err.put(&result.ErrorCode, &result.ErrorMessage)
		resp.Results = append(resp.Results, result)
		if err != nil {
			continue
		}
		r := metadata.AccessControlEntryRecord{
			ResourceType: int8(c.ResourceType), ResourceName: c.ResourceName,
			PatternType: int8(patternOf(req.Version, c.ResourcePatternType)),
			Principal:   c.Principal, Host: c.Host, Operation: int8(c.Operation), PermissionType: int8(c.PermissionType),
		}
		if mirror != "" && m.isLatePlaceholder(&r) {
			continue
		}
		old := m.sameACL(&r)
		if made[r] || old != nil && (mirror != "" || !m.isMirroredACL(old)) {
			continue
		}
		made[r] = true
		if old != nil {
			records = append(records, &metadata.RemoveAccessControlEntryRecord{ID: old.ID})
		}
		r.ID = e.newUUID()
		if mirror != "" {
			r.ID = metadata.MirroredACLID(mirror, &r)
		}
		records = append(records, &r)
	}
	if len(records) > maxRecordsPerRequest {
		return decision{reply: failAll(req, errTooManyRecords)}
	}
	return decision{records: records, reply: resp}
}

// sameACL returns the ACL that equals r except for its id, or nil. r must be valid.
func (m *machine) sameACL(r *metadata.AccessControlEntryRecord) *metadata.AccessControlEntryRecord {
	same := acl.Filter{
		ResourceType: kmsg.ACLResourceType(r.ResourceType), ResourceName: &r.ResourceName,
		PatternType: kmsg.ACLResourcePatternType(r.PatternType),
		Principal:   &r.Principal, Host: &r.Host, Operation: kmsg.ACLOperation(r.Operation),
		PermissionType: kmsg.ACLPermissionType(r.PermissionType),
	}
	if found := m.hard.acls.Select(&same); len(found) > 0 {
		return found[0]
	}
	return nil
}

// patternOf returns the pattern type of an ACL request. Version 0 of these requests supports only
// literal patterns.
func patternOf(version int16, pattern kmsg.ACLResourcePatternType) kmsg.ACLResourcePatternType {
	if version == 0 {
		return kmsg.ACLResourcePatternTypeLiteral
	}
	return pattern
}

func (m *machine) checkACL(c *kmsg.CreateACLsRequestCreation) *apiError {
	switch {
	case c.ResourceType == kmsg.ACLResourceTypeCluster && c.ResourceName != acl.ClusterName:
		return refuse(kerr.InvalidRequest, "The only valid name for the CLUSTER resource is %s", acl.ClusterName)
	case c.ResourceName == "":
		return refuse(kerr.InvalidRequest, "Invalid empty resource name")
	case !isSpecific(c.ResourceType.String()):
		return refuse(kerr.InvalidRequest, "Invalid resourceType %s", c.ResourceType.String())
	case c.ResourcePatternType != kmsg.ACLResourcePatternTypeLiteral && c.ResourcePatternType != kmsg.ACLResourcePatternTypePrefixed:
		return refuse(kerr.InvalidRequest, "Invalid patternType %s", c.ResourcePatternType)
	case !isSpecific(acl.OperationName(c.Operation)):
		return refuse(kerr.InvalidRequest, "Invalid operation %s", acl.OperationName(c.Operation))
	case !isSpecific(c.PermissionType.String()):
		return refuse(kerr.InvalidRequest, "Invalid permissionType %s", c.PermissionType.String())
	case !strings.Contains(c.Principal, ":"):
		return refuse(kerr.InvalidRequest,
			"Could not parse principal from `%s` (no colon is present separating the principal type from the principal name)", c.Principal)
	case c.Host == "":
		return refuse(kerr.InvalidRequest, "Host pattern cannot be null or empty")
	case !strings.Contains(c.Host, "/"):
		return nil
	case !m.hard.image.HasAddressRanges():
		return refuse(kerr.UnsupportedVersion, "CIDR-based ACL host patterns require metadata version 4.4-IV1 or higher.")
	}
	if _, err := acl.ParseRange(c.Host); err != nil {
		return refuse(kerr.InvalidRequest, "Invalid CIDR notation '%s': %v", c.Host, err)
	}
	return nil
}

func isSpecific(name string) bool { return name != "UNKNOWN" && name != "ANY" }

// deleteACLs handles DeleteAcls. All filters see the ACLs as they were before the request.
func (m *machine) deleteACLs(e env, req *kmsg.DeleteACLsRequest) decision {
	if !e.hasAuthorizer {
		return decision{reply: failAll(req, errNoAuthorizer)}
	}
	resp := req.ResponseKind().(*kmsg.DeleteACLsResponse)
	var records []metadata.Record
	removed := map[metadata.UUID]bool{}
	for _, f := range req.Filters {
		result := kmsg.NewDeleteACLsResponseResult()
		filter := acl.Filter{
			ResourceType: f.ResourceType, ResourceName: f.ResourceName, PatternType: patternOf(req.Version, f.ResourcePatternType),
			Principal: f.Principal, Host: f.Host, Operation: f.Operation, PermissionType: f.PermissionType,
		}
		if unknown, pattern := filter.Unknown(); unknown {
			what := "entryFilter"
			if pattern {
				what = "patternFilter"
			}
			refuse(kerr.InvalidRequest, "Unknown %s.", what).put(&result.ErrorCode, &result.ErrorMessage)
			resp.Results = append(resp.Results, result)
			continue
		}
		for _, one := range m.hard.acls.Select(&filter) {
			result.MatchingACLs = append(result.MatchingACLs, matchingACL(one))
			if !removed[one.ID] {
				removed[one.ID] = true
				records = append(records, &metadata.RemoveAccessControlEntryRecord{ID: one.ID})
			}
		}
		if len(records) > maxRecordsPerRequest {
			return decision{
				reply: failAll(req,
					refuse(kerr.InvalidRequest, "Cannot remove more than %d acls in a single delete operation.", maxRecordsPerRequest)),
			}
		}
		resp.Results = append(resp.Results, result)
	}
	return decision{records: records, reply: resp}
}

func matchingACL(r *metadata.AccessControlEntryRecord) kmsg.DeleteACLsResponseResultMatchingACL {
	m := kmsg.NewDeleteACLsResponseResultMatchingACL()
	m.ResourceType, m.ResourceName, m.ResourcePatternType =
		kmsg.ACLResourceType(r.ResourceType), r.ResourceName, kmsg.ACLResourcePatternType(r.PatternType)
	m.Principal, m.Host, m.Operation, m.PermissionType =
		r.Principal, r.Host, kmsg.ACLOperation(r.Operation), kmsg.ACLPermissionType(r.PermissionType)
	return m
}
