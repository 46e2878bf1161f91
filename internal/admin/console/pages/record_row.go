package pages

import (
	"fmt"
	"net/url"
	"strings"

	"gregor/internal/admin/console/search"
	"gregor/internal/admin/console/view"
	"gregor/internal/admin/records/codec"
)

func recordTable() *view.Table {
	return &view.Table{Name: "records", Columns: []string{"Partition", "Offset", "Time (UTC)", "Key", "Value", "Headers"}}
}

// recordURL returns the URL of a record's page, preserving the decoders selected in query.
func recordURL(query url.Values, topic string, partition int32, offset int64) string {
	pairs := []string{"name", topic, "partition", fmt.Sprint(partition), "offset", fmt.Sprint(offset)}
	for _, name := range []string{keyAs, valueAs} {
		if query.Has(name) {
			pairs = append(pairs, name, query.Get(name))
		}
	}
	return view.URL("/topic/record", pairs...)
}

func recordRow(query url.Values, r *search.Decoded) view.Row {
	var headers []string
	for _, h := range first(r.Headers, 40) {
		headers = append(headers, view.Line(h.Key, 100)+"="+view.Data(h.Value, 100).Text)
	}
	link := recordURL(query, query.Get("name"), r.Partition, r.Offset)
	offset := view.Cell{Text: fmt.Sprint(r.Offset), URL: link}
	if r.Transaction() != "" {
		offset = offset.And(transactionCell(r))
	}
	return view.Row{
		view.Text(r.Partition), offset, view.Time(r.Timestamp),
		partCell(r.KeyPart, 100, link), partCell(r.ValuePart, 300, link),
		view.Text(view.Line(strings.Join(headers, ", "), 120)).As(view.Code),
	}
}

func transactionCell(r *search.Decoded) view.Cell {
	switch {
	case r.Aborted:
		return view.Text(r.Transaction()).As(view.Bad)
	case r.Undecided:
		return view.Text(r.Transaction()).As(view.Warn)
	}
	return view.Text("committed").As(view.Good)
}

// partCell returns a cell with the start of a key or value, and the decoder's name. If decoding
// failed, the cell links to the record's page, which shows the error.
func partCell(p codec.Part, maxBytes int, recordLink string) view.Cell {
	cell := view.TextData(p.Text, maxBytes)
	if p.Used == "" {
		cell = view.Data(p.Raw, maxBytes)
	}
	switch {
	case p.Subject != "":
		cell = cell.And(versionLink(p.Used, p.Subject, p.Version).As(view.Tag))
	case p.Used != "":
		cell = cell.And(view.Text(p.Used).As(view.Tag))
	}
	if p.Err != nil {
		cell = cell.And(view.Cell{Text: "not decoded", URL: recordLink, Look: view.Warn})
	}
	return cell
}
