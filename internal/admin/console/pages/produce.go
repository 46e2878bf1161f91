package pages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/admin/console/view"
	"gregor/internal/admin/records/codec"
	"gregor/internal/registry/client"
	"gregor/internal/registry/serde"
)

func produceForm(ctx context.Context, r *Request, p *view.Page) error {
	if _, err := topicPage(ctx, r, p); err != nil {
		return err
	}
	noteReadOnlyCopy(ctx, r, p, r.name())
	key, value := latestSchemaOf(ctx, r, "key"), latestSchemaOf(ctx, r, "value")
	note := ""
	if r.Schemas != nil {
		note = `With the format "schema" you type JSON, and the registry's schema encodes it. ` +
			`Write decimals, dates and times as the console shows them, such as 12.34 and "2026-01-31".`
	}
	p.Add(view.Act("produce", "Produce record", note, slices.Concat(
		formatFields(r, "Key", key, append(codec.Encodings(), "empty")), []view.Field{view.Area("key", "Key", "null")},
		formatFields(r, "Value", value, append(codec.Encodings(), "null")), []view.Field{
			view.Area("value", "Value", ""),
			view.Area("headers", "Headers, one on each line", "name=value, name: value, or a name for null"),
			view.Input("partition", "Partition", "", "chosen by the key"),
		})...))
	for _, v := range []client.Version{key, value} {
		if v.Text != "" {
			p.Add(view.Section{
				Title: fmt.Sprintf("%s, version %d", v.Subject, v.Version),
				Code:  view.Block(readable(v.Text), shownSchemaBytes/2),
			})
		}
	}
	return nil
}

// latestSchemaOf returns the latest schema of the topic's keys or values. Its Text is empty if
// there is no schema, or if the registry does not respond within a second.
func latestSchemaOf(ctx context.Context, r *Request, part string) client.Version {
	if r.Schemas == nil {
		return client.Version{}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	v, _ := r.Schemas.Version(ctx, r.name()+"-"+part, client.Latest, false)
	return v
}

// formatFields returns the form fields that select the encoding of the key or value. The format
// "schema" is preselected if the topic has a schema.
func formatFields(r *Request, label string, latest client.Version, formats []string) []view.Field {
	part := strings.ToLower(label)
	format := view.Choice(part+"-format", label+" is", "", formats...)
	if r.Schemas == nil {
		return []view.Field{format}
	}
	if latest.Text != "" {
		format.Value = "schema"
	}
	return []view.Field{
		format, view.Input(part+"-subject", "Its subject", "", r.name()+"-"+part), view.Input(part+"-version", "Its version", "", "latest"),
		view.Input(part+"-message", "Its Protobuf message", "", "the first"),
	}
}

// encodeWithSchema encodes a JSON document with the existing schema selected in the form. It never
// registers a schema.
func encodeWithSchema(ctx context.Context, r *Request, part string, document []byte) ([]byte, error) {
	if r.Schemas == nil {
		return nil, invalid("%v", codec.ErrNoRegistry)
	}
	subject := cmp.Or(r.field(part+"-subject"), r.name()+"-"+part)
	version, err := client.ParseVersion(cmp.Or(r.field(part+"-version"), "latest"))
	if err != nil {
		return nil, invalid("%v", err)
	}
	v, err := r.Schemas.Version(ctx, subject, version, false)
	if err != nil {
		return nil, err
	}
	encoder, err := r.Schemas.Serde.Encoder(ctx, v, serde.EncoderOptions{Message: r.field(part + "-message"), Natural: true})
	if err != nil {
		return nil, invalid("the console cannot write with version %d of %s: %v", v.Version, subject, err)
	}
	data, _, err := encoder.Encode(document)
	if err != nil {
		return nil, invalid("the %s does not fit version %d of %s: %v", part, v.Version, subject, err)
	}
	return data, nil
}

// typedBytes returns the record key or value that the user entered in the form, encoded in the
// chosen format. The part argument is "key" or "value".
func typedBytes(ctx context.Context, r *Request, part string) (data []byte, err error) {
	typed, format := strings.ReplaceAll(r.Form.Get(part), "\r\n", "\n"), r.field(part+"-format")
	if typed == "" && (format == "null" || part == "key" && format != "empty") {
		return nil, nil
	}
	data = []byte(typed)
	switch {
	case format == "schema":
		return encodeWithSchema(ctx, r, part, data)
	case slices.Contains(codec.Encodings(), format):
		data, err = codec.Typed{Text: data}.Encode(format)
	case format == "null" || format == "empty":
		if typed != "" {
			err = errors.New("clear it, or choose another format")
		}
	}
	if err != nil {
		return nil, invalid("the %s is not %s: %v", part, format, err)
	}
	return data, nil
}

// typedHeader parses "name=value", "name: value" or "name:value". A name alone has the value null.
// In "a:b=c" the colon is part of the name, because no space follows the colon.
func typedHeader(line string) kgo.RecordHeader {
	name, value, found := strings.Cut(line, "=")
	switch {
	case strings.Contains(name, ": "):
		name, value, found = strings.Cut(line, ": ")
	case !found:
		name, value, found = strings.Cut(line, ":")
	}
	if !found {
		return kgo.RecordHeader{Key: name}
	}
	return kgo.RecordHeader{Key: name, Value: []byte(value)}
}

// newRecord returns an empty record for a topic, and for the partition that the form names, or -1.
func (r *Request) newRecord(ctx context.Context, topic string) (*kgo.Record, error) {
	t, err := r.topic(ctx, topic)
	if err != nil {
		return nil, err
	}
	rec := &kgo.Record{Topic: t.Name, Partition: -1}
	if chosen := r.field("partition"); chosen != "" {
		p, err := partitionOf(t, chosen)
		if err != nil {
			return nil, err
		}
		rec.Partition = p.Partition
	}
	return rec, nil
}

func produce(ctx context.Context, r *Request) error {
	rec, err := r.newRecord(ctx, r.name())
	if err != nil {
		return err
	}
	if rec.Key, err = typedBytes(ctx, r, "key"); err != nil {
		return err
	}
	if rec.Value, err = typedBytes(ctx, r, "value"); err != nil {
		return err
	}
	for _, line := range lines(r.field("headers")) {
		rec.Headers = append(rec.Headers, typedHeader(line))
	}
	if err := r.write(ctx, rec); err != nil {
		return err
	}
	shown := url.Values{}
	for decoder, format := range map[string]string{keyAs: r.field("key-format"), valueAs: r.field("value-format")} {
		if slices.Contains(codec.Numbers(), format) || format == "UUID" {
			shown.Set(decoder, format)
		}
	}
	r.next = recordURL(shown, rec.Topic, rec.Partition, rec.Offset)
	return nil
}
