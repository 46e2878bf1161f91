package pages

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/admin/records/codec"
	"gregor/internal/protocol/record"
	"gregor/internal/registry/serde"
)

// These query parameters select the decoders for keys and values.
const (
	keyAs   = "key-as"
	valueAs = "value-as"
)

func (r *Request) decoderFields() []view.Field {
	return []view.Field{
		view.Choice(keyAs, "Key as", r.Query.Get(keyAs), codec.Choices()...),
		view.Choice(valueAs, "Value as", r.Query.Get(valueAs), codec.Choices()...),
	}
}

func (r *Request) decoder(ctx context.Context) (*codec.Decoder, error) {
	var schemas *serde.Serde
	if r.Schemas != nil {
		schemas = r.Schemas.Serde
	}
	d, err := codec.NewDecoder(ctx, schemas, r.name(), r.Query.Get(keyAs), r.Query.Get(valueAs))
	if err != nil {
		return nil, invalid("%v", err)
	}
	return d, nil
}

// search decodes records, and matches them against the URL query, for one page load or live update.
type search struct {
	query     url.Values
	key, text []byte
	decoder   *codec.Decoder
	failure   string // failure describes the first record that could not be decoded.
}

func (s *search) empty() bool { return len(s.key)+len(s.text) == 0 }

// find returns the table row for a record, or nil if the record does not match. The decoded text
// counts towards the scan's limit on bytes, because a small record can decode to megabytes.
func (s *search) find(scan *cluster.Scan, p *cluster.Partition, r record.Record) view.Row {
	key, value := s.decoder.Decode(r)
	for _, part := range []codec.Part{key, value} {
		if part.Used != "" {
			scan.Charge(len(part.Text))
		}
		if part.Err != nil && s.failure == "" {
			s.failure = fmt.Sprintf("Some records are not decoded, so a search sees only their bytes. At offset %d of partition %d: %v",
				r.Offset, p.Partition, part.Err)
		}
	}
	inHeader := func(h record.Header) bool {
		return strings.Contains(h.Key, string(s.text)) || bytes.Contains(h.Value, s.text)
	}
	if s.isKey(key) && (s.isIn(value) || s.isIn(key) || slices.ContainsFunc(r.Headers, inHeader)) {
		return s.row(p, r, key, value)
	}
	return nil
}

// isKey reports whether key matches the key filter. A key that decodes to a JSON string also
// matches without its quotes.
func (s *search) isKey(key codec.Part) bool {
	if len(s.key) == 0 || bytes.Equal(key.Text, s.key) {
		return true
	}
	var unquoted string
	return key.Used != "" && json.Unmarshal(key.Text, &unquoted) == nil && unquoted == string(s.key)
}

// isIn reports whether p contains the search text. Decoding escapes quotes and backslashes, so text
// containing them is also searched for in the raw bytes.
func (s *search) isIn(p codec.Part) bool {
	return bytes.Contains(p.Text, s.text) || bytes.ContainsAny(s.text, `"\`) && bytes.Contains(p.Raw, s.text)
}

func recordTable() *view.Table {
	return &view.Table{Name: "records", Columns: []string{"Partition", "Offset", "Time (UTC)", "Key", "Value", "Headers"}}
}

// recordURL returns the URL of a record's page, preserving the decoders selected in query.
func recordURL(query url.Values, partition int32, offset int64) string {
	pairs := []string{"name", query.Get("name"), "partition", fmt.Sprint(partition), "offset", fmt.Sprint(offset)}
	for _, name := range []string{keyAs, valueAs} {
		if query.Has(name) {
			pairs = append(pairs, name, query.Get(name))
		}
	}
	return view.URL("/topic/record", pairs...)
}

func (s *search) row(p *cluster.Partition, r record.Record, key, value codec.Part) view.Row {
	var headers []string
	for _, h := range first(r.Headers, 40) {
		headers = append(headers, view.Line(h.Key, 100)+"="+view.Data(h.Value, 100).Text)
	}
	link := recordURL(s.query, p.Partition, r.Offset)
	return view.Row{
		view.Text(p.Partition), {Text: fmt.Sprint(r.Offset), URL: link}, view.Time(r.Timestamp),
		partCell(key, 100, link), partCell(value, 300, link), view.Text(view.Line(strings.Join(headers, ", "), 120)).As(view.Code),
	}
}

// partCell returns a cell with the start of a key or value, and the decoder's name. If decoding
// failed, the cell links to the record's page, which shows the error.
func partCell(p codec.Part, maxBytes int, recordLink string) view.Cell {
	cell := view.Data(p.Text, maxBytes)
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
