package schemas

import (
	"context"
	"fmt"

	"gregor/internal/cli/tool"
	registry "gregor/internal/registry/client"
)

// exitIncompatible is the exit code for an incompatible schema. Scripts can distinguish it from all
// other failures, which exit with 1.
const exitIncompatible = 2

const subjectHelp = "The subject. Clients use TOPIC-value and TOPIC-key."

func buildRegister(f *tool.Flags) tool.Action {
	f.About = "Makes a schema the next version of a subject, and prints its id. If the subject has it already, nothing changes."
	f.Examples = []string{
		"gregor schemas register --subject orders-value --file order.avsc",
		"gregor schemas register --subject orders-value --file order.proto --reference shop/money.proto=money:1",
	}
	o := newOptions(f, subjectHelp)
	o.subject.Required()
	file := newFileOptions(f)
	return o.action(func(ctx context.Context, s *session) error {
		given, err := file.read(s.Input(ctx))
		if err != nil {
			return err
		}
		v, err := s.changing().Register(ctx, s.subject, given, file.normalize.Seen())
		if err != nil {
			return fmt.Errorf("%s: %w", file.file.Value(), err)
		}
		s.say("%s", describe(v))
		return s.printJSON(v)
	})
}

func buildCheck(f *tool.Flags) tool.Action {
	f.About = "Says whether a schema is compatible with a subject at that subject's level, and why not. It changes nothing.\n" +
		"The exit code is 0 if it is, 2 if it is not, and 1 if it could not be checked."
	f.Examples = []string{
		"gregor schemas check --subject orders-value --file order.avsc",
		"gregor schemas check --subject orders-value --file order.avsc --version 1",
	}
	o := newOptions(f, subjectHelp)
	o.subject.Required()
	file := newFileOptions(f)
	versionFlag := f.OwnVersion("number", "Compare only with this version. Without this option: with those that the level demands.")
	return o.action(func(ctx context.Context, s *session) error {
		version, err := versionOf(versionFlag, registry.AllVersions)
		if err != nil {
			return err
		}
		given, err := file.read(s.Input(ctx))
		if err != nil {
			return err
		}
		verdict, err := s.registry.Check(ctx, s.subject, version, given, file.normalize.Seen())
		if err != nil {
			return fmt.Errorf("%s: %w", file.file.Value(), err)
		}
		if err := s.printJSON(verdict); err != nil {
			return err
		}
		return s.explain(ctx, verdict)
	})
}

func (s *session) explain(ctx context.Context, verdict registry.Verdict) error {
	if !verdict.Compatible {
		s.say("The schema is not compatible with %s:", s.subject)
		for _, message := range verdict.Messages {
			s.say("  - %s", message)
		}
		return tool.Exit(exitIncompatible)
	}
	if _, err := s.registry.Versions(ctx, s.subject, false); registry.IsNotFound(err) {
		// Do not print "compatible", which would hide a misspelled subject.
		s.say("The subject %s does not exist, so there is nothing to compare the schema with.", s.subject)
		return nil
	}
	s.say("The schema is compatible with %s.", s.subject)
	return nil
}
