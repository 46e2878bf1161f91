package operate

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"gregor/internal/base/lists"
	"gregor/internal/base/words"
	"gregor/internal/mirror"
)

// checkOmissions refuses a promotion if the source has records that the mirror will never copy. The
// lag does not show them.
func (p *promotion) checkOmissions(ctx context.Context, v *view) error {
	if err := cmp.Or(p.checkTaken(v.Round), checkShortened(p.selected(v), v.Round)); err != nil {
		return err
	}
	return p.checkOpened(ctx, v)
}

// checkTaken refuses to end a mirror that skips a topic. Clients would move to a topic with the
// same name and other records, and nothing could copy the source's topic any more.
func (p *promotion) checkTaken(round mirror.Round) error {
	if p.Topics != "" || len(round.TakenTopics) == 0 {
		return nil
	}
	return fmt.Errorf("the mirror skips %s, because this cluster uses the name for a topic of its own. "+
		"Delete that topic here, or leave it out with gregor mirror update --topics",
		words.SomeNamed("topic", round.TakenTopics, namesShown))
}

// checkShortened refuses to open a copy that lacks older records of the source.
func checkShortened(topics []mirror.Topic, round mirror.Round) error {
	names := mirror.NamesOf(topics)
	shortened := lists.Filter(round.ShortenedTopics, func(name string) bool { return slices.Contains(names, name) })
	if len(shortened) == 0 {
		return nil
	}
	return fmt.Errorf("the source keeps older records of %s that this cluster has removed. "+
		"Delete the topic here, and it is copied anew. If nobody needs those records, delete them at the source too, "+
		"or let the source's retention remove them",
		words.SomeNamed("topic", shortened, namesShown))
}

// checkOpened refuses to end a mirror while the source has grown in a matching topic that is
// already open here. Its clients have stayed at the source, or have gone back to it.
func (p *promotion) checkOpened(ctx context.Context, v *view) error {
	matches, err := matcher(v.Mirror.Mirror.Topics)
	if err != nil || p.Topics != "" || p.isFinished(v) {
		return err
	}
	opened := where(v.Topics, func(t *mirror.Topic) bool { return t.IsOpen() && matches(t.Name) })
	if len(opened) == 0 {
		return nil
	}
	ends, err := p.askEnds(ctx, mirror.NamesOf(opened))
	if err != nil {
		return err
	}
	var grown []string
	hasOwnRecords := false
	for t, partition := range mirror.Partitions(opened) {
		// The source may have deleted a topic that has moved here, so an error says nothing.
		end := ends[nameOf(t, partition)]
		if end.Error == "" && partition.Detail.Obeys && end.Offset > partition.Detail.Cut {
			grown = append(grown, t.Name)
		}
		hasOwnRecords = hasOwnRecords || partition.Detail.LogEnd > partition.Detail.Cut || !partition.Detail.Obeys
	}
	if len(grown) == 0 {
		return nil
	}
	advice := "To get them, delete the topic here, and it is copied anew. To do without them, leave"
	if hasOwnRecords {
		advice = "Clients may have written here too, so save the source's newer records with gregor dump. Then leave"
	}
	return fmt.Errorf("the source has got records for %s since that was opened here. %s the topic out with gregor mirror update --topics",
		words.SomeNamed("topic", lists.Distinct(grown), namesShown), advice)
}
