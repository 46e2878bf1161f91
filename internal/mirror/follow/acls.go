package follow

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"gregor/internal/auth/acl"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A source's ACL that applies to a mirrored topic or group is copied as a literal ACL for that
// name. A copied prefix or wildcard would also open the topics of this cluster. The copies are
// recognized by their ids (metadata.MirroredACLID), so the ACLs of operators stay.

// entry is an ACL without its id.
type entry = metadata.AccessControlEntryRecord

// resource is a topic or a group.
type resource struct {
	kind kmsg.ACLResourceType
	name string
}

// sourceACLs are the ACLs of the source for topics and groups.
type sourceACLs struct {
	literal map[resource][]entry
	// others has the prefixes, and the wildcards as the empty prefix.
	others []entry
}

// of returns the ACLs that apply to a resource, as literal ones.
func (s *sourceACLs) of(r resource) []entry {
	all := slices.Clone(s.literal[r])
	for _, e := range s.others {
		if kmsg.ACLResourceType(e.ResourceType) == r.kind && strings.HasPrefix(r.name, e.ResourceName) {
			e.ResourceName = r.name
			all = append(all, e)
		}
	}
	return all
}

// readACLs returns the ACLs of the source, or nil if it has no authorizer or refuses to list them.
// ok is false if they could not be read for another reason.
func (r *round) readACLs(ctx context.Context) (_ *sourceACLs, ok bool) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType = kmsg.ACLResourceTypeAny
	req.ResourcePatternType = kmsg.ACLResourcePatternTypeAny
	req.Operation = kmsg.ACLOperationAny
	req.PermissionType = kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(ctx, r.atSource(mirror.AnyBroker))
	if err == nil {
		err = source.Refusal(resp.ErrorCode, resp.ErrorMessage, "Describe on the cluster")
	}
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return nil, true
	case err != nil && (!request.IsTransient(err) || source.IsUnsupported(err)):
		r.warn("ACLs are not copied, and none is removed, because %v", err)
		return nil, true
	case err != nil:
		r.fail("the ACLs of the source cannot be read: %v", err)
		return nil, false
	}
	found := &sourceACLs{literal: map[resource][]entry{}}
	for _, res := range resp.Resources {
		if res.ResourceType != kmsg.ACLResourceTypeTopic && res.ResourceType != kmsg.ACLResourceTypeGroup {
			continue
		}
		for _, a := range res.ACLs {
			e := entry{
				ResourceType: int8(res.ResourceType), ResourceName: res.ResourceName, PatternType: int8(kmsg.ACLResourcePatternTypeLiteral),
				Principal: a.Principal, Host: a.Host, Operation: int8(a.Operation), PermissionType: int8(a.PermissionType),
			}
			switch {
			case res.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed:
				found.others = append(found.others, e)
			case res.ResourceName == "*":
				e.ResourceName = ""
				found.others = append(found.others, e)
			default:
				at := resource{res.ResourceType, res.ResourceName}
				found.literal[at] = append(found.literal[at], e)
			}
		}
	}
	return found, true
}

// copyACLs makes the copied ACLs match the source's. It returns false if denials may be missing.
func (r *round) copyACLs(ctx context.Context, groups []source.Group) bool {
	theirs, ok := r.readACLs(ctx)
	if theirs == nil {
		return ok
	}
	missing, stale := r.compareACLs(theirs, groups)
	if !r.target.HasACLs {
		if len(missing) > 0 {
			r.warn("The source has ACLs, but this cluster has no authorizer, so everybody can read the copies. Set authorizer.class.name")
		}
		return true
	}
	// In this order, nobody may do anything between two steps that is refused before and after
	// them.
	return r.changeACLs(ctx, missing, kmsg.ACLPermissionTypeDeny, r.createACLs) &&
		r.changeACLs(ctx, missing, kmsg.ACLPermissionTypeAllow, r.createACLs) &&
		r.changeACLs(ctx, stale, kmsg.ACLPermissionTypeAllow, r.deleteACLs) &&
		r.changeACLs(ctx, stale, kmsg.ACLPermissionTypeDeny, r.deleteACLs)
}

// compareACLs returns the ACLs that this cluster lacks, and the copies that the source no longer
// has.
func (r *round) compareACLs(theirs *sourceACLs, groups []source.Group) (missing, stale []entry) {
	resources := map[resource]bool{}
	for _, t := range slices.Concat(r.added, r.following) {
		resources[resource{kmsg.ACLResourceTypeTopic, t.Name}] = true
	}
	for _, g := range groups {
		resources[resource{kmsg.ACLResourceTypeGroup, g.Name}] = true
	}
	for at := range theirs.literal {
		if at.kind == kmsg.ACLResourceTypeGroup && r.groups != nil && r.groups.Matches(at.name) {
			resources[at] = true // The group may have no offsets yet.
		}
	}
	// A literal ACL for a group with this name would be a wildcard.
	delete(resources, resource{kmsg.ACLResourceTypeGroup, "*"})
	delete(resources, resource{kmsg.ACLResourceTypeGroup, ""})
	wanted := map[entry]bool{}
	for at := range resources {
		for _, e := range theirs.of(at) {
			wanted[e] = true
		}
	}
	for own := range r.target.Image().ACLs() {
		e := *own
		e.ID = metadata.UUID{}
		at := resource{kmsg.ACLResourceType(e.ResourceType), e.ResourceName}
		// The ACLs of a topic that has stopped, or whose source is gone, stay as they are.
		isFollowed := resources[at] || at.kind == kmsg.ACLResourceTypeGroup
		if !wanted[e] && isFollowed && own.ID == metadata.MirroredACLID(r.mirror.Name, &e) && !slices.Contains(theirs.of(at), e) {
			stale = append(stale, e)
		}
		delete(wanted, e)
	}
	return slices.SortedFunc(maps.Keys(wanted), func(a, b entry) int { return acl.Compare(&a, &b) }), stale
}

// changeACLs creates or deletes the entries of one permission type, and reports whether it could.
func (r *round) changeACLs(
	ctx context.Context, entries []entry, kind kmsg.ACLPermissionType, change func(context.Context, []entry) ([]error, error),
) bool {
	entries = slices.DeleteFunc(slices.Clone(entries), func(e entry) bool { return kmsg.ACLPermissionType(e.PermissionType) != kind })
	for some := range slices.Chunk(entries, recordsAtOnce) {
		results, err := change(ctx, some)
		for i, refusal := range results[:min(len(results), len(some))] {
			// A permission that is not valid here only keeps somebody out.
			if kind == kmsg.ACLPermissionTypeAllow && errors.Is(refusal, kerr.InvalidRequest) {
				r.warn("An ACL of %.100q for %.100q is not valid here: %v", some[i].Principal, some[i].ResourceName, refusal)
			} else if refusal != nil {
				err = refusal
			}
		}
		if err != nil {
			r.fail("ACLs cannot be changed here, so no topic is created either: %v", err)
			return false
		}
	}
	return true
}

func (r *round) createACLs(ctx context.Context, entries []entry) (results []error, _ error) {
	req := kmsg.NewPtrCreateACLsRequest()
	metadata.SetMirror(&req.UnknownTags, r.mirror.Name)
	for _, e := range entries {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceType(e.ResourceType), ResourceName: e.ResourceName,
			ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: e.Principal, Host: e.Host,
			Operation: kmsg.ACLOperation(e.Operation), PermissionType: kmsg.ACLPermissionType(e.PermissionType),
		})
	}
	resp, err := req.RequestWith(ctx, r.target.to(mirror.AnyBroker))
	if err != nil {
		return nil, err
	}
	for _, result := range resp.Results {
		results = append(results, ownRefusal(result.ErrorCode, result.ErrorMessage))
	}
	return results, nil
}

func (r *round) deleteACLs(ctx context.Context, entries []entry) (results []error, _ error) {
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, e := range entries {
		req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: kmsg.ACLResourceType(e.ResourceType), ResourceName: &e.ResourceName,
			ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: &e.Principal, Host: &e.Host,
			Operation: kmsg.ACLOperation(e.Operation), PermissionType: kmsg.ACLPermissionType(e.PermissionType),
		})
	}
	resp, err := req.RequestWith(ctx, r.target.to(mirror.AnyBroker))
	if err != nil {
		return nil, err
	}
	for _, result := range resp.Results {
		results = append(results, ownRefusal(result.ErrorCode, result.ErrorMessage))
	}
	return results, nil
}
