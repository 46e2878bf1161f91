package operate

import (
	"context"
	"slices"

	"gregor/internal/base/selection"
	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
)

// sayForks says which records a reverse sets aside.
func (o *Operator) sayForks(m *metadata.Mirror, forks []fork, topics []mirror.Topic) {
	o.say("Reversing mirror %s makes %s read-only here, and lets them follow %s.", m.Name, describe(topics), m.Source)
	var uncertain []ident.TopicPartition
	total := int64(0)
	for _, f := range forks {
		for i, p := range f.ours.Partitions {
			name, theirs := nameOf(&f.ours, &p), &f.theirs.Partitions[i].Detail
			shared := theirs.Fork
			only := max(p.Detail.LogEnd-max(shared, p.Detail.Start), 0)
			total += only
			if only > 0 {
				o.say("  %s: %s from offset %d on", name, words.Count(only, "record"), max(shared, p.Detail.Start))
			}
			if only > 0 && shared < theirs.Cut {
				o.say("  %s: the failover has aborted the transactions that were open at offset %d. "+
					"The other cluster has all other records below that offset", name, theirs.Cut)
			}
			if f.cuts[i] < shared && p.Detail.LogEnd > p.Detail.Start {
				o.say("  %s is set aside as a whole and copied anew, "+
					"because compaction or retention has reached the offset at which the other cluster took over", name)
			}
			// The true fork may lie anywhere below the reported one, even if this log ends earlier.
			if !theirs.IsForkExact && min(shared, p.Detail.LogEnd) > p.Detail.Start {
				uncertain = append(uncertain, name)
			}
		}
	}
	o.say("This cluster has %s that the other one lacks, and that a reverse sets aside.", words.Count(total, "record"))
	if len(uncertain) > 0 {
		o.say("Warning: That count may be too low, because the other cluster can no longer tell where it took over %s. "+
			"It may lack the last records here, and those of transactions that were open then. Compare the records with gregor consume.",
			words.SomeNamed("partition", uncertain, namesShown))
	}
}

// sayTrimmed says how many records go because the copies will follow the other cluster's log start.
func (o *Operator) sayTrimmed(forks []fork) {
	var trimmed []ident.TopicPartition
	total := int64(0)
	for _, f := range forks {
		for i, p := range f.ours.Partitions {
			gone := min(f.theirs.Partitions[i].Detail.Start, f.cuts[i], p.Detail.LogEnd) - p.Detail.Start
			if gone > 0 && !f.ours.Detail.IsProtected {
				trimmed = append(trimmed, nameOf(&f.ours, &p))
				total += gone
			}
		}
	}
	if total > 0 {
		o.say("Warning: The other cluster has removed %s at the start of %s. "+
			"The mirror deletes them here too, and does not set them aside.",
			words.Count(total, "record"), words.SomeNamed("partition", trimmed, namesShown))
	}
}

// sayUnrelated names this cluster's topics that match the expression, but will not follow.
func (o *Operator) sayUnrelated(ctx context.Context, m *metadata.Mirror, following []mirror.Topic) error {
	selected, err := selection.Parse(m.Topics)
	if err != nil {
		return err
	}
	cluster, err := request.AllMetadata(ctx, o.Client(mirror.AnyBroker))
	if err != nil {
		return err
	}
	follows := map[string]bool{}
	for _, t := range following {
		follows[t.Name] = true
	}
	var unrelated []string
	for _, t := range cluster.Topics {
		if !source.IsInternal(&t) && selected.Matches(*t.Topic) && !follows[*t.Topic] {
			unrelated = append(unrelated, *t.Topic)
		}
	}
	slices.Sort(unrelated)
	if len(unrelated) > 0 {
		o.say("Warning: The other cluster has no copy of %s. Such a topic stays writable here. "+
			"If it was deleted there, delete it here too.", words.SomeNamed("topic", unrelated, namesShown))
	}
	return nil
}
