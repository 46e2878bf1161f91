package backup

import (
	"cmp"
	"context"
	"fmt"

	"gregor/internal/backup/upkeep"
	"gregor/internal/base/words"
	"gregor/internal/cli/tiered"
	"gregor/internal/cli/tool"
	"gregor/internal/tiered/backup"
)

func buildList(f *tool.Flags) tool.Action {
	f.About = "Lists the complete generations of a backup, the oldest first, and says what the newest one lacks. It needs no cluster and " +
		"no key. The exit code is 1 if there is no generation, or if one cannot be read."
	f.Examples = []string{"gregor backup list --from file:///backup/kafka"}
	o := newOptions(f, "from")
	return func(ctx context.Context, streams tool.IO) error {
		return o.run(ctx, streams, func(s *session) error {
			return s.orTiered(ctx, s.list(ctx), func(store *tiered.Store) error { return store.List(ctx) })
		})
	}
}

func (s *session) list(ctx context.Context) error {
	all, err := upkeep.List(ctx, s.archive)
	if err != nil {
		return err
	}
	if len(all) == 0 {
		return s.archive.NoGenerations()
	}
	rows := [][]string{{"TIME", "CLUSTER", "SELECTION", "TOPICS", "OFFSETS", "NEW", "GROUPS", "ACLS", "USERS", "ENCRYPTED", "WARNINGS"}}
	var damage []string
	for _, g := range all {
		if g.Damage != "" {
			damage = append(damage, g.Damage)
			continue
		}
		rows = append(rows, []string{
			backup.TimeText(g.At), tool.Cell(g.Cluster), tool.Cell(cmp.Or(g.Selection, "all")), fmt.Sprint(g.Topics), fmt.Sprint(g.Offsets),
			words.Size(g.WrittenBytes), fmt.Sprint(g.Groups), fmt.Sprint(g.ACLs), fmt.Sprint(g.Users), fmt.Sprint(g.IsEncrypted),
			fmt.Sprint(len(g.Missing)),
		})
	}
	if !s.streams.JSONOnly {
		tool.PrintTable(s.text, rows)
	}
	s.sayAll("Warning for the newest: ", all[len(all)-1].Missing)
	s.sayAll("Damaged: ", damage)
	err = s.printJSON(map[string]any{"generations": all})
	if err == nil && len(damage) > 0 {
		return tool.Exit(1)
	}
	return err
}
