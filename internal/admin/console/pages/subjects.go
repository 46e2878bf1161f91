package pages

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"gregor/internal/admin/console/view"
	"gregor/internal/base/lists"
	"gregor/internal/registry/client"
)

func subjects(ctx context.Context, r *Request, p *view.Page) error {
	section, err := subjectList(ctx, r, func(string) bool { return true })
	if err != nil {
		return err
	}
	p.Add(section, schemaForm(client.Schema{}, view.Input("subject", "Subject", "", "orders-value")))
	return nil
}

func topicSubjects(ctx context.Context, r *Request, p *view.Page) error {
	t, err := topicPage(ctx, r, p)
	if err != nil {
		return err
	}
	section, err := subjectList(ctx, r, func(name string) bool { return topicOfSubject(r.state, name) == t.Name })
	if err != nil {
		return err
	}
	section.Note = "The subjects that are named after this topic. Each record leads to its own schema."
	section.Links = append(section.Links, view.Link{Text: "Register a schema", URL: "/subjects#register-schema"})
	p.Add(section)
	return nil
}

func subjectList(ctx context.Context, r *Request, keep func(string) bool) (view.Section, error) {
	withDeleted := r.Query.Get("deleted") == "true"
	names, err := r.Schemas.Subjects(ctx, "", withDeleted)
	if err != nil {
		return view.Section{}, err
	}
	names = lists.Filter(names, keep)
	slices.SortStableFunc(names, view.CompareTexts)
	needed := view.Needed(r.Query, "subjects", names, func(name string) string { return name })
	latest, err := askEach(ctx, needed, r.Schemas.latest)
	table := view.Paged(r.Query, "subjects", "Subject, Topic, Latest version, Format, Id, Registered (UTC)",
		names, func(name string) view.Row {
			v := latest[name]
			link := markDeleted(view.Text(name).To("/subject", "name", name), v)
			return append(view.Row{link, subjectTopicCell(r.state, name), view.Count(cmp.Or(v.Version, -1))}, versionCells(v)...)
		})
	toggle := view.Link{Text: "Show deleted subjects too", URL: view.With(r.Query, "deleted", fmt.Sprint(!withDeleted))}
	if withDeleted {
		toggle.Text = "Hide deleted subjects"
	}
	return view.Section{Problem: incomplete("figures", err), Table: table, Links: []view.Link{toggle}}, nil
}

// latest returns the latest version of a subject. It returns a soft-deleted version only if all
// versions are deleted.
func (s *Schemas) latest(ctx context.Context, subject string) (client.Version, error) {
	v, err := s.Version(ctx, subject, client.Latest, false)
	if !client.IsNotFound(err) {
		return v, err
	}
	all, _ := s.Versions(ctx, subject, true) // If this fails, return the error from Version above.
	if len(all) == 0 {
		return v, err
	}
	return s.Version(ctx, subject, slices.Max(all), true)
}
