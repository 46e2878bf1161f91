package schemas

import (
	"context"
	"strings"

	"gregor/internal/cli/tool"
)

const scopeHelp = "The subject, or a context as :.NAME:. Without this option: the default for all subjects."

func buildConfig(f *tool.Flags) tool.Action {
	f.About = "Prints the compatibility level that is in force, after any change."
	f.Examples = []string{"gregor schemas config", "gregor schemas config --subject orders-value --set FULL_TRANSITIVE"}
	o := newOptions(f, scopeHelp)
	set := f.String("set", "level", "NONE, or BACKWARD, FORWARD or FULL, each also with _TRANSITIVE.")
	reset := f.Switch("reset", "Remove the level and the rest of the config, such as an alias or default rules.")
	return o.action(func(ctx context.Context, s *session) error {
		err := tool.Exclude(set, reset)
		switch {
		case err != nil:
		case set.Seen():
			err = s.changing().SetLevel(ctx, s.subject, strings.ToUpper(set.Value()))
		case reset.Seen():
			err = s.changing().ResetConfig(ctx, s.subject)
		}
		if err != nil {
			return err
		}
		return s.printSetting(ctx, "compatibilityLevel", s.registry.Level)
	})
}

func buildMode(f *tool.Flags) tool.Action {
	f.About = "Prints the mode that is in force, after any change."
	f.Examples = []string{"gregor schemas mode", "gregor schemas mode --subject orders-value --set READONLY"}
	o := newOptions(f, scopeHelp)
	set := f.String("set", "mode", "READWRITE, READONLY or IMPORT.")
	force := f.Switch("force", "Allow --set IMPORT although there are already schemas.")
	reset := f.Switch("reset", "Remove the mode that was set, so that the default applies again.")
	return o.action(func(ctx context.Context, s *session) error {
		err := tool.Exclude(set, reset)
		switch {
		case err != nil:
		case set.Seen():
			err = s.changing().SetMode(ctx, s.subject, strings.ToUpper(set.Value()), force.Seen())
		case reset.Seen():
			err = s.changing().ResetMode(ctx, s.subject)
		}
		if err != nil {
			return err
		}
		return s.printSetting(ctx, "mode", s.registry.Mode)
	})
}

func (s *session) printSetting(ctx context.Context, name string, get func(context.Context, string) (string, error)) error {
	value, err := get(ctx, s.subject)
	if err != nil {
		return err
	}
	s.say("%s", value)
	return s.printJSON(map[string]string{name: value})
}
