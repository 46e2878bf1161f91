package group

import (
	"slices"
	"sort"
)

// maxTopicChanges is the number of changes that a [TopicChanges] keeps when it is trimmed. It is
// trimmed when it has grown to twice that number.
const maxTopicChanges = 2048

// TopicChanges lists the topics that were recently created, deleted or given more partitions. It
// lets a group check whether a change affects it without scanning all its topics. The zero value
// has no history, so Since reports every version as unknown.
type TopicChanges struct {
	after    int64   // the list has all changes after this TopicsVersion
	versions []int64 // versions[i] is the TopicsVersion at which names[i] changed; ascending
	names    []string
}

// Since returns the names of the topics that have changed after the given TopicsVersion. The list
// may contain duplicates, and must not be modified. If the version is 0 or too old, known is false,
// and the caller must assume that every topic has changed.
func (c TopicChanges) Since(version int64) (names []string, known bool) {
	if c.after == 0 || version < c.after {
		return nil, false
	}
	first := sort.Search(len(c.versions), func(i int) bool { return c.versions[i] > version })
	return slices.Clip(c.names[first:]), true
}

// NoteTopicChanges raises TopicsVersion to version, and records the topics that have changed. c
// must be a copy of the newest Cluster that has not been published yet. Older Clusters share the
// backing arrays of the change list. That is safe, because entries are only appended.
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
