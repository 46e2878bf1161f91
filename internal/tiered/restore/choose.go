package restore

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"gregor/internal/base/lists"
	"gregor/internal/metadata"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/inventory"
)

// clockSlack is how far the clocks of a broker and of the store may differ.
const clockSlack = 15 * time.Minute

// candidate is a topic that appears in the backup or has segments in the store.
type candidate struct {
	name string
	// keyName is the topic's name in the keys of the remote store. It differs from the name field
	// if the topic was deleted, and then restored from the trash under a new name.
	keyName  string
	id       metadata.UUID
	saved    *backup.Saved                 // nil if the topic is in no backup
	stored   map[int32][]*inventory.Stored // listed segments, by partition
	modified time.Time                     // modification time of the topic's newest object
}

// candidatesOf returns the topics that are in the metadata backup or have segments in the remote
// store, sorted by name.
func candidatesOf(b *backup.Backup, listed *inventory.Inventory) []*candidate {
	byID := map[metadata.UUID]*candidate{}
	for id, saved := range b.Topics {
		byID[id] = &candidate{
			name:    saved.Name,
			keyName: metadata.RemoteName(saved.Name, saved.Settings),
			id:      id,
			saved:   saved,
			stored:  map[int32][]*inventory.Stored{},
		}
	}
	for _, stored := range listed.Segments {
		p := stored.Partition
		c := byID[p.TopicID]
		if c == nil && (stored.Foreign || !stored.IsComplete()) {
			continue
		}
		if c == nil {
			c = &candidate{name: p.Topic, keyName: p.Topic, id: p.TopicID, stored: map[int32][]*inventory.Stored{}}
			byID[p.TopicID] = c
		}
		if stored.Foreign && c.inStore(p.Index) != p {
			continue
		}
		c.stored[p.Index] = append(c.stored[p.Index], stored)
		if stored.Modified.After(c.modified) {
			c.modified = stored.Modified
		}
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b *candidate) int {
		return cmp.Or(cmp.Compare(a.name, b.name), slices.Compare(a.id[:], b.id[:]))
	})
}

// wasDeleted reports whether the topic had been deleted, so that any of its objects in the remote
// store are just leftovers.
func (c *candidate) wasDeleted(b *backup.Backup) bool {
	if c.saved != nil {
		return !c.saved.Deleted.IsZero()
	}
	return c.modified.Add(clockSlack).Before(b.CompleteAt)
}

// isLocal reports whether the topic had no tiered storage. The metadata backup must say so, and one
// of the following must hold:
//   - The remote store has no segments of the topic.
//   - The segments are older than the backup, whose settings show that tiering was switched off.
//
// Any other segments suggest that tiering was enabled after the backup.
func (c *candidate) isLocal() bool {
	if c.saved == nil || c.saved.Tiered {
		return false
	}
	return len(c.stored) == 0 || c.modified.Before(c.saved.At) && c.saved.Settings[deleteOnDisableKey] != ""
}

// lastSeen is the last time at which the topic is known to have existed.
func (c *candidate) lastSeen() time.Time {
	if c.saved != nil && c.saved.Deleted.IsZero() && c.saved.At.After(c.modified) {
		return c.saved.At
	}
	return c.modified
}

// choose divides the candidates into topics to restore and topics to skip. The third result lists
// the entries of o.Topics that match no candidate. An expression brings no deleted topic back.
func choose(all []*candidate, b *backup.Backup, o Options) (chosen []*candidate, skipped []Skipped, unknown []string) {
	named := o.Topics.Names()
	isNamed := func(c *candidate) bool {
		return slices.Contains(named, c.name) || slices.Contains(named, c.id.String())
	}
	byName := map[string][]*candidate{}
	var known []string
	for _, c := range all {
		name := c.name
		if id := c.id.String(); slices.Contains(named, id) {
			known = append(known, name)
			name = id
		}
		known = append(known, name)
		if o.Topics.Matches(name) {
			byName[c.name] = append(byName[c.name], c)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		newest := slices.MaxFunc(byName[name], func(x, y *candidate) int {
			// Prefer a tiered topic to a newer local topic with the same name, which a client may
			// have auto-created in the new cluster.
			return cmp.Or(
				lists.FalseFirst(!x.wasDeleted(b), !y.wasDeleted(b)),
				lists.FalseFirst(!x.isLocal(), !y.isLocal()),
				x.lastSeen().Compare(y.lastSeen()),
			)
		})
		for _, c := range byName[name] {
			reason := reasonToSkip(c, newest, b, isNamed(c), o)
			switch {
			case reason == "":
				chosen = append(chosen, c)
			case reason != SkippedDeleted || len(c.stored) > 0 || isNamed(c):
				skipped = append(skipped, Skipped{Topic: c.name, ID: c.id.String(), Reason: reason})
			}
		}
	}
	return chosen, skipped, o.Topics.Unmatched(known)
}

func reasonToSkip(c, newest *candidate, b *backup.Backup, isNamed bool, o Options) string {
	switch {
	case c.wasDeleted(b) && (!isNamed || c != newest || len(c.stored) == 0):
		return SkippedDeleted
	case c.isLocal() && (c != newest || !isNamed && !o.LocalTopics):
		return SkippedLocal
	case c != newest:
		return SkippedOlder
	}
	return ""
}
