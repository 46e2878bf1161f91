package codec

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"gregor/internal/admin/console/view"
	"gregor/internal/coordinator/recordjson"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/registry/client"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/serde"
)

// registryTimeout is the total time that one Decoder may spend fetching schemas.
const registryTimeout = 2500 * time.Millisecond

// Auto names the decoder that guesses the format.
const Auto = "auto"

// ErrNoRegistry reports that no schema registry is configured.
var ErrNoRegistry = errors.New(
	"this console has no schema registry; set schema.registry.listener on its broker, or web.console.schema.registry.url")

// Choices are the names of the decoders.
func Choices() []string {
	return slices.Concat([]string{Auto, "text", "schema"}, Numbers(), []string{"UUID", "hex", "base64", "internal"})
}

// Part is a decoded record key or value.
type Part struct {
	Raw  []byte
	Text []byte // Text is the decoded text, or Raw if no decoder was used.
	Used string // Used is the display name of the decoder, or empty.
	Err  error  // Err is set if the chosen or guessed decoder failed.
	// Subject and Version identify where the schema is registered, if the registry reports that.
	Subject string
	Version int
}

// Decoder decodes the records of one topic for one page. It is not safe for concurrent use. The
// caller must call Close.
type Decoder struct {
	topic          string
	keyAs, valueAs string
	types          recordjson.Types
	schemas        *serde.Serde // schemas is nil without a registry.

	// fetching is the context for requests to the registry. Once it is done, only cached schemas
	// are used.
	fetching    context.Context
	stop        context.CancelFunc
	unavailable error
}

// NewDecoder returns a Decoder for a topic. keyAs and valueAs must each be one of Choices, or empty
// for Auto.
func NewDecoder(ctx context.Context, schemas *serde.Serde, topic, keyAs, valueAs string) (*Decoder, error) {
	d := &Decoder{
		topic:   topic,
		keyAs:   cmp.Or(keyAs, Auto),
		valueAs: cmp.Or(valueAs, Auto),
		types:   recordjson.TypesOf(topic),
		schemas: schemas,
	}
	for _, choice := range []string{d.keyAs, d.valueAs} {
		if !slices.Contains(Choices(), choice) {
			return nil, fmt.Errorf("there is no decoder %q; choose one from the list", choice)
		}
	}
	d.fetching, d.stop = context.WithTimeout(ctx, registryTimeout)
	return d, nil
}

// Close releases the decoder's timer.
func (d *Decoder) Close() { d.stop() }

// GaveUp reports whether the Decoder stopped fetching schemas because the registry was down or
// slow.
func (d *Decoder) GaveUp() bool { return d.unavailable != nil }

// Decode decodes the key and value of a record. The results may alias the record's bytes.
func (d *Decoder) Decode(r record.Record) (key, value Part) {
	if len(d.types) > 0 || d.topic == ident.RemoteLogTopic {
		key, value = d.internal(r)
	}
	return d.part(d.keyAs, serde.Key(d.topic, r.Key, r.Headers), key), d.part(d.valueAs, serde.Value(d.topic, r.Value, r.Headers), value)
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
	}
	return p
}

// plain decodes data in a format that needs no schema.
func plain(choice string, data []byte) Part {
	var text string
	var err error
	switch choice {
	case "text":
		text = view.Block(string(data), math.MaxInt)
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
	return Part{Text: []byte(text), Used: choice}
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
	if choice == "" || in.Header != nil || view.IsText(in.Data) {
		return Part{Err: failed}
	}
	p := plain(choice, in.Data)
	p.Used += ", guessed"
	if d.schemas != nil && !client.IsNotFound(failed) {
		p.Err = failed
	}
	return p
}

// bySchema decodes a key or value with its schema from the schema registry. If a request finds the
// registry unavailable, this Decoder uses only cached schemas from then on.
func (d *Decoder) bySchema(in serde.Part) Part {
	if d.schemas == nil {
		return Part{Err: ErrNoRegistry}
	}
	decoded, err := d.schemas.Decode(d.fetching, in)
	switch {
	case err == nil:
		used := FormatName(decoded.Type) + ", id " + decoded.Name.String()
		return Part{Text: decoded.JSON, Used: used, Subject: decoded.Subject, Version: decoded.Version}
	case errors.Is(err, client.ErrUnavailable):
		d.stop()
	case errors.Is(err, d.fetching.Err()):
		err = fmt.Errorf("schema %v: the schema registry is slow; load the page again", decoded.Name)
	default:
		return Part{Err: err}
	}
	d.unavailable = cmp.Or(d.unavailable, err)
	return Part{Err: d.unavailable}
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
