package follow

import (
	"iter"
	"slices"
	"strings"

	"gregor/internal/auth/acl"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// entry is an ACL without its id.
type entry = metadata.AccessControlEntryRecord

// resource is a topic or a group.
type resource struct {
	kind kmsg.ACLResourceType
	name string
}

// aclSet has ACLs for topics and groups.
type aclSet struct {
	literal map[resource][]entry
	// others has the prefixes, and the wildcards as the empty prefix.
	others []entry
}

func newACLSet() *aclSet { return &aclSet{literal: map[resource][]entry{}} }

func resourceOf(e entry) resource {
	return resource{kmsg.ACLResourceType(e.ResourceType), e.ResourceName}
}

// add adds an ACL of any pattern type.
func (s *aclSet) add(e entry) {
	isPrefix := kmsg.ACLResourcePatternType(e.PatternType) == kmsg.ACLResourcePatternTypePrefixed
	e.ID = metadata.UUID{}
	e.PatternType = int8(kmsg.ACLResourcePatternTypeLiteral)
	switch {
	case isPrefix:
		s.others = append(s.others, e)
	case e.ResourceName == "*":
		e.ResourceName = ""
		s.others = append(s.others, e)
	default:
		s.literal[resourceOf(e)] = append(s.literal[resourceOf(e)], e)
	}
}

// of returns the ACLs that apply to a resource, as literal ones.
func (s *aclSet) of(r resource) []entry {
	all := slices.Clone(s.literal[r])
	for _, e := range s.others {
		if kmsg.ACLResourceType(e.ResourceType) == r.kind && strings.HasPrefix(r.name, e.ResourceName) {
			e.ResourceName = r.name
			all = append(all, e)
		}
	}
	return all
}

// aclChanges are the ACLs that this cluster lacks, and the copies that it must no longer have.
type aclChanges struct{ missing, stale []entry }

// compareACLs compares the ACLs of this cluster with those that some resources should have. It
// leaves all other resources as they are.
func compareACLs(mirrorName string, own iter.Seq[*entry], wanted map[resource][]entry) (changes aclChanges) {
	present := newACLSet()
	for stored := range own {
		present.add(*stored)
		e := *stored
		e.ID = metadata.UUID{}
		entries, isFollowed := wanted[resourceOf(e)]
		if isFollowed && !slices.Contains(entries, e) && stored.ID == metadata.MirroredACLID(mirrorName, &e) {
			changes.stale = append(changes.stale, e)
		}
	}
	for at, entries := range wanted {
		// A prefix or a wildcard of this cluster needs no copy beside it. After a reverse, the copy
		// would keep the permission when the operator removes the prefix.
		applying := present.of(at)
		for _, e := range entries {
			if !slices.Contains(applying, e) {
				changes.missing = append(changes.missing, e)
			}
		}
	}
	slices.SortFunc(changes.missing, func(a, b entry) int { return acl.Compare(&a, &b) })
	changes.missing = slices.Compact(changes.missing)
	return changes
}
