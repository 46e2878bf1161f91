package operate

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"gregor/internal/base/lists"
	"gregor/internal/base/selection"
	"gregor/internal/base/words"
	"gregor/internal/mirror"
	"gregor/internal/protocol/request"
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
		"Delete that topic here, or leave it out with gregor mirror update --exclude",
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

// checkCompared refuses to open a copy of which it is unknown whether it lacks older records. The
// error is transient, because a new leader may answer a moment later.
func checkCompared(topics []mirror.Topic, round mirror.Round) error {
	for _, t := range topics {
		if cause, isUnchecked := round.UncheckedTopics[t.Name]; isUnchecked {
			return request.Transient(fmt.Errorf("it is unknown whether the source keeps older records that this cluster has removed (%s). "+
				"Repeat the command, or open the topics without that check with gregor mirror failover", cause))
		}
	}
	return nil
}

// checkOpened refuses to end a mirror while the source has grown in a matching topic that is
// already open here. Its clients have stayed at the source, or have gone back to it.
func (p *promotion) checkOpened(ctx context.Context, v *view) error {
	selected, err := selection.Parse(v.Mirror.Mirror.Topics)
	if err != nil || p.Topics != "" || p.isFinished(v) {
		return err
	}
	opened := where(v.Topics, func(t *mirror.Topic) bool { return t.IsOpen() && selected.Matches(t.Name) })
	if len(opened) == 0 {
		return nil
	}
	ends, err := p.askEnds(ctx, mirror.NamesOf(opened))
	if err != nil {
		return err
	}
	var grown, unknown []string
	hasOwnRecords := false
	for t, partition := range mirror.Partitions(opened) {
		// The source may have deleted a topic that has moved here, so an error says nothing.
		end := ends[nameOf(t, partition)]
		switch {
		case end.Error != "" || end.Offset == 0:
		case partition.Detail.Obeys && end.Offset > partition.Detail.Cut:
			grown = append(grown, t.Name)
		case !partition.Detail.Obeys || partition.Detail.Cut <= partition.Detail.Start:
			unknown = append(unknown, t.Name)
		}
		hasOwnRecords = hasOwnRecords || partition.Detail.LogEnd > partition.Detail.Cut || !partition.Detail.Obeys
	}
	// Waiting would not bring the cut back, and the promotion changes nothing for these topics.
	if len(unknown) > 0 {
		v.Warnings = append(v.Warnings, fmt.Sprintf("It is unknown whether the source has got records for %s since the promotion or "+
			"failover here, because the copied records are gone or offline. Look at the source's last records before you give it up",
			words.SomeNamed("topic", lists.Distinct(unknown), namesShown)))
	}
	if len(grown) == 0 {
		return nil
	}
	advice := "To get them, delete the topic here, and it is copied anew. To do without them, leave"
	if hasOwnRecords {
		advice = "Clients may have written here too, so save the source's newer records with gregor dump. Then leave"
	}
	return fmt.Errorf("the source has got records for %s since that was opened here. %s the topic out with gregor mirror update --exclude",
		words.SomeNamed("topic", lists.Distinct(grown), namesShown), advice)
}
