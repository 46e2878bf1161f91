package follow

import (
	"context"
	"errors"
	"maps"
	"slices"

	"gregor/internal/base/lists"
	"gregor/internal/config"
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

// readACLs returns the ACLs of the source, or nil if it has no authorizer or refuses to list them.
// ok is false if they could not be read for another reason.
func (r *round) readACLs(ctx context.Context) (_ *aclSet, ok bool) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType = kmsg.ACLResourceTypeAny
	req.ResourcePatternType = kmsg.ACLResourcePatternTypeAny
	req.Operation = kmsg.ACLOperationAny
	req.PermissionType = kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(ctx, r.atSource(mirror.AnyBroker))
	if err == nil {
		err = source.Refusal(resp.ErrorCode, resp.ErrorMessage, "Describe on the cluster")
	}
	r.isSourceOpen = errors.Is(err, kerr.SecurityDisabled)
	r.listsAllGroups = err == nil || r.isSourceOpen // That takes the same permission.
	switch {
	case r.isSourceOpen:
		return nil, true
	case err != nil && (!request.IsTransient(err) || source.IsUnsupported(err)):
		r.leaveOut("ACLs are not copied, and none is removed, because %v", err)
		return nil, true
	case err != nil:
		r.fail("the ACLs of the source cannot be read: %v", err)
		return nil, false
	}
	found := newACLSet()
	for _, res := range resp.Resources {
		if res.ResourceType != kmsg.ACLResourceTypeTopic && res.ResourceType != kmsg.ACLResourceTypeGroup {
			continue
		}
		for _, a := range res.ACLs {
			found.add(entry{
				ResourceType: int8(res.ResourceType), ResourceName: res.ResourceName, PatternType: int8(res.ResourcePatternType),
				Principal: a.Principal, Host: a.Host, Operation: int8(a.Operation), PermissionType: int8(a.PermissionType),
			})
		}
	}
	return found, true
}

// copyTopicACLs copies the ACLs of the given topics. It returns false if denials may be missing.
//
// A topic without a copy gets only its denials. The copy may never come, and the permissions would
// then open a topic of this cluster's own that takes the name.
func (r *round) copyTopicACLs(ctx context.Context, theirs *aclSet, topics []*source.Topic) bool {
	if r.isSourceOpen {
		r.removePlaceholders(ctx, topics)
	}
	if theirs == nil || len(topics) == 0 {
		return true
	}
	image := r.target.Image()
	wanted := map[resource][]entry{}
	for _, t := range topics {
		at := resource{kmsg.ACLResourceTypeTopic, t.Name}
		wanted[at] = theirs.of(at)
		if image.Config(metadata.TopicConfig, t.Name)[config.MirrorKey] == "" {
			wanted[at] = r.withoutPermissions(wanted[at])
		}
	}
	err := r.applyACLs(ctx, compareACLs(r.mirror.Name, image.ACLs(), wanted))
	if err != nil {
		r.fail("ACLs cannot be changed here, so no topic is created either: %v", err)
	}
	return err == nil
}

// removePlaceholders removes the placeholders that a restore from the trash has given to the copies
// of a source without an authorizer. All other ACLs stay.
func (r *round) removePlaceholders(ctx context.Context, topics []*source.Topic) {
	var stale []entry
	for own := range r.target.Image().ACLs() {
		e := metadata.MirrorPlaceholder(own.ResourceName)
		isOfIt := func(t *source.Topic) bool { return t.Name == e.ResourceName }
		if own.Principal == e.Principal && own.ID == metadata.MirroredACLID(r.mirror.Name, &e) && slices.ContainsFunc(topics, isOfIt) {
			stale = append(stale, e)
		}
	}
	if err := r.applyACLs(ctx, aclChanges{stale: stale}); err != nil {
		r.fail("ACLs cannot be changed here: %v", err)
	}
}

// opensUnguarded reports whether this cluster's authorizer opens a topic without ACLs to everybody.
func (t *Target) opensUnguarded() bool {
	return t.HasACLs && t.Config().Bool("allow.everyone.if.no.acl.found")
}

// withoutPermissions returns the denials among the ACLs of a topic. If this cluster opens a topic
// without ACLs to everybody, the placeholder stands in for the permissions.
func (r *round) withoutPermissions(entries []entry) []entry {
	denials := slices.DeleteFunc(slices.Clone(entries), func(e entry) bool {
		return kmsg.ACLPermissionType(e.PermissionType) == kmsg.ACLPermissionTypeAllow
	})
	if len(entries) == 0 || len(denials) > 0 || !r.target.opensUnguarded() {
		return denials
	}
	return []entry{metadata.MirrorPlaceholder(entries[0].ResourceName)}
}

// copyGroupACLs copies the ACLs of the groups, except for those that clients use here. Otherwise a
// user who may use any group at the source could choose the name of an application of this cluster,
// and would get its group.
func (r *round) copyGroupACLs(ctx context.Context, theirs *aclSet, groups []source.Group) {
	if theirs == nil {
		return
	}
	changes := compareACLs(r.mirror.Name, r.target.Image().ACLs(), r.wantedGroupACLs(theirs, groups))
	if r.target.HasACLs {
		changes = r.ofUnusedGroups(ctx, changes)
	}
	if err := r.applyACLs(ctx, changes); err != nil {
		r.fail("the ACLs of groups cannot be changed here: %v", err)
	}
}

// ofUnusedGroups returns the changes for the groups that are known not to be used here. A group
// without a coordinator must not hold up a revocation for the others.
func (r *round) ofUnusedGroups(ctx context.Context, changes aclChanges) aclChanges {
	changed := map[string]bool{}
	for _, e := range slices.Concat(changes.missing, changes.stale) {
		changed[e.ResourceName] = true
	}
	if len(changed) == 0 {
		return changes
	}
	used, unknown := r.usedHere(ctx, changed)
	if len(used) > 0 {
		r.leaveOut("The ACLs of %s differ from the source's, and stay as they are, because clients use that name here", namedGroups(used))
	}
	if len(unknown) > 0 {
		waiting := slices.Sorted(maps.Keys(unknown))
		r.fail("the ACLs of %s are not changed, because it is unknown whether clients use that name here: %v",
			namedGroups(waiting), unknown[waiting[0]])
	}
	stays := func(e entry) bool { return unknown[e.ResourceName] != nil || slices.Contains(used, e.ResourceName) }
	return aclChanges{slices.DeleteFunc(changes.missing, stays), slices.DeleteFunc(changes.stale, stays)}
}

// wantedGroupACLs returns the source's ACLs for each group that the mirror copies or has copied.
func (r *round) wantedGroupACLs(theirs *aclSet, groups []source.Group) map[resource][]entry {
	wanted := map[resource][]entry{}
	// A group that the source no longer lists keeps the copies that are still true, and gets no
	// more.
	for own := range r.target.Image().ACLs() {
		e := *own
		e.ID = metadata.UUID{}
		if at := resourceOf(e); at.kind == kmsg.ACLResourceTypeGroup && own.ID == metadata.MirroredACLID(r.mirror.Name, &e) {
			kept := wanted[at]
			if slices.Contains(theirs.of(at), e) {
				kept = append(kept, e)
			}
			wanted[at] = kept
		}
	}
	// A mirror of some topics has nothing to do with the other groups, unless it names them.
	hasOnlyReaders := r.groups == nil || r.groups.HasAll() && !r.topics.HasAll()
	for _, g := range groups {
		if !hasOnlyReaders || len(g.Offsets) > 0 {
			at := resource{kmsg.ACLResourceTypeGroup, g.Name}
			wanted[at] = theirs.of(at)
		}
	}
	for at := range theirs.literal {
		if at.kind == kmsg.ACLResourceTypeGroup && !hasOnlyReaders && r.groups.Matches(at.name) {
			wanted[at] = theirs.of(at) // The group may have no offsets yet.
		}
	}
	// A literal ACL for a group with this name would be a wildcard.
	delete(wanted, resource{kmsg.ACLResourceTypeGroup, "*"})
	delete(wanted, resource{kmsg.ACLResourceTypeGroup, ""})
	return wanted
}

// applyACLs makes the changes in such an order that nobody may do anything between two steps that
// is refused before and after them.
func (r *round) applyACLs(ctx context.Context, changes aclChanges) error {
	if !r.target.HasACLs {
		if len(changes.missing) > 0 {
			r.leaveOut("The source has ACLs, but this cluster has no authorizer, so everybody can read the copies. " +
				"Set authorizer.class.name")
		}
		return nil
	}
	if _, err := r.changeACLs(ctx, changes.missing, kmsg.ACLPermissionTypeDeny, r.createACLs); err != nil {
		return err
	}
	invalid, err := r.changeACLs(ctx, changes.missing, kmsg.ACLPermissionTypeAllow, r.createACLs)
	if err != nil {
		return err
	}
	standIns := r.standInsFor(invalid)
	if _, err := r.changeACLs(ctx, standIns, kmsg.ACLPermissionTypeDeny, r.createACLs); err != nil {
		return err
	}
	stale := slices.DeleteFunc(changes.stale, func(e entry) bool { return slices.Contains(standIns, e) })
	for _, kind := range []kmsg.ACLPermissionType{kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny} {
		if _, err := r.changeACLs(ctx, stale, kind, r.deleteACLs); err != nil {
			return err
		}
	}
	return nil
}

// standInsFor returns the placeholders for permissions that could not be created. Their topics and
// groups may otherwise be left without any ACL.
func (r *round) standInsFor(invalid []entry) (standIns []entry) {
	if len(invalid) == 0 || !r.target.opensUnguarded() {
		return nil
	}
	for _, e := range invalid {
		placeholder := metadata.MirrorPlaceholder(e.ResourceName)
		placeholder.ResourceType = e.ResourceType
		standIns = append(standIns, placeholder)
	}
	return lists.Distinct(standIns)
}

// changeACLs creates or deletes the entries of one permission type. It returns the permissions that
// are not valid here. They are no error, because their absence only keeps somebody out.
func (r *round) changeACLs(
	ctx context.Context, entries []entry, kind kmsg.ACLPermissionType, change func(context.Context, []entry) ([]error, error),
) (invalid []entry, _ error) {
	entries = lists.Filter(entries, func(e entry) bool { return kmsg.ACLPermissionType(e.PermissionType) == kind })
	for some := range slices.Chunk(entries, recordsAtOnce) {
		results, err := change(ctx, some)
		for i, refusal := range results[:min(len(results), len(some))] {
			if kind == kmsg.ACLPermissionTypeAllow && errors.Is(refusal, kerr.InvalidRequest) {
				r.leaveOut("An ACL of %.100q for %.100q is not valid here: %v", some[i].Principal, some[i].ResourceName, refusal)
				invalid = append(invalid, some[i])
			} else if refusal != nil {
				err = refusal
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return invalid, nil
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
