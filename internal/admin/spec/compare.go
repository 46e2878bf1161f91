package spec

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/auth/sasl"
	"gregor/internal/base/words"
	"gregor/internal/config"
)

// defaultIterations is the default of kafka-configs.sh.
const defaultIterations = 4096

// comparison collects the differences between a cluster and a description.
type comparison struct {
	has     *Reading
	changes []*Change
}

// compare returns all that has to change for a cluster to match wanted, including removals. It
// leaves out the parts that wanted does not have, and does not compare passwords.
func compare(has *Reading, wanted *Cluster) []*Change {
	c := comparison{has: has}
	if wanted.Settings != nil {
		c.values(Change{Place: Place{Part: Settings}}, has.Settings, wanted.Settings)
	}
	pair(has.Topics, wanted.Topics, func(t Topic) string { return t.Name }, c.topic)
	pair(has.Groups, wanted.Groups, func(g Group) string { return g.Name }, c.group)
	pair(has.ACLs, wanted.ACLs, func(a ACL) ACL { return a }, c.acl)
	pair(has.Quotas, wanted.Quotas, Quota.String, c.quota)
	pair(has.Users, wanted.Users, func(u User) string { return u.Name }, c.user)
	for _, change := range c.changes {
		change.Refusal = cmp.Or(has.Lacks[change.Part], change.Refusal)
	}
	markNewUsers(has, c.changes)
	delayAfterDenials(c.changes)
	return c.changes
}

// pair calls each for the entries with the same key. An entry that one side lacks is nil.
func pair[T any, K comparable](has, wanted []T, key func(T) K, each func(has, wanted *T)) {
	if wanted == nil {
		return
	}
	left := make(map[K]*T, len(has))
	for i := range has {
		left[key(has[i])] = &has[i]
	}
	for i := range wanted {
		k := key(wanted[i])
		each(left[k], &wanted[i])
		delete(left, k)
	}
	for i := range has {
		if left[key(has[i])] != nil {
			each(&has[i], nil)
		}
	}
}

// add adds a change of the entry that base has.
func (c *comparison) add(base Change, action Action, key, from, to string) *Change {
	base.Action, base.Key, base.From, base.To = action, key, from, to
	c.changes = append(c.changes, &base)
	return &base
}

// values compares the settings or limits of an entry.
func (c *comparison) values(base Change, has, wanted map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(wanted)) {
		old, exists := has[key]
		switch {
		case !exists:
			change := c.add(base, Create, key, "", wanted[key])
			// Brokers store any name for their plug-ins and then hide its value, so a typo would
			// stay a difference forever.
			if base.Part == Settings && config.Lookup(config.ScopeBroker, key) == nil {
				change.Refusal, change.IsMistake = CheckSetting(Settings, key, wanted[key]).Error(), true
			}
		case !meanTheSame(base.Part, key, old, wanted[key]):
			c.add(base, Alter, key, old, wanted[key])
		}
	}
	for _, key := range slices.Sorted(maps.Keys(has)) {
		if _, isWanted := wanted[key]; !isWanted {
			c.add(base, Remove, key, has[key], "")
		}
	}
}

func (c *comparison) topic(has, wanted *Topic) {
	t := cmp.Or(wanted, has)
	base := Change{Place: Place{Part: Topics, Name: t.Name}, topic: t}
	switch {
	case has == nil:
		c.add(base, Create, "", "", t.summary())
		return
	case wanted == nil:
		c.add(base, Remove, "", "", "")
		return
	}
	if wanted.Partitions > 0 && wanted.Partitions != has.Partitions {
		change := c.add(base, Alter, PartitionsKey, fmt.Sprint(has.Partitions), fmt.Sprint(wanted.Partitions))
		if wanted.Partitions < has.Partitions {
			change.Refusal = "a topic cannot lose partitions; put its number into the file, or use a new topic"
		}
	}
	if wanted.Replicas > 0 && wanted.Replicas != has.Replicas {
		change := c.add(base, Alter, ReplicasKey, fmt.Sprint(has.Replicas), fmt.Sprint(wanted.Replicas))
		change.Refusal = "replicas are moved by another command; first run " + words.Command(
			"gregor", "balance", "--bootstrap-server", "HOST:PORT", "--topic", t.Name, "--replication-factor", change.To, "--execute")
	}
	c.values(base, has.Settings, wanted.Settings)
}

func (t *Topic) summary() string {
	var parts []string
	if t.Partitions > 0 {
		parts = append(parts, words.Count(t.Partitions, "partition"))
	}
	if t.Replicas > 0 {
		parts = append(parts, words.Count(int(t.Replicas), "replica"))
	}
	for _, key := range slices.Sorted(maps.Keys(t.Settings)) {
		parts = append(parts, key+"="+t.Settings[key])
	}
	return strings.Join(parts, ", ")
}

func (c *comparison) group(has, wanted *Group) {
	base := Change{Place: Place{Part: Groups, Name: cmp.Or(wanted, has).Name}}
	c.values(base, cmp.Or(has, &Group{}).Settings, cmp.Or(wanted, &Group{}).Settings)
}

func (c *comparison) acl(has, wanted *ACL) {
	if has != nil && wanted != nil {
		return
	}
	a, action := wanted, Create
	if wanted == nil {
		a, action = has, Remove
	}
	c.add(Change{Place: Place{Part: ACLs, Name: a.String()}, acl: a}, action, "", "", "")
}

func (c *comparison) quota(has, wanted *Quota) {
	texts := func(q *Quota) map[string]string {
		limits := map[string]string{}
		for key, limit := range cmp.Or(q, &Quota{}).Limits {
			limits[key] = strconv.FormatFloat(limit, 'f', -1, 64)
		}
		return limits
	}
	q := cmp.Or(wanted, has)
	c.values(Change{Place: Place{Part: Quotas, Name: q.String()}, quota: q}, texts(has), texts(wanted))
}

func (c *comparison) user(has, wanted *User) {
	u := cmp.Or(wanted, has)
	base := Change{Place: Place{Part: Users, Name: u.Name}, user: u}
	old, next := cmp.Or(has, &User{}).Iterations, map[string]int32{}
	if wanted != nil {
		next = wanted.credentials(old)
		base.user = &User{Name: u.Name, Iterations: next, Password: u.Password}
	}
	for _, mechanism := range Mechanisms {
		from, to := fmt.Sprintf("%d iterations", old[mechanism]), fmt.Sprintf("%d iterations", next[mechanism])
		var change *Change
		switch {
		case old[mechanism] == next[mechanism]:
		case next[mechanism] == 0:
			c.add(base, Remove, mechanism, "", "")
		case old[mechanism] == 0:
			change = c.add(base, Create, mechanism, "", "")
		default:
			change = c.add(base, Alter, mechanism, from, to)
		}
		if change != nil && u.Password == "" {
			change.Refusal = "this needs the user's password; add password: {env: NAME} or password: {file: PATH}"
		}
	}
}

// credentials returns the iterations by mechanism that a user shall have. What the description
// leaves open stays as it is in old.
func (u *User) credentials(old map[string]int32) map[string]int32 {
	if len(u.Iterations) == 0 && len(old) > 0 {
		return old
	}
	if len(u.Iterations) == 0 {
		return map[string]int32{sasl.ScramSHA512: defaultIterations}
	}
	next := map[string]int32{}
	for mechanism, iterations := range u.Iterations {
		next[mechanism] = cmp.Or(iterations, old[mechanism], defaultIterations)
	}
	return next
}
