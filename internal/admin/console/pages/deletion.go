package pages

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/base/lists"
	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
)

// deletion is a planned deletion of records. In each partition p, it removes the offsets from
// starts[p] up to, but not including, places[p].
type deletion struct {
	partitions           []*cluster.Partition
	starts, places, ends cluster.Offsets
}

// countFrom counts the offsets that the deletion would remove, starting from the given offset in
// each partition. A partition without a given offset is counted from its log start.
func (d deletion) countFrom(offsets cluster.Offsets) (n int64) {
	for _, p := range d.partitions {
		n += max(0, d.places[p]-max(d.starts[p], offsets[p]))
	}
	return n
}

func previewDeletion(ctx context.Context, r *Request, page *view.Page) error {
	t, err := topicPage(ctx, r, page)
	if err != nil {
		return err
	}
	noteReadOnlyCopy(ctx, r, page, t.Name)
	ask := view.Ask("Preview", view.Hidden("name", t.Name), r.queryInput("partition", "Partition", "all"),
		view.Choice("before", "Delete records before", r.chosen("before"), "offset", "time", "the end"),
		r.queryInput("at", "Offset or time", "42, 15m, 2026-01-31"))
	ask.Note = "Records can be deleted only from the start of a partition. You see a preview first."
	page.Add(ask)
	if !r.Query.Has("before") {
		return nil
	}
	d, err := planDeletion(ctx, r)
	if err != nil {
		return err
	}
	planned, err := r.keepPreview("delete-records", d.partitions, d.places)
	if err != nil {
		return err
	}
	table := view.Paged(r.Query, "partitions", "Partition, First offset now, New first offset, Deleted, Kept",
		d.partitions, func(p *cluster.Partition) view.Row {
			start, place := d.starts[p], d.places[p]
			return view.Row{
				view.Text(p.Partition), offsetCell(start), offsetCell(place),
				view.Count(max(0, place-start)), view.Count(d.ends[p] - place),
			}
		})
	page.Add(view.Section{
		Title: "Preview",
		Note:  previewNote + " The numbers count offsets; with compaction or transactions there are fewer records.",
		Table: table,
	})
	if d.countFrom(nil) == 0 {
		page.Add(view.Section{Note: "There is no record before this place, so there is nothing to delete."})
		return nil
	}
	loss := fmt.Sprintf("This deletes up to %s in %s. It cannot be undone.",
		words.Count(d.countFrom(nil), "record"), words.Count(len(d.partitions), "partition"))
	page.Add(d.unread(ctx, r), view.Act("delete-records", "Delete records", loss, planned).Confirmed(t.Name))
	return nil
}

func planDeletion(ctx context.Context, r *Request) (d deletion, err error) {
	// The cached cluster state may lack new partitions and groups.
	if err := r.refresh(ctx); err != nil {
		return d, err
	}
	t, err := r.topic(ctx, r.name())
	if err != nil {
		return d, err
	}
	if d.partitions, err = partitionsOf(t, r.queried("partition")); err != nil {
		return d, err
	}
	d.starts = r.Kafka.Offsets(ctx, r.state, d.partitions, request.Earliest)
	d.places, d.ends, err = locate(ctx, r, d.partitions, r.chosen("before"))
	return d, err
}

// unread returns a section that lists the groups that have not yet consumed the records to be
// deleted.
func (d deletion) unread(ctx context.Context, r *Request) view.Section {
	readings, readingsErr := r.Kafka.Readings(ctx, r.state)
	var readers []cluster.Listing
	for _, g := range readings.ByTopic[r.name()] {
		readers = append(readers, g.Listing)
	}
	positions, err := r.Kafka.Positions(ctx, r.state, readers)
	if len(r.state.Up()) < len(r.state.Brokers) {
		err = invalid("A broker is down, and may coordinate others.")
	}
	lost := map[string]int64{}
	for _, g := range readers {
		committed := cluster.Offsets{}
		for _, at := range positions[g.Name] {
			committed[at.Partition] = at.Offset
		}
		lost[g.Name] = d.countFrom(committed)
	}
	behind := lists.Filter(readers, func(g cluster.Listing) bool { return lost[g.Name] > 0 })
	return view.Section{
		Title: "Groups that have not read them", Note: "By the committed offsets of the groups that you may describe.",
		Problem: incomplete("groups", cmp.Or(readingsErr, err)),
		Table: view.Paged(r.Query, "groups", "Group, State, Deleted unread", behind, func(g cluster.Listing) view.Row {
			return view.Row{groupLink(g.Name), groupState(g), view.Count(lost[g.Name]).As(view.Warn).To("/group", "name", g.Name)}
		}),
	}
}

func deleteRecords(ctx context.Context, r *Request) error {
	t := r.state.Topic(r.name())
	offsets, err := r.previewed(t)
	if err = cmp.Or(r.confirmed(r.name()), err); err != nil {
		return err
	}
	r.next = view.URL("/topic", "name", t.Name)
	err = r.Kafka.DeleteRecords(ctx, t, offsets, changeTimeoutMs)
	if errors.Is(err, kerr.PolicyViolation) {
		if name := r.Kafka.MirrorOf(ctx, r.state, t.Name); name != "" {
			return invalid("topic %s is a read-only copy in mirror %s; delete the records at the source", t.Name, name)
		}
		if values, _ := topicValues(ctx, r); config.IsProtected(values) {
			return invalid("%s", config.DeleteRecordsRefusal(t.Name))
		}
		return invalid("records can be deleted only if the topic's cleanup.policy has delete; in a compacted topic, produce null for a key")
	}
	return err
}
