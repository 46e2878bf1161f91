package schemas

import (
	"context"
	"fmt"
	"slices"

	"gregor/internal/cli/tool"
	registry "gregor/internal/registry/client"
)

func buildList(f *tool.Flags) tool.Action {
	f.About = "Lists the subjects, one a line. With --subject it lists the versions of that subject."
	f.Examples = []string{
		"gregor schemas list", "gregor schemas list --prefix orders", "gregor schemas list --subject orders-value --deleted",
	}
	o := newOptions(f, "List the versions of this subject.")
	prefix := f.String("prefix", "text",
		"Only the subjects that begin with this text. To list the context NAME, give :.NAME: as the prefix.")
	deleted := f.Switch("deleted", "Also list the subjects or versions that are soft-deleted.")
	return o.action(func(ctx context.Context, s *session) error {
		if err := tool.Exclude(prefix, o.subject); err != nil {
			return err
		}
		if o.subject.Seen() {
			return s.listVersions(ctx, deleted.Seen())
		}
		return s.listSubjects(ctx, prefix.Value(), deleted.Seen())
	})
}

func (s *session) listSubjects(ctx context.Context, prefix string, deleted bool) error {
	subjects, err := s.registry.Subjects(ctx, prefix, deleted)
	if err != nil {
		return err
	}
	slices.Sort(subjects)
	for _, subject := range subjects {
		s.say("%s", subject)
	}
	return s.printJSON(subjects)
}

func (s *session) listVersions(ctx context.Context, deleted bool) error {
	versions, err := s.versions(ctx, registry.AllVersions, deleted)
	if err != nil {
		return err
	}
	s.printVersions(versions)
	return s.printJSON(versions)
}

// versions returns one version of the subject, or all.
func (s *session) versions(ctx context.Context, version int, deleted bool) (versions []registry.Version, err error) {
	numbers := []int{version}
	if version == registry.AllVersions {
		numbers, err = s.registry.Versions(ctx, s.subject, deleted)
		if err != nil {
			return nil, err
		}
	}
	// Older registries do not mark deleted versions, so compare with the list of live versions.
	live, err := s.registry.Versions(ctx, s.subject, false)
	if err != nil && !registry.IsNotFound(err) {
		return nil, err
	}
	for _, number := range numbers {
		v, err := s.registry.Version(ctx, s.subject, number, deleted)
		if err != nil {
			return nil, err
		}
		v.Deleted = !slices.Contains(live, v.Version)
		versions = append(versions, v)
	}
	return versions, nil
}

func (s *session) printVersions(versions []registry.Version) {
	if s.JSONOnly {
		return
	}
	rows := [][]string{{"VERSION", "ID", "TYPE", "STATE"}}
	for _, v := range versions {
		state := "live"
		if v.Deleted {
			state = "deleted"
		}
		rows = append(rows, []string{fmt.Sprint(v.Version), fmt.Sprint(v.ID), string(v.Type), state})
	}
	tool.PrintTable(s.Out, rows)
}
