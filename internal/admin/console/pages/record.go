package pages

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"strings"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/admin/records/codec"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
)

func oneRecord(ctx context.Context, r *Request, page *view.Page) error {
	t, err := topicPage(ctx, r, page)
	if err != nil {
		return err
	}
	p, err := partitionOf(t, r.Query.Get("partition"))
	if err != nil {
		return err
	}
	offset, err := number[int64]("the offset", r.Query.Get("offset"))
	if err != nil {
		return err
	}
	end := r.Kafka.Offsets(ctx, r.state, []*cluster.Partition{p}, request.Latest).Of(p)
	if end < 0 {
		return invalid("%s", unreachableText(p))
	}
	decoder, err := r.decoder(ctx)
	if err != nil {
		return err
	}
	defer decoder.Close()
	place := []view.Field{
		view.Hidden("name", t.Name), view.Hidden("partition", fmt.Sprint(p.Partition)), view.Hidden("offset", fmt.Sprint(offset)),
	}
	notFound := missing("record at offset", fmt.Sprint(offset))
	_, err = r.Kafka.NewScan().Read(ctx, p, offset, min(offset+1, end), func(b record.Batch, rec record.Record) bool {
		notFound = nil
		key, value := decoder.Decode(rec)
		page.Add(recordFacts(p, b, rec), view.Ask("Decode", append(place, r.decoderFields()...)...),
			recordPart(r, "Key", key), recordPart(r, "Value", value),
			view.Section{
				Title: "Headers", Table: view.Paged(r.Query, "headers", "Name, Value", rec.Headers, func(h record.Header) view.Row {
					return view.Row{view.Text(h.Key), view.Data(h.Value, 1000)}
				}),
			})
		return false
	})
	return cmp.Or(err, notFound)
}

func recordFacts(p *cluster.Partition, b record.Batch, r record.Record) view.Section {
	s := view.Section{Facts: []view.Fact{
		view.NewFact("Partition", view.Text(p.Partition)),
		view.NewFact("Offset", view.Text(r.Offset)),
		view.NewFact("Time (UTC)", view.Time(r.Timestamp)),
		view.NewFact("Compression", view.Text(b.Codec())),
		view.NewFact("Producer id", offsetCell(b.ProducerID())),
	}}
	if b.IsTransactional() {
		s.Note = "This record is part of a transaction. The console shows it even if that is open or aborted."
	}
	return s
}

// recordPart returns the section for a record's key or value. If the query requests this part as a
// download, it also sets r.Download.
func recordPart(r *Request, name string, part codec.Part) view.Section {
	s := view.Section{Title: name}
	s.Note, s.Code = view.Dump(part.Text)
	if part.Used != "" {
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
	if r.Query.Get("download") == name {
		r.Download = bytes.Clone(part.Raw)
		r.DownloadName = "record.bin"
	}
	return s
}
