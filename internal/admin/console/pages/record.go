package pages

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/search"
	"gregor/internal/admin/console/view"
	"gregor/internal/admin/records/codec"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
)

// readRecord calls visit with the record that the page is about.
func (r *Request) readRecord(ctx context.Context, t *cluster.Topic, visit func(*search.Decoded)) error {
	p, err := partitionOf(t, r.Query.Get("partition"))
	if err != nil {
		return err
	}
	offset, err := number[int64]("the offset", r.Query.Get("offset"))
	if err != nil {
		return err
	}
	if r.Kafka.Offsets(ctx, r.state, []*cluster.Partition{p}, request.Latest).Of(p) < 0 {
		return invalid("%s", unreachableText(p))
	}
	source, err := r.source(t)
	if err != nil {
		return err
	}
	err = source.Record(ctx, p.Partition, offset, visit)
	if errors.Is(err, search.ErrNoRecord) {
		return missing("record at offset", fmt.Sprint(offset))
	}
	return err
}

func oneRecord(ctx context.Context, r *Request, page *view.Page) error {
	t, err := topicPage(ctx, r, page)
	if err != nil {
		return err
	}
	return r.readRecord(ctx, t, func(d *search.Decoded) {
		place := []view.Field{
			view.Hidden("name", t.Name), view.Hidden("partition", fmt.Sprint(d.Partition)), view.Hidden("offset", fmt.Sprint(d.Offset)),
		}
		headers := view.Paged(r.Query, "headers", "Name, Value", d.Headers, func(h record.Header) view.Row {
			return view.Row{view.Text(h.Key), view.Data(h.Value, 1000)}
		})
		page.Add(recordFacts(d), view.Ask("Decode", append(place, r.decoderFields()...)...),
			recordPart(r, "Key", d.KeyPart), recordPart(r, "Value", d.ValuePart),
			view.Section{Title: "Headers", Table: headers}, sendAgainForm(t))
	})
}

func recordFacts(d *search.Decoded) view.Section {
	s := view.Section{Facts: []view.Fact{
		view.NewFact("Partition", view.Text(d.Partition)),
		view.NewFact("Offset", view.Text(d.Offset)),
		view.NewFact("Time (UTC)", view.Time(d.Timestamp)),
		view.NewFact("Compression", view.Text(d.Batch.Codec())),
		view.NewFact("Producer id", offsetCell(d.Batch.ProducerID())),
	}}
	if d.Batch.IsTransactional() {
		s.Facts = append(s.Facts, view.NewFact("Transaction", transactionCell(d)))
	}
	switch {
	case d.Aborted:
		s.Problem = "The transaction of this record was aborted. Consumers with read_committed never get the record."
	case d.Undecided:
		s.Problem = "The transaction of this record, or an earlier one, is still open. Consumers with read_committed wait for it."
	}
	return s
}

// recordPart returns the section for a record's key or value. If the query requests this part as a
// download, it also sets r.Download.
func recordPart(r *Request, name string, part codec.Part) view.Section {
	s := view.Section{Title: name}
	if part.Used == "" {
		s.Note, s.Code = view.Dump(part.Raw)
	} else {
		_, s.Code = view.DumpText(part.Text)
		s.Note = part.Used + ", " + view.Size(int64(len(part.Raw)))
	}
	if part.Err != nil {
		s.Problem = "Not decoded: " + part.Err.Error()
	}
	name = strings.ToLower(name)
	if len(part.Raw) > 0 {
		s.Links = []view.Link{{Text: "Download the " + name, URL: view.With(r.Query, "download", name)}}
	}
	if part.Subject != "" {
		s.Links = append(s.Links, view.Link{Text: "Schema of the " + name, URL: versionLink("", part.Subject, part.Version).URL})
	}
	if r.Query.Get("download") == name && part.Raw != nil {
		r.Download = downloadOf("record.bin", bytes.Clone(part.Raw))
	}
	return s
}
