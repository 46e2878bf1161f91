package acl

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"gregor/internal/metadata"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	topic    = kmsg.ACLResourceTypeTopic
	group    = kmsg.ACLResourceTypeGroup
	literal  = kmsg.ACLResourcePatternTypeLiteral
	prefixed = kmsg.ACLResourcePatternTypePrefixed
	allow    = kmsg.ACLPermissionTypeAllow
	deny     = kmsg.ACLPermissionTypeDeny
	read     = kmsg.ACLOperationRead
	write    = kmsg.ACLOperationWrite
	describe = kmsg.ACLOperationDescribe
)

type entry = metadata.AccessControlEntryRecord

func newEntry(
	n int, kind kmsg.ACLResourceType, name string, pattern kmsg.ACLResourcePatternType,
	principal, host string, op kmsg.ACLOperation, permission kmsg.ACLPermissionType,
) *entry {
	return &entry{
		ID: metadata.UUID{byte(n >> 8), byte(n)}, ResourceType: int8(kind), ResourceName: name, PatternType: int8(pattern),
		Principal: principal, Host: host, Operation: int8(op), PermissionType: int8(permission),
	}
}

func added(all ...*entry) iter.Seq2[*entry, *entry] {
	return func(yield func(old, now *entry) bool) {
		for _, e := range all {
			if !yield(nil, e) {
				return
			}
		}
	}
}

func client(principal, addr string) Client { return Client{principal, netip.MustParseAddr(addr)} }

func TestDecideFollowsKafkasRules(t *testing.T) {
	x := NewIndex().With(added(
		newEntry(1, topic, "orders", literal, "User:ann", "*", read, allow),
		newEntry(2, topic, "orders", literal, "User:ann", "10.1.2.3", read, deny),
		newEntry(3, topic, "pay", prefixed, "User:ann", "10.0.0.0/8", write, allow),
		newEntry(4, topic, "payroll", literal, "User:*", "*", kmsg.ACLOperationAll, deny),
		newEntry(5, topic, "*", literal, "User:root", "::1", kmsg.ACLOperationAll, allow),
		newEntry(6, group, "*", literal, "User:*", "*", kmsg.ACLOperationAlterConfigs, allow),
		newEntry(7, topic, "*", prefixed, "User:bob", "*", read, allow),
		newEntry(8, 77, "x", literal, "User:bob", "*", read, allow),
	))
	for _, c := range []struct {
		who  Client
		op   kmsg.ACLOperation
		kind kmsg.ACLResourceType
		name string
		want bool
	}{
		{client("User:ann", "10.1.2.4"), read, topic, "orders", true},
		{client("User:ann", "10.1.2.3"), read, topic, "orders", false},
		{client("User:ann", "10.1.2.3"), describe, topic, "orders", true}, // denying Read does not deny Describe
		{client("User:ann", "10.1.2.4"), write, topic, "orders", false},
		{client("User:ann", "10.1.2.4"), read, topic, "orders2", false},
		{client("User:ann", "10.1.2.4"), read, group, "orders", false},
		{client("User:anne", "10.1.2.4"), read, topic, "orders", false},
		{client("User:ann", "10.255.0.1"), write, topic, "payments", true},
		{client("User:ann", "11.0.0.1"), write, topic, "payments", false},
		{client("User:ann", "10.255.0.1"), write, topic, "pa", false},
		{client("User:ann", "10.255.0.1"), write, topic, "payroll", false},
		{client("User:root", "::1"), write, topic, "any", true},
		{client("User:root", "::2"), write, topic, "any", false},
		{client("User:x", "::2"), kmsg.ACLOperationDescribeConfigs, group, "g", true},
		{client("User:bob", "::2"), read, topic, "orders", false}, // in a prefixed pattern, "*" is not a wildcard
		{client("User:bob", "::2"), read, topic, "*x", true},
	} {
		if got := x.Decide(c.who, c.op, c.kind, c.name).Allows(); got != c.want {
			t.Errorf("%s from %s: %s of %s: %v, want %v",
				c.who.Principal, c.who.Addr, OperationName(c.op), Resource(c.kind, c.name), got, c.want)
		}
	}
}

// naive implements the rules of Kafka's documentation by scanning a list of ACLs.
type naive []*entry

func (n naive) fits(e *entry, c Client) bool {
	if e.Principal != c.Principal && e.Principal != "User:*" {
		return false
	}
	if addrs, err := netip.ParsePrefix(e.Host); err == nil {
		return addrs.Contains(c.Addr)
	}
	return e.Host == "*" || e.Host == c.Addr.String()
}

func (n naive) decide(c Client, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) (allowed, denied, guarded bool) {
	for _, e := range n {
		same := e.ResourceName == name || e.ResourceName == "*"
		if e.PatternType == int8(prefixed) {
			same = strings.HasPrefix(name, e.ResourceName)
		}
		if e.ResourceType != int8(kind) || !same {
			continue
		}
		guarded = true
		has := kmsg.ACLOperation(e.Operation)
		match := has == op || has == kmsg.ACLOperationAll
		if e.PermissionType == int8(deny) {
			denied = denied || match && n.fits(e, c)
			continue
		}
		implied := map[kmsg.ACLOperation][]kmsg.ACLOperation{
			describe:                         {read, write, kmsg.ACLOperationDelete, kmsg.ACLOperationAlter},
			kmsg.ACLOperationDescribeConfigs: {kmsg.ACLOperationAlterConfigs},
		}
		allowed = allowed || (match || slices.Contains(implied[op], has)) && n.fits(e, c)
	}
	return allowed && !denied, denied, guarded
}

// allowsAny implements KIP-679 by brute force: it tries the name of every ACL, and a longer name
// with that prefix. Implied operations do not count.
func (n naive) allowsAny(c Client, op kmsg.ACLOperation, kind kmsg.ACLResourceType) bool {
	names := []string{"\x00"}
	for _, e := range n {
		names = append(names, e.ResourceName, e.ResourceName+"\x00")
	}
	for _, name := range names {
		if name == "*" { // the wildcard is not a valid resource name
			continue
		}
		if allowed, _, _ := n.decide(c, op, kind, name); allowed {
			return true
		}
	}
	return false
}

func (n naive) selected(f *Filter) naive {
	found := slices.DeleteFunc(slices.Clone(n), func(e *entry) bool { return !f.Matches(e) })
	slices.SortFunc(found, Compare)
	return found
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func TestIndexAgainstNaive(t *testing.T) {
	for seed := range kit.Seeds(kit.Size(15, 300)) {
		r := rand.New(rand.NewPCG(seed, 1))
		x, all := NewIndex(), naive{}
		ops := []kmsg.ACLOperation{
			kmsg.ACLOperationAll, read, write, describe, kmsg.ACLOperationDelete,
			kmsg.ACLOperationAlterConfigs, kmsg.ACLOperationDescribeConfigs,
		}
		next := 0
		for range 30 {
			var changes [][2]*entry
			for range r.IntN(3) {
				if len(all) > 0 {
					i := r.IntN(len(all))
					changes = append(changes, [2]*entry{all[i], nil})
					all = slices.Delete(all, i, i+1)
				}
			}
			for range r.IntN(4) {
				next++
				e := newEntry(next, pick(r, topic, topic, topic, group, group, 99),
					pick(r, "a", "ab", "abc", "b", "ba", "*", "*"), pick(r, literal, prefixed),
					pick(r, "User:a", "User:b", "User:*"), pick(r, "*", "*", "10.0.0.1", "10.0.0.0/8", "fe80::/16", "nowhere"),
					pick(r, ops...), pick(r, allow, allow, deny))
				changes = append(changes, [2]*entry{nil, e})
				all = append(all, e)
			}
			x = x.With(func(yield func(old, now *entry) bool) {
				for _, c := range changes {
					if !yield(c[0], c[1]) {
						return
					}
				}
			})
			for range 20 {
				c := client(pick(r, "User:a", "User:b", "User:c"), pick(r, "10.0.0.1", "10.0.0.2", "11.0.0.1", "fe80::1"))
				op, kind, name := pick(r, ops[1:]...), pick(r, topic, group), pick(r, "a", "ab", "abc", "abcd", "b", "ba", "bb", "c", "*a")
				got := x.Decide(c, op, kind, name)
				allowed, denied, guarded := all.decide(c, op, kind, name)
				if got.Allows() != allowed || got.Denies() != denied || !denied && got.Guarded != guarded {
					t.Fatalf("seed %d: %s of %s for %v: %+v, want allowed %v, denied %v, guarded %v\n%s",
						seed, OperationName(op), Resource(kind, name), c, got, allowed, denied, guarded, all)
				}
				if got, want := x.AllowsAny(c, write, kind), all.allowsAny(c, write, kind); got != want {
					t.Fatalf("seed %d: WRITE of any %s for %v: %v, want %v\n%s", seed, kind, c, got, want, all)
				}
				f := &Filter{
					ResourceType: pick(r, kind, kmsg.ACLResourceTypeAny), ResourceName: pick(r, nil, &name, new("*")),
					PatternType: pick(r, literal, prefixed, kmsg.ACLResourcePatternTypeAny, kmsg.ACLResourcePatternTypeMatch),
					Principal:   pick(r, nil, &c.Principal), Operation: pick(r, op, kmsg.ACLOperationAny),
					PermissionType: kmsg.ACLPermissionTypeAny,
				}
				if got, want := x.Select(f), all.selected(f); !slices.Equal(got, want) {
					t.Fatalf("seed %d: %+v selects\n%swant\n%s", seed, f, naive(got), want)
				}
			}
		}
	}
}

func (n naive) String() string {
	var b strings.Builder
	for _, e := range n {
		fmt.Fprintf(&b, "%+v\n", *e)
	}
	return b.String()
}

func TestAuthorizer(t *testing.T) {
	ann, root := client("User:ann", "10.0.0.1"), client("User:CN=root,O=x", "10.0.0.1")
	for _, open := range []bool{false, true} {
		a := New([]string{"User:CN=root,O=x"}, open)
		empty := metadata.NewImage("c")
		a.Publish(metadata.NewDelta(empty), empty)
		if a.Authorize(ann, read, topic, "t").Allowed || a.AuthorizeAny(ann, write, topic) || !a.Authorize(root, read, topic, "t").Allowed {
			t.Error("before there is metadata only super users may do something")
		}
		d := metadata.NewDelta(empty)
		guard := newEntry(1, topic, "guarded", literal, "User:bob", "*", read, allow)
		if err := d.Apply(guard); err != nil {
			t.Fatal(err)
		}
		image := d.Image(1, 1)
		a.Publish(d, image)
		if got := a.Authorize(ann, read, topic, "t").Allowed; got != open {
			t.Errorf("allow.everyone.if.no.acl.found=%v: a topic without ACL is allowed: %v", open, got)
		}
		if got := a.AuthorizeAny(ann, write, topic); got != open {
			t.Errorf("allow.everyone.if.no.acl.found=%v: some topic may be written: %v", open, got)
		}
		if got := a.Authorize(ann, read, topic, "guarded"); got.Allowed || got.String() != "no ACL fits" {
			t.Errorf("a topic with the ACL of another user: %+v", got)
		}
		d = metadata.NewDelta(image)
		if err := d.Apply(&metadata.RemoveAccessControlEntryRecord{ID: guard.ID}); err != nil {
			t.Fatal(err)
		}
		a.Publish(d, d.Image(2, 1))
		if got := a.Authorize(ann, read, topic, "guarded").Allowed; got != open {
			t.Errorf("allow.everyone.if.no.acl.found=%v: a topic whose ACL was removed is allowed: %v", open, got)
		}
	}
}

// A decision on the data path must not allocate.
func TestDecideAllocatesNothing(t *testing.T) {
	a := New([]string{"User:root"}, false)
	x := NewIndex().With(manyACLs(1000))
	a.index.Store(x)
	c, name := client("User:ann", "10.0.0.1"), "a-topic-with-a-name-that-is-longer-than-thirty-two-bytes"
	if n := testing.AllocsPerRun(100, func() { a.Authorize(c, write, topic, name) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func manyACLs(n int) iter.Seq2[*entry, *entry] {
	return func(yield func(old, now *entry) bool) {
		for i := range n {
			if !yield(nil, newEntry(i, topic, fmt.Sprintf("topic-%d", i), literal, "User:ann", "*", write, allow)) {
				return
			}
		}
		yield(nil, newEntry(n, topic, "a-topic", prefixed, "User:ann", "10.0.0.0/8", write, allow))
	}
}

func TestSearchesVisitOnlyTheACLsThatTheyAreAbout(t *testing.T) {
	x := NewIndex().With(manyACLs(1000)).With(added(
		newEntry(2000, topic, "topic-7", literal, "User:bob", "*", write, allow),
		newEntry(2001, group, "billing", literal, "User:bob", "*", read, allow),
		newEntry(2002, group, "billing", literal, "User:ann", "*", read, allow),
	))
	for about, f := range map[string]*Filter{
		"a name":      {ResourceType: kmsg.ACLResourceTypeAny, ResourceName: new("topic-7"), PatternType: kmsg.ACLResourcePatternTypeMatch},
		"a principal": {ResourceType: kmsg.ACLResourceTypeAny, Principal: new("User:bob")},
		"a type":      {ResourceType: group},
	} {
		if visited := len(x.candidates(f)); visited != 2 {
			t.Errorf("a filter with %s visits %d ACLs, want 2", about, visited)
		}
	}
	if visited := slices.Collect(x.byPrincipal.allowing("User:bob", write, topic)); len(visited) != 1 {
		t.Errorf("the search for a topic to write to visits %d ACLs, want 1", len(visited))
	}
	if x.With(added()) != x {
		t.Error("metadata without a change of ACLs makes every connection check its permissions again")
	}
}

func BenchmarkDecide(b *testing.B) {
	for _, n := range []int{10, 10_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			x, c := NewIndex().With(manyACLs(n)), client("User:ann", "10.0.0.1")
			b.ReportAllocs()
			for b.Loop() {
				if !x.Decide(c, write, topic, "a-topic-of-mine").Allows() {
					b.Fatal("denied")
				}
			}
		})
	}
}

func TestRangesAreParsedAsInKafka(t *testing.T) {
	for text, want := range map[string]string{
		"10.1.2.3/8": "10.1.2.3/8", "010.000.0.001/08": "10.0.0.1/8", "0.0.0.0/0": "0.0.0.0/0", "10.0.0.1/32": "10.0.0.1/32",
		"fe80::/10": "fe80::/10", "::/0": "::/0",
		"10.0.0.0/33": "", "10.0.0/8": "", "10.0.0.0/": "", "10.0.0.0/-1": "", "10.0.0.0/+8": "",
		"/8": "", "*/8": "", "256.0.0.0/8": "", "fe80::/129": "", "fe80::%eth0/10": "",
		"10..0.0/8": "", "10.0.0.0/8/8": "",
	} {
		got, err := ParseRange(text)
		if want == "" && err == nil || want != "" && (err != nil || got.String() != want) {
			t.Errorf("%s: %v, %v, want %q", text, got, err, want)
		}
	}
}

// FuzzACL checks authorization decisions for an ACL with arbitrary field values.
func FuzzACL(f *testing.F) {
	f.Add("orders", "User:ann", "10.0.0.0/8", int8(2), int8(3), int8(3), int8(3))
	f.Add("*", "User:*", "*", int8(2), int8(4), int8(2), int8(2))
	f.Add("", ":", "fe80::%x", int8(-1), int8(99), int8(-7), int8(0))
	f.Fuzz(func(t *testing.T, name, principal, host string, kind, pattern, op, permission int8) {
		e := &entry{
			ID: metadata.UUID{1}, ResourceType: kind, ResourceName: name, PatternType: pattern,
			Principal: principal, Host: host, Operation: op, PermissionType: permission,
		}
		x := NewIndex().With(added(e))
		c := Client{principal, AddrOf("/" + host)}
		d := x.Decide(c, kmsg.ACLOperation(op), topic, name)
		if d.Allows() && (permission != int8(allow) || kind != int8(topic)) {
			t.Errorf("%+v allows", e)
		}
		if x.AllowsAny(c, kmsg.ACLOperation(op), topic) && !d.Allows() && name != "*" {
			t.Errorf("%+v allows something, but not %q", e, name)
		}
		if host != "*" {
			if got := x.Decide(Client{principal, netip.Addr{}}, kmsg.ACLOperation(op), topic, name); got.ACL != nil {
				t.Errorf("%+v fits a client without an address", e)
			}
		}
		if back := x.With(func(yield func(old, now *entry) bool) { yield(e, nil) }); back.Decide(c,
			kmsg.ACLOperation(op), topic, name).Guarded {
			t.Errorf("%+v is still there", e)
		}
	})
}
