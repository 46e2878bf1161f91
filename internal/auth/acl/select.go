package acl

import (
	"slices"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Select returns the ACLs that match a filter, in the order of [Compare]. If the filter specifies a
// resource name, a principal or a resource type, only that part of the index is scanned.
func (x *Index) Select(f *Filter) []*metadata.AccessControlEntryRecord {
	found := slices.DeleteFunc(x.candidates(f), func(acl *metadata.AccessControlEntryRecord) bool { return !f.Matches(acl) })
	slices.SortFunc(found, Compare)
	return found
}

// candidates returns a superset of the ACLs that match a filter, without duplicates.
func (x *Index) candidates(f *Filter) []*metadata.AccessControlEntryRecord {
	if f.ResourceName == nil && f.Principal != nil {
		return slices.Collect(x.byPrincipal.of(*f.Principal))
	}
	var found []*metadata.AccessControlEntryRecord
	take := func(r rules) (stop bool) {
		if f.Principal != nil {
			r = r.of(*f.Principal)
		}
		for i := range r {
			found = append(found, r[i].acl)
		}
		return false
	}
	for kind := range x.byType {
		if f.ResourceType == kmsg.ACLResourceTypeAny || int(f.ResourceType) == kind {
			x.byType[kind].eachSelected(f, take)
		}
	}
	x.unknown.Root().Walk(func(_ []byte, r rules) bool { return take(r) })
	return found
}

// eachSelected finds the resource patterns that f may match, and passes the ACL rules of each to
// the look callback.
func (p *patterns) eachSelected(f *Filter, look func(rules) bool) {
	if f.ResourceName == nil {
		p.literal.Root().Walk(func(_ []byte, r rules) bool { return look(r) })
		p.prefixed.Root().Walk(func(_ []byte, r rules) bool { return look(r) })
		return
	}
	name := *f.ResourceName
	literal, _ := p.literal.Get([]byte(name))
	look(literal)
	if f.PatternType != kmsg.ACLResourcePatternTypeMatch {
		prefixed, _ := p.prefixed.Get([]byte(name))
		look(prefixed)
		return
	}
	p.eachPrefix(name, look)
	if name != anyName {
		ofAll, _ := p.literal.Get([]byte(anyName))
		look(ofAll)
	}
}
