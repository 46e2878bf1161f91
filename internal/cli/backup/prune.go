package backup

import (
	"context"
	"errors"
	"time"

	"gregor/internal/backup/upkeep"
	"gregor/internal/base/when"
	"gregor/internal/base/words"
	"gregor/internal/cli/tiered"
	"gregor/internal/cli/tool"
	"gregor/internal/tiered/backup"
)

func buildPrune(f *tool.Flags) tool.Action {
	f.About = "Deletes the generations that are older than --keep, and the records that only they need. The newest generation of each " +
		"cluster and of each expression of topics stays, however old it is. The command first downloads and checks the records " +
		"that replace the old ones. Nothing else ever deletes records from a backup."
	f.Examples = []string{"gregor backup prune --from file:///backup/kafka --keep 14d --execute"}
	o := newOptions(f, "from")
	keep := f.String("keep", "duration", "Keep the generations of this last period, such as 14d or 36h.").Required()
	onlyNewest := f.Switch("forget-others", "Also delete the old last generations of other clusters and other expressions. "+
		"The newest of all stays.")
	execute := f.Switch("execute", "Delete. Without this option the command only says what it would delete.")
	return func(ctx context.Context, streams tool.IO) error {
		period, err := when.ParseDuration(keep.Value())
		if err != nil || period < 0 {
			return tool.Usagef("Option keep is %q, but must be a time such as 14d or 36h", keep.Value())
		}
		return o.run(ctx, streams, func(s *session) error {
			return s.prune(ctx, upkeep.PruneOptions{Before: time.Now().Add(-period), OnlyNewest: onlyNewest.Seen(),
				Execute: execute.Seen()})
		})
	}
}

func (s *session) prune(ctx context.Context, o upkeep.PruneOptions) error {
	p, err := upkeep.Prune(ctx, s.archive, o)
	if err != nil {
		return s.orTiered(ctx, err, func(*tiered.Store) error {
			return errors.New("the brokers prune this store themselves, so nothing was done")
		})
	}
	for _, at := range p.KeptAsLast {
		s.say("Generation %s is older than %s, but stays as the last of its cluster and its topics.",
			backup.TimeText(at), o.Before.UTC().Format(time.RFC3339))
	}
	for _, at := range p.KeptForRestore {
		s.say("Generation %s stays, because a restore from it has not ended.", backup.TimeText(at))
	}
	for _, at := range p.KeptForDamage {
		s.say("Generation %s stays, because each newer one of its cluster and its topics has missing or damaged objects. "+
			"gregor backup verify names them.", backup.TimeText(at))
	}
	verb := "Would delete"
	if o.Execute {
		verb = "Deleted"
	}
	s.say("%s %s, and %s with %s of records. Generations that stay: %d.",
		verb, words.Count(len(p.Deleted), "generation"), words.Count(p.Pieces, "object"), words.Size(p.SizeBytes), p.Kept)
	if !o.Execute {
		s.say("Nothing was changed. Add --execute to delete.")
	}
	return s.printJSON(p)
}
