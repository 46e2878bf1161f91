package trash

import (
	"context"
	"slices"

	"gregor/internal/base/words"
	"gregor/internal/cli/tool"
	"gregor/internal/metadata"
	"gregor/internal/metadata/trash"
)

func buildEmpty(f *tool.Flags) tool.Action {
	f.About = "Removes all deleted topics for good, or the selected ones, with their remote segments and the positions of their groups.\n" +
		"Without --execute it only lists them."
	f.Examples = []string{
		"gregor trash empty --bootstrap-server localhost:9092",
		"gregor trash empty orders --bootstrap-server localhost:9092 --execute",
	}
	o := newSelectingOptions(f)
	execute := f.Switch("execute", "Remove the topics.")
	return func(ctx context.Context, streams tool.IO) error {
		return o.run(ctx, streams, func(s *session) error { return s.empty(ctx, execute.Seen()) })
	}
}

func (s *session) empty(ctx context.Context, execute bool) error {
	s.topics = slices.DeleteFunc(s.topics, func(t trash.Topic) bool { return t.Restored })
	s.printTopics()
	var ids []metadata.UUID
	for _, t := range s.topics {
		ids = append(ids, t.ID)
	}
	switch {
	case len(ids) == 0:
	case !execute:
		s.say("Nothing was changed. Add --execute to remove %s for good.", words.Count(len(ids), "topic"))
	default:
		if err := trash.Empty(ctx, s.cluster, ids...); err != nil {
			return err
		}
		s.say("Removed %s for good.", words.Count(len(ids), "topic"))
	}
	return tool.PrintJSON(s.json, map[string]any{"topics": s.topics, "executed": execute})
}
