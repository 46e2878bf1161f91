package follow

import (
	"slices"
	"strings"
	"testing"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// parseACLs reads ACLs for topics in the form USER:NAME. A name that ends with a dash is a prefix.
// An ACL that begins with "copy/" has the id of a copy of mirror dr.
func parseACLs(text string) (all []*entry) {
	for word := range strings.FieldsSeq(text) {
		word, isCopy := strings.CutPrefix(word, "copy/")
		user, name, _ := strings.Cut(word, ":")
		e := &entry{
			ResourceType: int8(kmsg.ACLResourceTypeTopic), ResourceName: name, PatternType: int8(kmsg.ACLResourcePatternTypeLiteral),
			Principal: user, Host: "*", Operation: int8(kmsg.ACLOperationRead), PermissionType: int8(kmsg.ACLPermissionTypeAllow),
		}
		if strings.HasSuffix(name, "-") {
			e.PatternType = int8(kmsg.ACLResourcePatternTypePrefixed)
		}
		if isCopy {
			e.ID = metadata.MirroredACLID("dr", e)
		}
		all = append(all, e)
	}
	return all
}

func showACLs(entries []entry) string {
	var words []string
	for _, e := range entries {
		words = append(words, e.Principal+":"+e.ResourceName)
	}
	return strings.Join(words, " ")
}

func TestOnlyCopiesForFollowedTopicsChange(t *testing.T) {
	for _, test := range []struct{ what, theirs, own, missing, stale string }{
		{what: "a prefix and a wildcard become literal", theirs: "ann:a- bob:* eve:b-", missing: "ann:a-1 bob:a-1"},
		{what: "ACLs with the same effect become one copy", theirs: "ann:a- ann:* ann:a-1", missing: "ann:a-1"},
		{what: "a copy that is still true stays", theirs: "ann:a-", own: "copy/ann:a-1"},
		{what: "a copy goes with its original", own: "copy/ann:a-1", stale: "ann:a-1"},
		{what: "an operator's ACL stays", own: "ann:a-1 bob:a- eve:*"},
		{what: "a copy for a topic that is not followed stays", own: "copy/ann:open"},
		{what: "what an operator's ACL covers needs no copy", theirs: "ann:a-1 bob:a-1 eve:a-1", own: "ann:a- bob:* eve:a-1"},
		{what: "the prefix of another user or topic covers nothing", theirs: "ann:a-1", own: "bob:a- ann:b-", missing: "ann:a-1"},
	} {
		theirs := newACLSet()
		for _, e := range parseACLs(test.theirs) {
			theirs.add(*e)
		}
		followed := resource{kmsg.ACLResourceTypeTopic, "a-1"}
		got := compareACLs("dr", slices.Values(parseACLs(test.own)), map[resource][]entry{followed: theirs.of(followed)})
		if missing, stale := showACLs(got.missing), showACLs(got.stale); missing != test.missing || stale != test.stale {
			t.Errorf("%s: got the missing %q and the stale %q, want %q and %q", test.what, missing, stale, test.missing, test.stale)
		}
	}
}

func TestTheCopiesOfAnotherMirrorStay(t *testing.T) {
	wanted := map[resource][]entry{{kmsg.ACLResourceTypeTopic, "a-1"}: nil}
	if got := compareACLs("other", slices.Values(parseACLs("copy/ann:a-1")), wanted); len(got.stale) > 0 {
		t.Errorf("got the stale ACLs %q, want none", showACLs(got.stale))
	}
}
