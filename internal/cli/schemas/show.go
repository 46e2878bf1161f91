package schemas

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"gregor/internal/cli/tool"
	registry "gregor/internal/registry/client"
	"gregor/internal/registry/framing"
)

func buildShow(f *tool.Flags) tool.Action {
	f.About = "Prints a schema on standard output, so that it can be saved. Its id, version and references go to standard error."
	f.Examples = []string{
		"gregor schemas show --subject orders-value",
		"gregor schemas show --subject orders-value --version 1 > order.avsc",
		"gregor schemas show --id 7 --output json",
	}
	o := newOptions(f, "The subject. With --id it chooses the context.")
	version := f.OwnVersion("number", "The version. Without this option: the latest.")
	id := f.String("id", "id or guid", "The id or the GUID of the schema, as records carry it.")
	deleted := f.Switch("deleted", "Also find a soft-deleted version.")
	return o.action(func(ctx context.Context, s *session) error {
		if err := tool.Exclude(id, version); err != nil {
			return err
		}
		switch {
		case id.Seen():
			return s.showNamed(ctx, id.Value())
		case o.subject.Seen():
			return s.showVersion(ctx, version, deleted.Seen())
		}
		return tool.Usagef("Give --subject or --id")
	})
}

func (s *session) showNamed(ctx context.Context, id string) error {
	name, err := framing.ParseName(id)
	if err != nil {
		return tool.Usagef("--id: %v", err)
	}
	v, err := s.registry.Named(ctx, name, s.subject)
	if err != nil {
		return err
	}
	return s.show(v)
}

func (s *session) showVersion(ctx context.Context, flag *tool.Flag, deleted bool) error {
	version, err := versionOf(flag, registry.Latest)
	if err != nil {
		return err
	}
	v, err := s.registry.Version(ctx, s.subject, version, deleted)
	if err != nil {
		return err
	}
	return s.show(v)
}

func (s *session) show(v registry.Version) error {
	if s.JSONOnly {
		return s.printJSON(v)
	}
	printLine(s.Err, "%s", describe(v))
	for _, ref := range v.References {
		printLine(s.Err, "Reference: %s=%s:%d", ref.Name, ref.Subject, ref.Version)
	}
	if v.Metadata != nil {
		printLine(s.Err, "Metadata: %s", v.Metadata)
	}
	if v.RuleSet != nil {
		printLine(s.Err, "Rules: %s", v.RuleSet)
	}
	_, err := fmt.Fprintln(s.Out, readable(v.Text))
	return err
}

func describe(v registry.Version) string {
	if v.Version == 0 { // Older registries do not return the version.
		return fmt.Sprintf("The %s schema has id %d.", v.Type, v.ID)
	}
	return fmt.Sprintf("The %s schema has id %d, and is version %d of %s.", v.Type, v.ID, v.Version, v.Subject)
}

// readable prepares a schema for printing. It indents JSON, and replaces carriage returns with
// newlines, because a carriage return could hide a line on a terminal.
func readable(text string) string {
	var indented bytes.Buffer
	if json.Indent(&indented, []byte(text), "", "  ") == nil {
		text = indented.String()
	}
	return strings.TrimSpace(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text))
}
