package pages

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/admin/console/view"
	"gregor/internal/registry/client"
	"gregor/internal/registry/schema"
)

const permanently = "permanently"

func referenceLine(ref client.Reference) string {
	return fmt.Sprintf("%s=%s:%d", ref.Name, ref.Subject, ref.Version)
}

func parseReference(line string) (client.Reference, error) {
	name, place, _ := strings.Cut(strings.TrimSpace(line), "=")
	colon := strings.LastIndex(place, ":")
	version, err := client.ParseVersion(place[colon+1:])
	if err != nil || colon < 1 {
		return client.Reference{}, invalid("write the reference %q as NAME=SUBJECT:VERSION", line)
	}
	return client.Reference{Name: name, Subject: place[:colon], Version: version}, nil
}

// schemaForm returns the form for registering a schema. The form is prefilled with s, unless s is
// too long.
func schemaForm(s client.Schema, fields ...view.Field) view.Section {
	text := view.Area("schema", "Schema", `{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}`)
	text.Rows = 12
	references := view.Area("references", "References, one on each line", "NAME=SUBJECT:VERSION")
	if len(comparedText(s)) <= shownSchemaBytes {
		text.Value = readable(s.Text)
		for _, ref := range s.References {
			references.Value += referenceLine(ref) + "\n"
		}
	}
	format := view.Choice("format", "Format", string(s.Type), string(schema.Avro), string(schema.Protobuf), string(schema.JSON))
	section := view.Act("register-schema", "Register schema", "It becomes the next version of the subject, if it is compatible.",
		append(fields, format, text, references)...)
	section.Form.Trial = "check-schema"
	return section
}

func subjectForms(ctx context.Context, r *Request, p *view.Page) error {
	if _, err := subjectPage(ctx, r, p); err != nil {
		return err
	}
	v, err := r.Schemas.latest(ctx, r.name())
	if err != nil {
		return err
	}
	level, _ := r.Schemas.Level(ctx, r.name()) // The level only preselects a choice, so ignore errors.
	levels := view.Choice("level", "Level", level, "BACKWARD", "BACKWARD_TRANSITIVE",
		"FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE")
	how := view.Choice("how", "Delete", "", "softly", permanently)
	const loss = "After a soft deletion, records can still be decoded. After a permanent one they may be unreadable."
	p.Add(schemaForm(v.Schema),
		view.Act("set-level", "Set compatibility", "It counts for versions that are registered from now on.", levels).Confirmed(r.name()),
		view.Act("delete-version", "Delete version", loss, view.Input("version", "Version", "", ""), how).Confirmed(r.name()),
		view.Act("delete-subject", "Delete subject", "All its versions are deleted. "+loss, how).Confirmed(r.name()))
	return nil
}

func typedSchema(r *Request) (subject string, s client.Schema, err error) {
	subject = cmp.Or(r.field("subject"), r.name())
	s = client.Schema{Type: schema.Type(r.field("format")), Text: strings.ReplaceAll(r.field("schema"), "\r\n", "\n")}
	if subject == "" || s.Text == "" {
		return "", s, invalid("name a subject, and type a schema")
	}
	for _, line := range lines(r.field("references")) {
		ref, err := parseReference(line)
		if err != nil {
			return "", s, err
		}
		s.References = append(s.References, ref)
	}
	return subject, s, nil
}

func checkSchema(ctx context.Context, r *Request) error {
	subject, s, err := typedSchema(r)
	if err != nil {
		return err
	}
	verdict, err := r.Schemas.Check(ctx, subject, client.AllVersions, s, false)
	if err != nil {
		return err
	}
	if !verdict.Compatible {
		return invalid("the schema is not compatible: %s", strings.Join(verdict.Messages, " "))
	}
	r.Answer = "The schema is compatible. Nothing is registered yet."
	return nil
}

func registerSchema(ctx context.Context, r *Request) error {
	subject, s, err := typedSchema(r)
	if err = cmp.Or(err, r.mayChangeSchemas()); err != nil {
		return err
	}
	v, err := r.Schemas.Register(ctx, subject, s, false)
	r.next = view.URL("/subject", "name", subject)
	if v.Version > 0 { // Redirect to the schema's version, whether or not it is new.
		r.next = view.URL("/subject", "name", subject, "version", strconv.Itoa(v.Version))
	}
	return err
}

func setLevel(ctx context.Context, r *Request) error {
	if err := cmp.Or(r.mayChangeSchemas(), r.confirmed(r.name())); err != nil {
		return err
	}
	return r.Schemas.SetLevel(ctx, r.name(), r.field("level"))
}

func deleteVersion(ctx context.Context, r *Request) error {
	version, err := number[int32]("the version", r.field("version"))
	if err != nil || version == client.AllVersions {
		return invalid("the version must be a whole number from 1 up, not %q", r.field("version"))
	}
	return deleteSchemas(ctx, r, int(version))
}

func deleteSubject(ctx context.Context, r *Request) error {
	return deleteSchemas(ctx, r, client.AllVersions)
}

// deleteSchemas deletes one version or all versions of a subject. It always soft-deletes first,
// because a registry requires that before a permanent deletion.
func deleteSchemas(ctx context.Context, r *Request, version int) error {
	if err := cmp.Or(r.mayChangeSchemas(), r.confirmed(r.name())); err != nil {
		return err
	}
	if err := r.Schemas.CheckDeletable(ctx, r.name()); err != nil {
		return err
	}
	r.next = view.URL("/subjects")
	_, err := r.Schemas.Delete(ctx, r.name(), version, false)
	if r.field("how") == permanently && (err == nil || client.IsNotFound(err)) {
		_, err = r.Schemas.Delete(ctx, r.name(), version, true)
	}
	return err
}
