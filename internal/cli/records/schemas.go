package records

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"gregor/internal/admin/records/codec"
	registry "gregor/internal/registry/client"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/serde"
)

// schemas finds the schemas that produce writes with. It registers none.
type schemas struct {
	registry *registry.Client // registry is nil if none is known.
	serde    *serde.Serde
	// isGuessed means that nobody has named the registry, so it need not exist.
	isGuessed bool
	// unreadable says why the schemas in the cluster cannot be read. Without another registry, it
	// is then unknown whether a subject exists.
	unreadable error
	log        io.Writer
	subjects   map[string]*registry.Version
	encoders   map[wish]schemaEncoder
}

func newSchemas(r *registry.Client, isGuessed bool, log io.Writer) *schemas {
	return &schemas{
		registry: r, isGuessed: isGuessed, serde: serde.New(r), log: log,
		subjects: map[string]*registry.Version{}, encoders: map[wish]schemaEncoder{},
	}
}

// wish is all that decides on the schema of a key or value.
type wish struct {
	part     string // part is "key" or "value".
	subject  string // subject belongs to the topic.
	chosen   string // chosen is the subject or id in an option, if any.
	original string // original is the id or guid in the input, if any.
	isCopy   bool   // isCopy forbids another schema than the original.
	options  serde.EncoderOptions
}

// latest returns nil if the subject does not exist.
func (s *schemas) latest(ctx context.Context, subject string) (*registry.Version, error) {
	if s.registry == nil {
		return nil, s.unreadable
	}
	if v, isKnown := s.subjects[subject]; isKnown {
		return v, nil
	}
	v, err := s.registry.Version(ctx, subject, registry.Latest, false)
	switch {
	case err == nil:
		s.subjects[subject] = &v
	case registry.IsNotFound(err), s.isGuessed && errors.Is(err, registry.ErrNotThere) && s.unreadable == nil:
		s.subjects[subject] = nil
	default:
		return nil, err
	}
	return s.subjects[subject], nil
}

func (s *schemas) encoder(ctx context.Context, w wish) (schemaEncoder, error) {
	if e, isKnown := s.encoders[w]; isKnown {
		return e, nil
	}
	v, err := s.find(ctx, w)
	if err != nil {
		return schemaEncoder{}, err
	}
	e := schemaEncoder{version: v, name: fmt.Sprintf("schema %d", v.ID)}
	if v.Subject != "" {
		e.name += fmt.Sprintf(" (version %d of %s)", v.Version, v.Subject)
	}
	e.Encoder, err = s.serde.Encoder(ctx, v, w.options)
	if err != nil {
		return schemaEncoder{}, err
	}
	fmt.Fprintf(s.log, "Encoding with %s.\n", e.name)
	s.encoders[w] = e
	return e, nil
}

// find prefers the schema that a record was read with. But the record may come from another
// registry, in which the id means another schema. So if the topic has a subject, only the versions
// of that subject are used.
func (s *schemas) find(ctx context.Context, w wish) (registry.Version, error) {
	switch {
	case s.registry == nil:
		return registry.Version{}, errNoRegistry
	case w.chosen != "":
		return s.named(ctx, w.chosen, w.subject)
	case w.original == "":
		return s.named(ctx, w.subject, w.subject)
	}
	latest, err := s.latest(ctx, w.subject)
	if err != nil {
		return registry.Version{}, err
	}
	v, err := s.named(ctx, w.original, w.subject)
	if latest == nil {
		return v, err
	}
	if err == nil {
		v, err = s.registry.Lookup(ctx, w.subject, v.Schema, false)
	}
	switch {
	case !registry.IsNotFound(err):
		return v, err
	case w.isCopy:
		return v, fmt.Errorf("the record was read with schema %s, which subject %s does not have, so the copy would have other bytes; "+
			"--%[3]s-as schema converts it, and --%[3]s-schema %[1]s keeps it", w.original, w.subject, w.part)
	}
	return *latest, nil
}

// named returns the schema with an id or a guid, or else the latest version of a subject.
func (s *schemas) named(ctx context.Context, text, subjectOfTopic string) (registry.Version, error) {
	if name, err := framing.ParseName(text); err == nil {
		return s.registry.Named(ctx, name, subjectOfTopic)
	}
	return s.registry.Version(ctx, text, registry.Latest, false)
}

type schemaEncoder struct {
	*serde.Encoder
	version registry.Version
	name    string
}

// hasRaw reports whether the raw bytes of a line are its text, encoded with this schema. They are
// not if the line was edited, or if their id means another schema in this registry.
func (s *schemas) hasRaw(ctx context.Context, e schemaEncoder, t codec.Typed, raw serde.Part) (bool, error) {
	if t.Raw == nil || t.Schema != fmt.Sprint(e.version.ID) && t.Schema != e.version.GUID {
		return false, nil
	}
	decoded, err := s.serde.DecodeNatural(ctx, raw)
	if errors.Is(err, serde.ErrUnfit) || errors.Is(err, serde.ErrNoSchema) {
		return false, nil
	}
	return err == nil && decoded.Name.String() == t.Schema && t.Means(decoded.JSON), err
}

// encode also takes a line without quotes for a schema that is a string.
func (e schemaEncoder) encode(t codec.Typed) (data, header []byte, err error) {
	data, header, err = e.Encode(t.Text)
	if err == nil || t.IsJSON || !utf8.Valid(t.Text) || bytes.ContainsAny(t.Text, `{["`) {
		return data, header, err
	}
	quoted, _ := json.Marshal(string(t.Text))
	if data, header, quotedErr := e.Encode(quoted); quotedErr == nil {
		return data, header, nil
	}
	return nil, nil, err
}
