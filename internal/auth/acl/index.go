package acl

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strings"

	"gregor/internal/metadata"

	iradix "github.com/hashicorp/go-immutable-radix/v2"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Index is an immutable set of ACLs that can be searched by resource and by principal.
type Index struct {
	byType [numResourceTypes]patterns
	// unknown contains the ACLs whose resource type or pattern type this version does not know.
	// They can be listed, but affect no decision.
	unknown     *iradix.Tree[rules]
	byPrincipal byPrincipal
}

// patterns contains the ACLs of one resource type.
type patterns struct {
	literal  *iradix.Tree[rules] // keyed by resource name
	prefixed *iradix.Tree[rules] // keyed by name prefix
}

// rules are the ACLs of one resource pattern. They are sorted by principal, so that lookups stay
// fast if a topic has many users.
type rules []rule

type rule struct {
	acl   *metadata.AccessControlEntryRecord
	hosts hosts
}

// NewIndex returns an index without ACLs.
func NewIndex() *Index {
	x := &Index{unknown: iradix.New[rules](), byPrincipal: newByPrincipal()}
	for i := range x.byType {
		x.byType[i] = patterns{iradix.New[rules](), iradix.New[rules]()}
	}
	return x
}

// tree returns a pointer to the tree that stores the ACLs of a resource type and pattern type.
func (x *Index) tree(kind, pattern int8) **iradix.Tree[rules] {
	if kind < 0 || int(kind) >= len(x.byType) {
		return &x.unknown
	}
	switch kmsg.ACLResourcePatternType(pattern) {
	case kmsg.ACLResourcePatternTypeLiteral:
		return &x.byType[kind].literal
	case kmsg.ACLResourcePatternTypePrefixed:
		return &x.byType[kind].prefixed
	}
	return &x.unknown
}

// With returns a new index with the changes applied, or x if there are none. Each change is a pair
// of the old and the new ACL, where nil means absent. The cost depends only on the ACLs of the
// changed resources. With must not be called concurrently.
func (x *Index) With(changes iter.Seq2[*metadata.AccessControlEntryRecord, *metadata.AccessControlEntryRecord]) *Index {
	// Group the changes by resource pattern, so that the rules of each pattern are sorted only
	// once.
	type pattern struct {
		kind, pattern int8
		name          string
	}
	type change struct {
		removed map[metadata.UUID]bool
		added   rules
	}
	changed := map[pattern]*change{}
	of := func(acl *metadata.AccessControlEntryRecord) *change {
		key := pattern{acl.ResourceType, acl.PatternType, acl.ResourceName}
		if changed[key] == nil {
			changed[key] = &change{removed: map[metadata.UUID]bool{}}
		}
		return changed[key]
	}
	next := *x
	next.byPrincipal = byPrincipal{x.byPrincipal.Clone()}
	for old, now := range changes {
		if old != nil {
			next.byPrincipal.Delete(old)
			of(old).removed[old.ID] = true
		}
		if now != nil {
			next.byPrincipal.ReplaceOrInsert(now)
			c := of(now)
			c.added = append(c.added, rule{now, hostsOf(now.Host)})
		}
	}
	if len(changed) == 0 {
		return x
	}
	for key, c := range changed {
		tree := next.tree(key.kind, key.pattern)
		old, _ := (*tree).Get([]byte(key.name))
		now := slices.DeleteFunc(slices.Clone(old), func(r rule) bool { return c.removed[r.acl.ID] })
		now = append(now, c.added...)
		if len(now) == 0 {
			*tree, _, _ = (*tree).Delete([]byte(key.name))
			continue
		}
		slices.SortFunc(now, func(a, b rule) int {
			return cmp.Or(strings.Compare(a.acl.Principal, b.acl.Principal), bytes.Compare(a.acl.ID[:], b.acl.ID[:]))
		})
		*tree, _, _ = (*tree).Insert([]byte(key.name), now)
	}
	return &next
}

// of returns the rules of one principal.
func (r rules) of(principal string) rules {
	first, last := 0, len(r)
	for first < last {
		if middle := int(uint(first+last) >> 1); r[middle].acl.Principal < principal {
			first = middle + 1
		} else {
			last = middle
		}
	}
	for last < len(r) && r[last].acl.Principal == principal {
		last++
	}
	return r[first:last]
}

// eachPrefix finds the prefixed ACL patterns that match a resource name, the longest first. It
// passes the rules of each pattern to the callback, until the callback returns true.
func (p *patterns) eachPrefix(name string, look func(rules) bool) bool {
	root := p.prefixed.Root()
	for {
		prefix, found, ok := root.LongestPrefix([]byte(name))
		if !ok {
			return false
		}
		if look(found) {
			return true
		}
		if len(prefix) == 0 {
			return false
		}
		name = name[:len(prefix)-1]
	}
}
