package pages

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
)

const shownRecords = 25

func records(ctx context.Context, r *Request, p *view.Page) error {
	t, err := topicPage(ctx, r, p)
	if err != nil {
		return err
	}
	from := cmp.Or(r.Query.Get("from"), "newest")
	fields := []view.Field{
		view.Hidden("name", t.Name),
		view.Choice("from", "From", from, "newest", "oldest", "offset", "time"),
		r.queryInput("at", "Offset or time", "42, 15m, 2026-01-31"),
		r.queryInput("partition", "Partition", "all"), r.queryInput("key", "Key is", ""), r.queryInput("text", "Contains text", ""),
	}
	p.Add(view.Ask("Show", append(fields, r.decoderFields()...)...))
	partitions, err := partitionsOf(t, r.Query.Get("partition"))
	if err != nil {
		return err
	}
	decoder, err := r.decoder(ctx)
	if err != nil {
		return err
	}
	defer decoder.Close()
	wanted := &search{query: r.Query, key: []byte(r.Query.Get("key")), text: []byte(r.Query.Get("text")), decoder: decoder}
	if from == "newest" && r.Query.Get("at") == "" {
		p.Add(r.tail.step(ctx, r, partitions, wanted))
		return nil
	}
	return scanForward(ctx, r, p, partitions, from, wanted)
}

// locate finds the offset in each partition that corresponds to the position the user chose. It
// also returns the end offsets. The where argument is "oldest", "newest", "the end", "offset" or
// "time".
//
// Offsets are clamped to the partition's range. Partitions whose leader does not respond are
// omitted.
func locate(ctx context.Context, r *Request, partitions []*cluster.Partition, where string) (places, ends cluster.Offsets, err error) {
	timestamp, least := int64(request.Earliest), int64(0)
	switch where {
	case "oldest", "newest", "the end":
		if at := r.Query.Get("at"); at != "" {
			err = invalid("%q does not go with %s; choose offset or time, or clear it", at, where)
		} else if where != "oldest" {
			timestamp = request.Latest
		}
	case "offset":
		least, err = number[int64]("the offset", r.Query.Get("at"))
	case "time":
		timestamp, err = timestampMs(r.Query.Get("at"))
	default:
		err = invalid("%q is not a position in a partition; choose oldest, newest, offset or time", where)
	}
	if err != nil {
		return nil, nil, err
	}
	ends = r.Kafka.Offsets(ctx, r.state, partitions, request.Latest)
	places = r.Kafka.Offsets(ctx, r.state, partitions, timestamp)
	for p, offset := range places {
		switch end := ends.Of(p); {
		case end < 0:
			delete(places, p)
		case offset < 0:
			places[p] = end
		default:
			places[p] = min(max(offset, least), end)
		}
	}
	return places, ends, nil
}

// scanForward adds one page of matching records. It reads the partitions in order, so that a single
// partition and offset identify where the next page begins.
func scanForward(ctx context.Context, r *Request, page *view.Page, partitions []*cluster.Partition, from string, wanted *search) error {
	const scannedPartitions = 1000
	var resumePartition int32
	var resumeOffset int64
	if resume := r.Query.Get("resume"); resume != "" {
		if _, err := fmt.Sscanf(resume, "%d:%d", &resumePartition, &resumeOffset); err != nil {
			return invalid("the address is damaged; start the search again")
		}
	}
	partitions = slices.DeleteFunc(slices.Clone(partitions), func(p *cluster.Partition) bool { return p.Partition < resumePartition })
	places, ends, err := locate(ctx, r, first(partitions, scannedPartitions), from)
	if err != nil {
		return err
	}
	section := view.Section{Note: "By partition and offset. The search has reached the end.", Table: recordTable()}
	scan, table := r.Kafka.NewScan(), section.Table
	for i, p := range partitions {
		offset, known := places[p]
		if !known && i < scannedPartitions {
			warnUnreachable(&section, p)
			continue
		}
		if p.Partition == resumePartition {
			offset = max(offset, resumeOffset)
		}
		if len(table.Rows) < shownRecords {
			offset, err = scan.Read(ctx, p, offset, ends.Of(p), func(_ record.Batch, rec record.Record) bool {
				if row := wanted.find(scan, p, rec); row != nil {
					table.Rows = append(table.Rows, row)
				}
				return len(table.Rows) < shownRecords
			})
		}
		if err != nil || offset < ends.Of(p) || i == scannedPartitions {
			section.Note = fmt.Sprintf("By partition and offset. The search has stopped before offset %d of partition %d.",
				offset, p.Partition)
			section.Links = []view.Link{{Text: "Continue", URL: view.With(r.Query, "resume", fmt.Sprintf("%d:%d", p.Partition, offset))}}
			break
		}
	}
	section.Problem = strings.TrimSpace(section.Problem + " " + wanted.failure)
	page.Add(section)
	return err
}
