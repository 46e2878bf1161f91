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

// registryPatience is how long one Decoder may fetch schemas. It is longer than a step of a search.
const registryPatience = 2500 * time.Millisecond

// Auto is the decoder that guesses.
const Auto = "auto"

// ErrNoRegistry says how to get one.
var ErrNoRegistry = errors.New("this console has no schema registry; set schema.registry.listener on its broker, or web.console.schema.registry.url")

// Choices are the names of the decoders.
func Choices() []string {
	return slices.Concat([]string{Auto, "text", "schema"}, Numbers(), []string{"UUID", "hex", "base64", "internal"})
}

// Part is a key or a value.
type Part struct {
	Raw  []byte
	Text []byte // Raw, if Used is ""
	Used string // the decoder, for people
	Err  error  // why the decoder failed that was chosen, or that the bytes seemed to ask for
	// Subject and Version are a place of the schema, if the registry names one.
	Subject string
	Version int
}

// Decoder is for one page of one topic, in one goroutine. The caller must call Close.
type Decoder struct {
	topic          string
	keyAs, valueAs string
	types          recordjson.Types
	schemas        *serde.Serde // nil: no registry

	fetching    context.Context // after its end only cached schemas are used
	stop        context.CancelFunc
	unavailable error
}

// NewDecoder takes two of Choices; "" is Auto.
func NewDecoder(ctx context.Context, schemas *serde.Serde, topic, keyAs, valueAs string) (*Decoder, error) {
	d := &Decoder{topic: topic, keyAs: cmp.Or(keyAs, Auto), valueAs: cmp.Or(valueAs, Auto), types: recordjson.TypesOf(topic), schemas: schemas}
	for _, choice := range []string{d.keyAs, d.valueAs} {
		if !slices.Contains(Choices(), choice) {
			return nil, fmt.Errorf("there is no decoder %q; choose one from the list", choice)
		}
	}
	d.fetching, d.stop = context.WithTimeout(ctx, registryPatience)
	return d, nil
}

// Close releases the decoder's timer.
func (d *Decoder) Close() { d.stop() }

// GaveUp reports whether the registry was dead or slow, so that a later Decoder may decode more.
func (d *Decoder) GaveUp() bool { return d.unavailable != nil }

// Decode returns parts that may share the bytes of the record.
func (d *Decoder) Decode(r record.Record) (key, value Part) {
	if len(d.types) > 0 || d.topic == ident.RemoteLogTopic {
		key, value = d.internal(r)
	}
	return d.part(d.keyAs, serde.Key(d.topic, r.Key, r.Headers), key), d.part(d.valueAs, serde.Value(d.topic, r.Value, r.Headers), value)
}

// part decodes a key or value. asInternal is the zero Part outside of Kafka's own topics.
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

// plain has the decoders that need only the bytes.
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

// guess tries a schema, text, and then what the length suggests. Most longs begin like the id of a schema, so for them it is no error
// that there is no such schema.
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

// bySchema does not ask the registry again after it has been unavailable once.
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

// FormatName is the type of a schema as people write it.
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
