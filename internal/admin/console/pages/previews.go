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

// Previews stores the offset resets and record deletions that a session has recently previewed. The
// confirmed action applies exactly the previewed offsets, even if records have arrived since. The
// zero value is ready for use.
type Previews struct {
	mu   sync.Mutex
	kept []preview
}

type preview struct {
	id      string
	action  string
	name    string // name is the group or topic whose page showed the preview.
	topicID [16]byte
	offsets map[int32]int64
}

// keepPreview remembers the offsets that a preview page shows, so that the action uses the same
// offsets when the user confirms it. It returns a hidden form field that identifies the preview.
func (r *Request) keepPreview(action string, partitions []*cluster.Partition, places cluster.Offsets) (view.Field, error) {
	planned := preview{rand.Text(), action, r.name(), partitions[0].Topic.ID, map[int32]int64{}}
	for _, p := range partitions {
		if places.Of(p) < 0 {
			return view.Field{}, invalid("%s", unreachableText(p))
		}
		planned.offsets[p.Partition] = places[p]
	}
	all := r.Previews
	all.mu.Lock()
	defer all.mu.Unlock()
	all.kept = first(slices.Insert(all.kept, 0, planned), keptPreviews)
	return view.Hidden("preview", planned.id), nil
}

// previewed returns the offsets of the preview that the form refers to. It fails if t is nil, or if
// the topic has been recreated since the preview.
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
