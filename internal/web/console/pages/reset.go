package pages

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"sync"

	"gregor/internal/web/console/cluster"
	"gregor/internal/web/console/view"
)

const (
	keptPreviews = 8
	stopMembers  = "the group has members; stop them before you reset its offsets"
)

// Previews has the last offset resets that a user has looked at. A reset applies exactly these offsets, even if records have
// arrived since. The zero value is ready for use.
type Previews struct {
	mu   sync.Mutex
	kept []preview
}

type preview struct {
	id, group string
	topicID   [16]byte
	offsets   map[int32]int64
}

func (all *Previews) add(p preview) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.kept = first(slices.Insert(all.kept, 0, p), keptPreviews)
}

func (all *Previews) find(id string) (preview, bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if i := slices.IndexFunc(all.kept, func(p preview) bool { return p.id == id }); i >= 0 {
		return all.kept[i], true
	}
	return preview{}, false
}

func previewReset(ctx context.Context, r *Request, page *view.Page) error {
	g, err := groupPage(ctx, r, page)
	if err != nil {
		return err
	}
	progress, err := r.Kafka.Progress(ctx, r.state, g)
	if err != nil {
		return err
	}
	name, current := r.Query.Get("topic"), map[int32]view.Cell{}
	for _, at := range progress.Positions {
		if name = cmp.Or(name, at.Partition.Topic.Name); name == at.Partition.Topic.Name {
			current[at.Partition.Partition] = offsetCell(at.Offset)
		}
	}
	page.Add(view.Ask("Preview", view.Hidden("name", g.Name), view.Input("topic", "Topic", name, ""), r.asked("partition", "Partition", "all"),
		view.Choice("to", "To", r.Query.Get("to"), "oldest", "newest", "offset", "time"), r.asked("at", "Offset or time", "42, 15m, 2026-01-31")))
	if !r.Query.Has("to") {
		return nil
	}
	t, err := r.topic(ctx, name)
	if err != nil {
		return err
	}
	partitions, err := partitionsOf(t, r.Query.Get("partition"))
	if err != nil {
		return err
	}
	places, ends, err := locate(ctx, r, partitions, r.Query.Get("to"))
	if err != nil {
		return err
	}
	planned := preview{rand.Text(), g.Name, t.ID, map[int32]int64{}}
	for _, p := range partitions {
		if places.Of(p) < 0 {
			return invalid("%s", silent(p))
		}
		planned.offsets[p.Partition] = places[p]
	}
	r.Previews.add(planned)
	section := view.Section{Title: "Preview", Note: "Nothing is changed yet."}
	section.Table = view.Paged(r.Query, "partitions", "Partition, Offset now, New offset, New lag", partitions, func(p *cluster.Partition) view.Row {
		return view.Row{view.Text(p.Partition), cmp.Or(current[p.Partition], offsetCell(-1)), offsetCell(places[p]), view.Count(ends[p] - places[p])}
	})
	if g.State != "Empty" {
		section.Problem = stopMembers
	}
	page.Add(section, view.Act("reset", "Reset offsets", "The group will read records again, or skip them.",
		view.Hidden("preview", planned.id), view.Hidden("topic", t.Name)).Confirmed(g.Name))
	return nil
}

func reset(ctx context.Context, r *Request) error {
	g, err := r.group(ctx)
	if err = cmp.Or(err, r.confirmed(g.Name)); err != nil {
		return err
	}
	if g.State != "Empty" {
		return invalid(stopMembers)
	}
	t := r.state.Topic(r.field("topic"))
	planned, ok := r.Previews.find(r.field("preview"))
	if !ok || planned.group != g.Name || t == nil || t.ID != planned.topicID {
		return invalid("the preview is stale; check this new one, and confirm again")
	}
	r.next = view.URL("/group", "name", g.Name)
	return r.Kafka.Reset(ctx, g, t, planned.offsets)
}
