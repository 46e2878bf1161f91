package pages

import (
	"crypto/rand"
	"slices"
	"sync"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
)

const (
	keptPreviews = 8
	previewNote  = "Nothing is changed yet. The change is for all rows, also those that a filter hides."
)

// Previews has the last offset resets and deletions of records that a user has looked at. The action applies exactly these offsets,
// even if records have arrived since. The zero value is ready for use.
type Previews struct {
	mu   sync.Mutex
	kept []preview
}

type preview struct {
	id      string
	action  string
	name    string // of the group or topic whose page has shown it
	topicID [16]byte
	offsets map[int32]int64
}

// keepPreview remembers a place in each of some partitions of a topic. It returns the field that the action's form needs.
func (r *Request) keepPreview(action string, partitions []*cluster.Partition, places cluster.Offsets) (view.Field, error) {
	planned := preview{rand.Text(), action, r.name(), partitions[0].Topic.ID, map[int32]int64{}}
	for _, p := range partitions {
		if places.Of(p) < 0 {
			return view.Field{}, invalid("%s", silent(p))
		}
		planned.offsets[p.Partition] = places[p]
	}
	all := r.Previews
	all.mu.Lock()
	defer all.mu.Unlock()
	all.kept = first(slices.Insert(all.kept, 0, planned), keptPreviews)
	return view.Hidden("preview", planned.id), nil
}

// previewed returns the offsets of the form's preview. A new topic with the old name has another id, and is refused. t may be nil.
func (r *Request) previewed(t *cluster.Topic) (map[int32]int64, error) {
	all := r.Previews
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, p := range all.kept {
		if p.id == r.field("preview") && p.action == r.field("action") && p.name == r.name() && t != nil && p.topicID == t.ID {
			return p.offsets, nil
		}
	}
	return nil, invalid("the preview is stale; check this new one, and confirm again")
}
