package schemas

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/base/words"
	"gregor/internal/cli/tool"
	registry "gregor/internal/registry/client"
)

func buildDelete(f *tool.Flags) tool.Action {
	f.About = "Soft-deletes a subject or one version: it is hidden, but records with its id can still be read.\n" +
		"--permanent shows what would be lost, and deletes it for good with --execute."
	f.Examples = []string{
		"gregor schemas delete --subject orders-value --version 2",
		"gregor schemas delete --subject orders-value --permanent --execute",
	}
	o := newOptions(f, "The subject.")
	o.subject.Required()
	versionFlag := f.OwnVersion("number", "Only this version, or latest. Without this option: all.")
	permanent := f.Switch("permanent", "Remove the schemas too. Records that were written with them can then no longer be decoded.")
	execute := f.Switch("execute", "With --permanent: really delete. Without this option the command only shows what would be lost.")
	return o.action(func(ctx context.Context, s *session) error {
		version, err := versionOf(versionFlag, registry.AllVersions)
		switch {
		case err != nil:
			return err
		case permanent.Seen() && version == registry.Latest:
			return tool.Usagef("--permanent needs the number of the version, because the latest can change before you confirm")
		}
		if err := s.registry.CheckDeletable(ctx, s.subject); err != nil {
			return err
		}
		if !permanent.Seen() {
			return s.deleteSoftly(ctx, version)
		}
		return s.deletePermanently(ctx, version, execute.Seen())
	})
}

// deletion is the JSON output of `gregor schemas delete`.
type deletion struct {
	Subject   string `json:"subject"`
	Versions  []int  `json:"versions"`
	Permanent bool   `json:"permanent"`
}

func (s *session) deleteSoftly(ctx context.Context, version int) error {
	deleted, err := s.changing().Delete(ctx, s.subject, version, false)
	if err != nil {
		return err
	}
	s.say("Soft-deleted %s of %s. Existing records can still be decoded.", words.Named("version", deleted), s.subject)
	return s.printJSON(deletion{s.subject, deleted, false})
}

func (s *session) deletePermanently(ctx context.Context, version int, execute bool) error {
	versions, err := s.versions(ctx, version, true)
	if err != nil {
		return err
	}
	if !execute {
		s.printVersions(versions)
		return errors.New("A permanent deletion cannot be undone. Records with these ids can then no longer be decoded, " +
			"unless another subject has the same schema.\nNothing was changed. Add --execute to delete.")
	}
	if slices.ContainsFunc(versions, func(v registry.Version) bool { return !v.Deleted }) {
		if _, err := s.changing().Delete(ctx, s.subject, version, false); err != nil {
			return err
		}
	}
	deleted, err := s.changing().Delete(ctx, s.subject, version, true)
	if err != nil {
		return fmt.Errorf("the soft deletion is done, but the permanent one has failed: %w", err)
	}
	s.say("Permanently deleted %s of %s.", words.Named("version", deleted), s.subject)
	return s.printJSON(deletion{s.subject, deleted, true})
}
