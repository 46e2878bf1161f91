package console

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"gregor/internal/cli/input"
	registry "gregor/internal/registry/client"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/serde"
)

// schemaChoice selects the schema for keys or for values, based on the properties of Confluent's
// console producers.
type schemaChoice struct {
	registry *registry.Client
	serde    *serde.Serde
	warnings io.Writer
	props    map[string]string
	topic    string
	side     string      // key or value
	kind     schema.Type // the required schema type, or "" for any
}

func (c schemaChoice) get(name string) string { return strings.TrimSpace(c.props[c.side+"."+name]) }

func (c schemaChoice) has(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		_, ok := c.props[c.side+"."+name]
		return ok
	})
}

func (c schemaChoice) isGiven() bool    { return c.has("schema", "schema.file", "schema.id") }
func (c schemaChoice) isExplicit() bool { return c.isGiven() || c.has("subject", "schema.version") }

// serializerSettings holds the parsed settings of Confluent's serializers.
type serializerSettings struct {
	serde.EncoderOptions
	register, normalize, useLatest bool
	useName                        string // the id or GUID of the schema to use
}

func (c schemaChoice) settings() (s serializerSettings, err error) {
	var errs [5]error
	s.register, errs[0] = boolean(c.props, "auto.register.schemas", true)
	s.register, errs[1] = boolean(c.props, "auto.register", s.register)
	s.normalize, errs[2] = boolean(c.props, "normalize.schemas", false)
	s.useLatest, errs[3] = boolean(c.props, "use.latest.version", false)
	s.InHeader, errs[4] = c.inHeader()
	s.Warnings = c.warnings
	s.Message = c.get("schema.full.name")
	s.useName = c.props["use.schema.guid"]
	if id := c.props["use.schema.id"]; id != "" && id != "-1" {
		s.useName = id
	}
	return s, cmp.Or(errs[:]...)
}

func (c schemaChoice) inHeader() (bool, error) {
	switch strings.TrimPrefix(c.get("schema.id.serializer"), "io.confluent.kafka.serializers.schema.id.") {
	case "", "PrefixSchemaIdSerializer":
		return false, nil
	case "HeaderSchemaIdSerializer":
		return true, nil
	}
	return false, fmt.Errorf("%s.schema.id.serializer must be PrefixSchemaIdSerializer or HeaderSchemaIdSerializer", c.side)
}

func (c schemaChoice) encoder(ctx context.Context) (encoder, error) {
	s, err := c.settings()
	if err != nil {
		return nil, err
	}
	given, parsed, err := c.given(ctx)
	if err != nil {
		return nil, err
	}
	subject, err := c.subject(parsed)
	if err != nil {
		return nil, err
	}
	if parsed != nil && s.register && !c.has("schema.version") {
		return c.registeringEncoder(ctx, subject, given, parsed, s), nil
	}
	v, err := c.registered(ctx, subject, given, s)
	if err == nil {
		err = c.checkType(v)
	}
	if err != nil {
		return nil, err
	}
	e, err := c.serde.Encoder(ctx, v, s.EncoderOptions)
	if err != nil {
		return nil, err
	}
	return e.Encode, nil
}

// registeringEncoder returns an encoder that registers the schema only when the first input line
// matches it. This keeps a mistyped schema out of the registry, where it could make the corrected
// schema fail the compatibility check.
func (c schemaChoice) registeringEncoder(
	ctx context.Context, subject string, given registry.Schema, parsed schema.Parsed, s serializerSettings,
) encoder {
	var e *serde.Encoder
	return func(text []byte) (data, header []byte, err error) {
		if e != nil {
			return e.Encode(text)
		}
		if _, _, err := parsed.Encode(text, s.Message); err != nil {
			return nil, nil, err
		}
		v, err := c.registry.Register(ctx, subject, given, s.normalize)
		if err != nil {
			return nil, nil, fmt.Errorf("the schema cannot be registered in %s: %w", subject, err)
		}
		e, err = c.serde.Encoder(ctx, v, s.EncoderOptions)
		if err != nil {
			return nil, nil, err
		}
		return e.Encode(text)
	}
}

// registered looks up an existing schema version, without registering anything.
func (c schemaChoice) registered(
	ctx context.Context, subject string, given registry.Schema, s serializerSettings,
) (registry.Version, error) {
	switch {
	case c.has("schema.version"):
		version, err := registry.ParseVersion(c.get("schema.version"))
		if err != nil {
			return registry.Version{}, err
		}
		return c.registry.Version(ctx, subject, version, false)
	case s.useName != "":
		return c.named(ctx, s.useName, subject)
	case c.isGiven() && !s.useLatest:
		v, err := c.registry.Lookup(ctx, subject, given, s.normalize)
		if registry.IsNotFound(err) {
			err = fmt.Errorf("it is not a version of %s, and auto.register.schemas is false: %w", subject, err)
		}
		return v, err
	}
	v, err := c.registry.Version(ctx, subject, registry.Latest, false)
	if registry.IsNotFound(err) && !c.isGiven() {
		err = fmt.Errorf("%w. Give the property %[2]s.schema, %[2]s.schema.file or %[2]s.schema.id", err, c.side)
	}
	return v, err
}

func (c schemaChoice) named(ctx context.Context, id, subject string) (registry.Version, error) {
	name, err := framing.ParseName(id)
	if err != nil {
		return registry.Version{}, err
	}
	return c.registry.Named(ctx, name, subject)
}

func (c schemaChoice) checkType(v registry.Version) error {
	if c.kind != "" && v.Type != c.kind {
		return fmt.Errorf("schema %d has the type %s, but this producer writes %s", v.ID, v.Type, c.kind)
	}
	return nil
}

// given returns the schema that the properties specify. parsed is nil if they specify none.
func (c schemaChoice) given(ctx context.Context) (given registry.Schema, parsed schema.Parsed, err error) {
	switch {
	case c.isGiven() && !c.has("schema.id"):
		given, err = c.read()
	case c.has("rule.set"):
		err = fmt.Errorf("%[1]s.rule.set has an effect only with %[1]s.schema or %[1]s.schema.file", c.side)
	case c.has("schema.id"):
		var v registry.Version
		v, err = c.named(ctx, c.get("schema.id"), c.get("subject"))
		err = cmp.Or(err, c.checkType(v))
		given = v.Schema
	default:
		return given, nil, nil
	}
	if err := cmp.Or(err, serde.CheckWritable(given)); err != nil {
		return given, nil, err
	}
	parsed, err = c.serde.Parse(ctx, c.get("subject"), given)
	return given, parsed, err
}

func (c schemaChoice) read() (s registry.Schema, err error) {
	s.Text = c.get("schema")
	if !c.has("schema") {
		s.Text, err = input.ReadText(c.get("schema.file"))
		if err != nil {
			return s, err
		}
	}
	s.Type, err = input.SchemaType(cmp.Or(string(c.kind), c.get("schema.type")), c.get("schema.file"), s.Text)
	if err != nil {
		return s, fmt.Errorf("%w; set %s.schema.type to avro, protobuf or json", err, c.side)
	}
	err = cmp.Or(c.readJSON("refs", &s.References), c.readJSON("metadata", &s.Metadata), c.readJSON("rule.set", &s.RuleSet))
	return s, err
}

func (c schemaChoice) readJSON(name string, into any) error {
	if !c.has(name) {
		return nil
	}
	if err := json.Unmarshal([]byte(c.get(name)), into); err != nil {
		return fmt.Errorf("%s.%s must be JSON, as the registry's API has it: %w", c.side, name, err)
	}
	return nil
}

func (c schemaChoice) subject(parsed schema.Parsed) (string, error) {
	if c.has("subject") {
		return c.get("subject"), nil
	}
	var prefix string
	switch strings.TrimPrefix(c.get("subject.name.strategy"), "io.confluent.kafka.serializers.subject.") {
	case "", "TopicNameStrategy":
		return c.topic + "-" + c.side, nil
	case "RecordNameStrategy":
	case "TopicRecordNameStrategy":
		prefix = c.topic + "-"
	default:
		return "", fmt.Errorf(
			"%[1]s.subject.name.strategy must be TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy; or set %[1]s.subject",
			c.side)
	}
	name := c.get("schema.full.name")
	if name == "" && parsed != nil {
		name = parsed.Name()
	}
	if name == "" {
		return "", errors.New("the subject name strategy needs a schema with a name: a record, a message or a title")
	}
	return prefix + name, nil
}
