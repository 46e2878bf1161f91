package pages

import (
	"cmp"
	"context"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
)

const stopMembers = "the group has members; stop them before you reset its offsets"

func previewReset(ctx context.Context, r *Request, page *view.Page) error {
	g, err := groupPage(ctx, r, page)
	if err != nil {
		return err
	}
	progress, err := r.Kafka.Progress(ctx, r.state, g)
	if err != nil {
		return err
	}
	name, current := r.Query.Get("topic"), map[int32]int64{}
	for _, at := range progress.Positions {
		name = cmp.Or(name, at.Partition.Topic.Name)
		if name == at.Partition.Topic.Name {
			current[at.Partition.Partition] = at.Offset
		}
	}
	page.Add(view.Ask("Preview", view.Hidden("name", g.Name),
		view.Input("topic", "Topic", name, ""), r.queryInput("partition", "Partition", "all"),
		view.Choice("to", "To", r.chosen("to"), "oldest", "newest", "offset", "time"),
		r.queryInput("at", "Offset or time", "42, 15m, 2026-01-31")))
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
	places, ends, err := locate(ctx, r, partitions, r.chosen("to"))
	if err != nil {
		return err
	}
	planned, err := r.keepPreview("reset", partitions, places)
	if err != nil {
		return err
	}
	section := view.Section{Title: "Preview", Note: previewNote}
	section.Table = view.Paged(r.Query, "partitions", "Partition, Offset now, New offset, New lag",
		partitions, func(p *cluster.Partition) view.Row {
			now, committed := current[p.Partition]
			if !committed {
				now = -1
			}
			return view.Row{view.Text(p.Partition), offsetCell(now), offsetCell(places[p]), view.Count(ends[p] - places[p])}
		})
	if g.State != "Empty" {
		section.Problem = stopMembers
		section.ProblemURL = groupLink(g.Name).URL
	}
	page.Add(section, view.Act("reset", "Reset offsets", "The group will read records again, or skip them.",
		planned, view.Hidden("topic", t.Name)).Confirmed(g.Name))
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
	offsets, err := r.previewed(t)
	if err != nil {
		return err
	}
	r.next = view.URL("/group", "name", g.Name)
	return r.Kafka.Reset(ctx, g, t, offsets)
}
