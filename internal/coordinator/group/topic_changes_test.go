package group

import (
	"fmt"
	"slices"
	"testing"
)

// Changes.Since must either return exactly the topics that have changed since a version, or report
// that it does not know them. That must also hold for older copies of the Cluster value.
func TestTopicChangesAreCompleteOrUnknown(t *testing.T) {
	cluster := Cluster{TopicsVersion: 1}
	var all []string
	namesUpTo := map[int64]int{1: 0}
	var copies []Cluster
	for step, size := range []int{1, 3, maxTopicChanges, 2, maxTopicChanges, 1, 3 * maxTopicChanges, 1} {
		for i := range size {
			all = append(all, fmt.Sprint(step, "-", i))
		}
		cluster.NoteTopicChanges(cluster.TopicsVersion+10, all[len(all)-size:])
		namesUpTo[cluster.TopicsVersion] = len(all)
		copies = append(copies, cluster)
	}
	for _, c := range copies {
		if _, known := c.Changes.Since(0); known {
			t.Errorf("version %d knows the changes since version 0", c.TopicsVersion)
		}
		if len(c.Changes.names) >= 2*maxTopicChanges {
			t.Errorf("version %d remembers %d names", c.TopicsVersion, len(c.Changes.names))
		}
		for version := int64(1); version <= c.TopicsVersion; version += 10 {
			want := all[namesUpTo[version]:namesUpTo[c.TopicsVersion]]
			got, known := c.Changes.Since(version)
			if known && !slices.Equal(got, want) || !known && len(want) <= maxTopicChanges {
				t.Errorf("from version %d to %d: %d names, known %t; want %d", version, c.TopicsVersion, len(got), known, len(want))
			}
		}
	}
}
