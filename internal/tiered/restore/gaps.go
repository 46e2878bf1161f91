package restore

import (
	"cmp"
	"strings"

	"gregor/internal/base/words"
	"gregor/internal/tiered/backup"
)

// checkGaps requires the user's confirmation if the remote store lacks segments, for example
// because a bucket was copied incompletely. Missing segments cannot be added after the restore:
//   - If the oldest segments are missing, the next backup saves the higher log start offset.
//   - If the newest segments are missing, new records reuse their offsets.
func (r *restorer) checkGaps(plan *Plan, due []*candidate) {
	var incomplete []string
	for i, t := range plan.Topics {
		if t.Local || t.Begun {
			continue
		}
		lacks := false
		for _, p := range t.Partitions {
			ends := p.missingEnds(due[i].saved)
			for _, missing := range ends {
				plan.note("%s lacks the offsets %s, although they had been copied.", p.name, missing)
			}
			lacks = lacks || p.startsAfterGap || len(ends) > 0
		}
		if lacks {
			incomplete = append(incomplete, t.Name)
		}
	}
	if len(incomplete) > 0 && !r.WithGaps && !r.AfterGaps {
		plan.obstacle("The store lacks segments of %s. If you can, put them back first: they cannot be added after the restore. "+
			"Otherwise restore all that is left with --with-gaps, or only what follows the last gap with --after-gaps. "+
			"If retention or kafka-delete-records has removed them since the last backup, --with-gaps loses nothing.",
			words.SomeNamed("topic", incomplete, shownTopics))
	}
}

// missingEnds returns the offset ranges that the remote store had at the last backup, but now lacks
// at the beginning or the end of the partition. Retention also removes the beginning. So a missing
// beginning is reported only if the topic keeps its records forever, or if no segment is left.
func (p *Partition) missingEnds(saved *backup.Saved) []Range {
	if saved == nil {
		return nil
	}
	var missing []Range
	if p.MissingBefore > 0 && !p.startsAfterGap && (keepsForEver(saved) || p.Segments == 0) {
		missing = append(missing, Range{First: p.Start - p.MissingBefore, Last: p.Start - 1})
	}
	if copied := saved.Logs[p.Index].Copied; p.End < copied {
		missing = append(missing, Range{First: p.End, Last: copied - 1})
	}
	return missing
}

func keepsForEver(saved *backup.Saved) bool {
	isUnlimited := func(key string) bool {
		return strings.TrimSpace(cmp.Or(saved.Settings[key], saved.Inherited[key])) == "-1"
	}
	return isUnlimited(retentionKey) && isUnlimited(retentionBytesKey)
}
