package codec

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/coordinator/recordjson"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/registry/client"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/serde"
)

// Auto names the decoder that guesses the format.
const Auto = "auto"

// ErrNoRegistry reports that no schema registry is configured.
var ErrNoRegistry = errors.New(
	"this console has no schema registry; set schema.registry.listener on its broker, or web.console.schema.registry.url")

// Choices are the names of the decoders.
func Choices() []string {
	return slices.Concat([]string{Auto, "text", "schema"}, Numbers(), []string{"UUID", "hex", "base64", "internal"})
}

// Decoder decodes the records of one topic. It is not safe for concurrent use. The caller must
// call Close.
type Decoder struct {
	topic          string
	keyAs, valueAs string
	types          recordjson.Types
	registry
}

// NewDecoder returns a Decoder for a topic. keyAs and valueAs must each be one of Choices, or empty
// for Auto.
func NewDecoder(ctx context.Context, schemas *serde.Serde, topic, keyAs, valueAs string) (*Decoder, error) {
	d := &Decoder{
		topic:    topic,
		keyAs:    cmp.Or(keyAs, Auto),
		valueAs:  cmp.Or(valueAs, Auto),
		types:    recordjson.TypesOf(topic),
		registry: registry{schemas: schemas, ctx: ctx, patience: pagePatience},
	}
	for _, choice := range []string{d.keyAs, d.valueAs} {
		if !slices.Contains(Choices(), choice) {
			return nil, fmt.Errorf("there is no decoder %q; choose one from the list", choice)
		}
	}
	return d, nil
}

// Decode decodes the key and value of a record. The results may alias the record's bytes.
func (d *Decoder) Decode(r record.Record) (key, value Part) {
	d.DecodeInto(&r, &key, &value)
	return key, value
}

// DecodeInto is like Decode, but copies less, which counts in a scan of small records.
func (d *Decoder) DecodeInto(r *record.Record, key, value *Part) {
	if d.isPlain(r) {
		*key = Part{Raw: r.Key, Text: r.Key}
		*value = Part{Raw: r.Value, Text: r.Value}
		return
	}
	var internalKey, internalValue Part
	if d.isInternal() {
		internalKey, internalValue = d.internal(*r)
	}
	*key = d.part(d.keyAs, serde.Key(d.topic, r.Key, r.Headers), internalKey)
	*value = d.part(d.valueAs, serde.Value(d.topic, r.Value, r.Headers), internalValue)
}

func (d *Decoder) isInternal() bool { return len(d.types) > 0 || d.topic == ident.RemoteLogTopic }

// isPlain quickly recognizes the usual record, in which there is nothing to decode.
func (d *Decoder) isPlain(r *record.Record) bool {
	return d.keyAs == Auto && d.valueAs == Auto && !d.isInternal() &&
		needsNoGuess(r.Key) && needsNoGuess(r.Value) && !slices.ContainsFunc(r.Headers, namesSchema)
}

func needsNoGuess(data []byte) bool {
	_, _, framed := framing.Cut(data)
	return !framed && (len(data) > uuidBytes || IsText(data))
}

func namesSchema(h record.Header) bool {
	return h.Key == framing.KeyHeader || h.Key == framing.ValueHeader
}

// part decodes a key or value with the decoder named by choice. For an internal topic such as
// __consumer_offsets, asInternal is the same data, already decoded in that topic's format. For
// other topics it is zero.
func (d *Decoder) part(choice string, in serde.Part, asInternal Part) (p Part) {
	isInternal := asInternal.Used != "" || asInternal.Err != nil
	switch {
	case in.Data == nil:
	case isInternal && (choice == Auto || choice == "internal"):
		p = asInternal
		p.Format = "internal"
	case choice == Auto:
		p = d.guess(in)
	case choice == "schema":
		p = d.bySchema(in)
	default:
		p = plain(choice, in.Data)
	}
	p.Raw = in.Data
	if p.Used == "" {
		p.Text = in.Data
		p.Format = ""
	}
	return p
}

// plain decodes data in a format that needs no schema.
func plain(choice string, data []byte) Part {
	var text string
	var err error
	switch choice {
	case "text":
		return Part{Text: data, Used: choice, Format: choice}
	case "hex":
		text = hex.EncodeToString(data)
	case "base64":
		text = base64.StdEncoding.EncodeToString(data)
	case "UUID":
		text, err = decodeUUID(data)
	case "internal":
		err = errors.New("this is not one of Kafka's internal topics")
	default:
		text, err = decodeNumber(choice, data)
	}
	if err != nil {
		return Part{Err: err}
	}
	return Part{Text: []byte(text), Used: choice, Format: choice}
}

// guess decodes a key or value of unknown format. It tries a registry schema, then text, and then a
// number or UUID if the length fits.
//
// Data with a schema starts with a zero byte and the schema id. But most 64-bit integers start with
// a zero byte too. An unknown schema id is therefore no error if the data decodes as a number or
// UUID.
func (d *Decoder) guess(in serde.Part) Part {
	var failed error
	name, _, framed := framing.Cut(in.Data)
	isSmallLong := len(in.Data) == 8 && name.ID == 0
	if in.Header != nil || framed && name.ID >= 0 && !isSmallLong {
		p := d.bySchema(in)
		if p.Err == nil {
			return p
		}
		failed = p.Err
	}
	choice := guessByLength(in.Data)
	if choice == "" || in.Header != nil || IsText(in.Data) {
		return Part{Err: failed}
	}
	p := plain(choice, in.Data)
	p.Used += ", guessed"
	p.IsGuessed = true
	p.MayHaveSchema = errors.Is(failed, ErrNoRegistry)
	if !p.MayHaveSchema && !client.IsNotFound(failed) {
		p.Err = failed
	}
	return p
}

// FormatName returns the display name of a schema type.
func FormatName(t schema.Type) string {
	switch t {
	case schema.Avro:
		return "Avro"
	case schema.Protobuf:
		return "Protobuf"
	case schema.JSON:
		return "JSON Schema"
	}
	return string(t)
}
