package group

import (
	"slices"
	"sort"
)

// maxTopicChanges is how many changed topics a [TopicChanges] remembers at least. It forgets the older half at twice as many.
const maxTopicChanges = 2048

// TopicChanges lists the topics that were last created, deleted or given partitions. With it a group finds out whether a change
// concerns it at the cost of that change, and not at the cost of all its topics or those of the cluster. The zero value knows nothing.
type TopicChanges struct {
	after    int64   // the list has all changes after this TopicsVersion
	versions []int64 // ascending; one for each name
	names    []string
}

// Since returns the names of the topics that have changed after a TopicsVersion, some perhaps twice. The caller must not change
// the list. known is false if that version is 0 or too old: then any topic may have changed.
func (c TopicChanges) Since(version int64) (names []string, known bool) {
	if c.after == 0 || version < c.after {
		return nil, false
	}
	first := sort.Search(len(c.versions), func(i int) bool { return c.versions[i] > version })
	return slices.Clip(c.names[first:]), true
}

// NoteTopicChanges sets a higher TopicsVersion, and notes which topics have changed with it. It is for the one who builds the next
// Cluster from a copy of the newest. Older copies stay as they are: they share the list, but it only grows behind their end.
func (c *Cluster) NoteTopicChanges(version int64, names []string) {
	changes := &c.Changes
	if changes.after == 0 {
		changes.after = c.TopicsVersion
	}
	c.TopicsVersion = version
	for _, name := range names {
		changes.versions = append(changes.versions, version)
		changes.names = append(changes.names, name)
	}
	if len(changes.names) >= 2*maxTopicChanges {
		forgotten := len(changes.names) - maxTopicChanges
		changes.after = changes.versions[forgotten-1]
		changes.versions = slices.Clone(changes.versions[forgotten:])
		changes.names = slices.Clone(changes.names[forgotten:])
	}
}
