package group

import (
	"slices"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/records"
)

// epochIndex contains indexes and counters for a group, so that handling a heartbeat need not
// iterate over all members. It is derived only from the group's records in __consumer_offsets.
// Updating it for a record takes time proportional to the record's size.
type epochIndex struct {
	static map[string]*epochMember
	// owners maps each task to the members that hold it or are still revoking it, as an active,
	// standby or warm-up task. The role in the key is always set to Active.
	owners map[assign.Task][]*epochMember
	// releases rises whenever a member gives up a task, so that members that wait for tasks can
	// detect when to try again.
	releases int64
	// settledAt counts the stable members by member epoch. A stable member has no task to revoke,
	// and is not waiting for another member to release one.
	settledAt map[int32]int

	names     counts // number of subscribers of each topic name
	patterns  counts // number of subscribers of each regular expression
	assignors counts // number of members that ask for each assignor

	classicMembers   int
	classicProtocols counts

	// reads has, for each topic, the number of references to it in the group. A reference is a
	// member's subscription, a regular expression that matches the topic, or a subtopology that
	// reads it.
	reads counts
	// readsVersion lets caches detect that they are stale. It rises when the group starts or stops
	// reading a topic, and whenever a topology or share state record is applied.
	readsVersion    int64
	lastReadsChange readsChange

	// subscriptionsHash is the sum of the hashes of all members and resolved regular expressions.
	subscriptionsHash uint64
}

// readsChange describes one change of the set of topics that a group reads. Its version field is
// the group's readsVersion after the change.
type readsChange struct {
	version      int64
	gained, lost []string
}

func newEpochIndex() epochIndex {
	return epochIndex{
		static:           map[string]*epochMember{},
		owners:           map[assign.Task][]*epochMember{},
		settledAt:        map[int32]int{},
		names:            counts{},
		patterns:         counts{},
		assignors:        counts{},
		classicProtocols: counts{},
		reads:            counts{},
	}
}

func (g *epochGroup) memberOrNew(id string) *epochMember {
	if g.members[id] == nil {
		g.members[id] = &epochMember{id: id}
	}
	return g.members[id]
}

// setProfile applies the record that adds, changes or removes a member.
func (g *epochGroup) setProfile(id string, deleted bool, p profile) {
	mb := g.memberOrNew(id)
	g.countProfile(&mb.profile, -1)
	g.subscriptionsHash -= mb.profileHash
	if mb.instance != nil && g.static[*mb.instance] == mb {
		delete(g.static, *mb.instance)
	}
	if deleted {
		g.replaceReads(mb.topics, nil)
		g.setCurrent(id, true, current{})
		delete(g.members, id)
		return
	}
	g.replaceReads(mb.topics, p.topics)
	mb.profile = p
	mb.profileHash = p.hash()
	g.countProfile(&p, 1)
	g.subscriptionsHash += mb.profileHash
	if p.instance != nil {
		g.static[*p.instance] = mb
	}
}

func (g *epochGroup) countProfile(p *profile, by int) {
	g.names.add(by, p.topics...)
	g.patterns.add(by, p.regex)
	g.assignors.add(by, orEmpty(p.assignor))
	if p.classic == nil {
		return
	}
	g.classicMembers += by
	protocols := convert(p.classic.Protocols, func(c records.ClassicProtocol) string { return c.Name })
	g.classicProtocols.add(by, sortedSet(protocols)...)
}

// setRegex applies a ConsumerRegex record, which lists the topics that match a regular expression.
func (g *epochGroup) setRegex(r *records.ConsumerRegex, deleted bool) {
	before := g.topicsOfRegex(r.Regex)
	put(g.regexes, r.Regex, r, deleted)
	after := g.topicsOfRegex(r.Regex)
	g.replaceReads(before, after)
	g.subscriptionsHash += hashRegex(r.Regex, after) - hashRegex(r.Regex, before)
}

// setCurrent applies the record of a member's current assignment.
func (g *epochGroup) setCurrent(id string, deleted bool, c current) {
	if deleted && g.members[id] == nil {
		return
	}
	mb := g.memberOrNew(id)
	old := mb.current
	mb.current = c
	g.countSettled(&old, -1)
	g.countSettled(&c, 1)
	if g.kind == Share {
		return // the partitions of a share group have no exclusive owner
	}
	g.replaceOwned(mb, old.assigned, c.assigned)
	g.replaceOwned(mb, old.revoking, c.revoking)
}

func (g *epochGroup) countSettled(c *current, by int) {
	if c.state == settled && c.epoch != joinEpoch {
		n := g.settledAt[c.epoch] + by
		put(g.settledAt, c.epoch, n, n == 0)
	}
}

// replaceOwned updates g.owners after a change to one of a member's two task lists: the tasks
// assigned to it, or the tasks that it is revoking. If a task is in both lists, the member appears
// twice among the task's owners.
func (g *epochGroup) replaceOwned(mb *epochMember, before, after assign.Tasks) {
	lost := before.Without(after)
	if len(lost) > 0 {
		g.releases++
	}
	for _, t := range lost {
		t = t.As(assign.Active)
		owners := g.owners[t]
		at := slices.Index(owners, mb)
		put(g.owners, t, slices.Delete(owners, at, at+1), len(owners) == 1)
	}
	for _, t := range after.Without(before) {
		t = t.As(assign.Active)
		g.owners[t] = append(g.owners[t], mb)
	}
}

// replaceReads updates g.reads, which counts the references to each topic, when a list of topics
// has changed. The list is a member's subscription, the matches of a regular expression, or the
// input of the streams topology.
func (g *epochGroup) replaceReads(before, after []string) {
	if slices.Equal(before, after) {
		return
	}
	change := readsChange{version: g.readsVersion + 1}
	for _, topic := range after {
		if g.reads[topic] == 0 {
			change.gained = append(change.gained, topic)
		}
		g.reads.add(1, topic)
	}
	for _, topic := range before {
		g.reads.add(-1, topic)
		if g.reads[topic] == 0 {
			change.lost = append(change.lost, topic)
		}
	}
	if len(change.gained)+len(change.lost) > 0 {
		g.readsVersion = change.version
		g.lastReadsChange = change
	}
}
