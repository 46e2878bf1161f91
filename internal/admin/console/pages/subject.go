package pages

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/admin/console/view"
	"gregor/internal/admin/records/codec"
	"gregor/internal/registry/client"
	"gregor/internal/registry/framing"
)

// shownSchemaBytes limits the length of a schema or schema diff on a page.
const shownSchemaBytes = 24 << 10

// subjectPage sets the title and tabs of a subject's page. It returns the subject's versions,
// including soft-deleted versions, newest first.
func subjectPage(ctx context.Context, r *Request, p *view.Page) ([]int, error) {
	if slices.Contains([]string{"", ".", ".."}, r.name()) { // These names are not valid in a URL path.
		return nil, missing("subject", r.name())
	}
	versions, err := r.Schemas.Versions(ctx, r.name(), true)
	if len(versions) == 0 {
		return nil, cmp.Or(err, missing("subject", r.name()))
	}
	p.Title = r.name()
	p.Tabs = []view.Link{r.tab("Schema", "/subject"), r.tab("Differences", "/subject/differences"), r.tab("Change", "/subject/change")}
	slices.SortFunc(versions, func(a, b int) int { return b - a })
	return versions, nil
}

// version fetches a schema version of the subject that the page shows. text is the version number,
// or "" for the latest.
func (r *Request) version(ctx context.Context, text string) (client.Version, error) {
	if text == "" {
		return r.Schemas.latest(ctx, r.name())
	}
	n, err := number[int32]("the version", text)
	if err != nil {
		return client.Version{}, err
	}
	return r.Schemas.Version(ctx, r.name(), int(n), true)
}

// readable indents a JSON schema. Protobuf schemas already contain line breaks, and are only
// trimmed.
func readable(text string) string {
	indented, _ := view.Indent([]byte(text))
	return strings.TrimSpace(indented)
}

func subject(ctx context.Context, r *Request, p *view.Page) error {
	versions, err := subjectPage(ctx, r, p)
	if err != nil {
		return err
	}
	v, err := r.version(ctx, r.queried("version"))
	if err != nil {
		return err
	}
	if r.Query.Has("download") {
		r.Download = downloadOf("schema.txt", []byte(v.Text))
		return nil
	}
	// Ignore the error, because the user may lack permission to read the compatibility level.
	level, _ := r.Schemas.Level(ctx, r.name())
	p.Add(view.Section{
		Facts: []view.Fact{
			view.NewFact("Version", markDeleted(view.Text(fmt.Sprint(v.Version, " of ", versions[0])), v)),
			view.NewFact("Id", view.Text(v.ID)),
			view.NewFact("Format", view.Text(codec.FormatName(v.Type))),
			view.NewFact("Compatibility", view.Text(cmp.Or(level, "unknown"))),
			view.NewFact("Topic", subjectTopicCell(r.state, r.name())),
		},
		Code:  view.Block(readable(v.Text), shownSchemaBytes),
		Links: []view.Link{{Text: "Download the schema", URL: view.With(r.Query, "download", "schema")}},
	})
	if contract := contractOf(v.Schema); contract != "" {
		p.Add(view.Section{Title: "Metadata and rules", Code: view.Block(contract, shownSchemaBytes/4)})
	}
	p.Add(versionList(ctx, r, versions))
	if len(v.References) > 0 {
		p.Add(referenceList(r, v))
	}
	if !v.Deleted {
		p.Add(referrerList(ctx, r, v))
	}
	return nil
}

func contractOf(s client.Schema) (text string) {
	for _, part := range []json.RawMessage{s.Metadata, s.RuleSet} {
		if len(part) > len("null") {
			text += readable(string(part)) + "\n"
		}
	}
	return text
}

func versionList(ctx context.Context, r *Request, versions []int) view.Section {
	known, err := askEach(ctx, view.Needed(r.Query, "versions", versions, strconv.Itoa),
		func(ctx context.Context, n int) (client.Version, error) {
			return r.Schemas.Version(ctx, r.name(), n, true)
		})
	table := view.Paged(r.Query, "versions", "Version, Format, Id, Registered (UTC), Changes", versions, func(n int) view.Row {
		changes := view.Count(-1)
		if n != versions[len(versions)-1] {
			changes = view.Label("What has changed?").To("/subject/differences", "name", r.name(), "to", fmt.Sprint(n))
		}
		return slices.Concat(view.Row{markDeleted(versionLink(n, r.name(), n), known[n])}, versionCells(known[n]), view.Row{changes})
	})
	return view.Section{Title: "Versions", Problem: incomplete("figures", err), Table: table}
}

func referenceList(r *Request, v client.Version) view.Section {
	table := view.Paged(r.Query, "references", "Name, Subject, Version", v.References, func(ref client.Reference) view.Row {
		return view.Row{
			view.Text(ref.Name), versionLink(ref.Subject, client.InContextOf(r.name(), ref.Subject), ref.Version), view.Count(ref.Version),
		}
	})
	return view.Section{Title: "Refers to", Table: table}
}

// referrerList lists the schemas that reference v. Each row shows a schema id and, if the registry
// reports them, one subject and version with that id.
func referrerList(ctx context.Context, r *Request, v client.Version) view.Section {
	section := view.Section{Title: "Used by"}
	ids, err := r.Schemas.ReferencedBy(ctx, r.name(), v.Version)
	if err != nil {
		section.Problem = problem(err)
		return section
	}
	ownContext, _ := client.SplitContext(r.name())
	known, err := askEach(ctx, ids, func(ctx context.Context, id int32) (client.Version, error) {
		return r.Schemas.Named(ctx, framing.Name{ID: id}, ownContext)
	})
	section.Problem = incomplete("subjects", err)
	section.Table = view.Paged(r.Query, "other schemas", "Id, Subject, Version", ids, func(id int32) view.Row {
		referrer := known[id]
		if referrer.Subject == "" {
			return view.Row{view.Text(id), view.Count(-1), view.Count(-1)}
		}
		return view.Row{view.Text(id), versionLink(referrer.Subject, referrer.Subject, referrer.Version), view.Count(referrer.Version)}
	})
	return section
}
