package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/selection"
	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/protocol/ident"
)

// failoverPatience is how long a failover waits for a leader to stop. A partition without a leader
// must not keep the others closed, and whoever leads it later does the same work.
const failoverPatience = 3 * time.Second

// Takeover says which topics a promotion or a failover opens.
type Takeover struct {
	Mirror string
	// Topics is the text of a selection, or "" for all topics. With one, the mirror goes on.
	Topics  string
	Execute bool
}

// closedTopics returns a function that selects the topics to open.
func (t Takeover) closedTopics() (func(*view) []mirror.Topic, error) {
	selected, err := selection.Parse(t.Topics)
	if err != nil {
		return nil, err
	}
	return func(v *view) []mirror.Topic {
		return where(v.Topics, func(t *mirror.Topic) bool { return isClosed(t) && selected.Matches(t.Name) })
	}, nil
}

// checkMatches refuses an entry or an exclusion that matches no topic of the mirror, open or not.
func (t Takeover) checkMatches(v *view) error {
	selected, err := selection.Parse(t.Topics)
	names := mirror.NamesOf(v.Topics)
	if unmatched := selected.Unmatched(names); len(unmatched) > 0 {
		return fmt.Errorf("mirror %s has no topic that matches %s; gregor mirror status lists its topics",
			t.Mirror, strings.Join(unmatched, ", "))
	}
	return errors.Join(err, selected.CheckExclusions(names))
}

// Failover opens the topics as they are, without the source.
func (o *Operator) Failover(ctx context.Context, t Takeover) error {
	selected, err := t.closedTopics()
	if err != nil {
		return err
	}
	v, err := o.look(ctx, t.Mirror)
	if err != nil {
		return err
	}
	if !v.isDefined() && len(selected(v)) == 0 {
		return noMirror(t.Mirror)
	}
	if err := t.checkMatches(v); err != nil {
		return err
	}
	// A topic that has stopped has no errors any more.
	o.sayErrors(v, selected(v))
	if !t.Execute {
		o.say("A failover would open %s without asking the source.", describe(selected(v)))
		o.sayLoss(v, selected(v))
		o.say("Nothing was changed. Add --execute to fail over.")
		return nil
	}
	before := v.Round
	if t.Topics == "" && v.isDefined() {
		// The end of a mirror also ends its pause, which may keep harmful records out.
		if v.State == metadata.MirrorPaused {
			if err := o.takeStep(ctx, t.Mirror, where(selected(v), (*mirror.Topic).Follows), metadata.StepStop, nil); err != nil {
				return err
			}
		}
		if err := o.end(ctx, t.Mirror); err != nil {
			return err
		}
	}
	v, err = o.stop(ctx, t.Mirror, selected, failoverPatience)
	if err != nil && !errors.As(err, new(*waitError)) {
		return err
	}
	topics := selected(v)
	v.Round = before
	// The lag is known only while the topics are stopped, so it must be out before they open.
	o.sayLoss(v, topics)
	o.rewindToCuts(ctx, v, topics)
	if err := o.open(ctx, t, v, topics, true); err != nil {
		return err
	}
	o.say("Move all clients to this cluster. Those that stay at the source write records that never arrive here.")
	return nil
}

// sayErrors says what has kept the mirror from copying. Partitions with the same error share a
// line.
func (o *Operator) sayErrors(v *view, topics []mirror.Topic) {
	const errorsShown = 20
	var missed []ident.TopicPartition
	for t, p := range mirror.Partitions(topics) {
		if p.Missed > 0 {
			missed = append(missed, nameOf(t, p))
		}
	}
	texts := mirror.PartitionErrors(topics, namesShown)
	for _, text := range texts[:min(len(texts), errorsShown)] {
		o.say("Warning: The copy has stalled in %s.", text)
	}
	if len(texts) > errorsShown {
		o.say("Warning: The partitions have %s.", words.Count(len(texts)-errorsShown, "other error"))
	}
	if len(missed) > 0 {
		o.say("Warning: The source deleted records of %s before they were copied.", words.SomeNamed("partition", missed, namesShown))
	}
	for _, text := range v.Errors {
		o.say("Warning: The last round did not copy everything: %s.", text)
	}
}

// sayLoss says what may be missing after a failover.
func (o *Operator) sayLoss(v *view, topics []mirror.Topic) {
	if len(topics) == 0 {
		return
	}
	var unknown, cut []ident.TopicPartition
	total, oldest := int64(0), 0.0
	for t, p := range mirror.Partitions(topics) {
		total, oldest = total+max(p.Lag, 0), max(oldest, p.LagSeconds)
		if p.Lag == mirror.Unknown {
			unknown = append(unknown, nameOf(t, p))
		}
		if p.Lag > 0 {
			o.say("  %s: lag %d, copied up to offset %d", nameOf(t, p), p.Lag, p.Detail.Cut)
		}
		if isStopped(t) && p.Detail.LogEnd > p.Detail.Cut || p.Detail.Stable < p.End {
			cut = append(cut, nameOf(t, p))
		}
	}
	o.say("The last known lag is %s. Also missing is whatever the source has taken since it was last heard.", words.Count(total, "record"))
	if oldest > 0 {
		o.say("The copy was last complete %s ago.", time.Duration(oldest*float64(time.Second)).Round(time.Second))
	}
	if len(unknown) > 0 {
		o.say("The lag of %s is unknown, because no leader that has heard from the source answers.",
			words.SomeNamed("partition", unknown, namesShown))
	}
	if len(cut) > 0 {
		o.say("Transactions that were open in %s are aborted. One that the source has committed may survive in other partitions.",
			words.SomeNamed("partition", cut, namesShown))
	}
	if v.OffsetsCopiedMs > 0 {
		o.say("The offsets of the groups were copied %s ago, so consumers read again what they have read since.",
			max(time.Since(time.UnixMilli(v.OffsetsCopiedMs)), 0).Round(time.Second))
	}
	o.sayWarnings(v.Warnings)
}

// end makes a mirror take no new topics.
func (o *Operator) end(ctx context.Context, name string) error {
	if err := o.setState(ctx, name, metadata.MirrorEnded); err != nil {
		return err
	}
	// A status with this state has all topics that the mirror will ever have.
	_, err := o.await(ctx, name, patience, func(v *view) string {
		if v.State != metadata.MirrorEnded {
			return "the mirror has not ended"
		}
		return ""
	})
	return err
}

// stop stops the selected topics. It waits until their leaders have aborted the open transactions,
// and until every group coordinator refuses the mirror's commits.
func (o *Operator) stop(ctx context.Context, name string, selected func(*view) []mirror.Topic, limit time.Duration) (*view, error) {
	v, err := o.look(ctx, name)
	if err != nil {
		return v, err
	}
	stopping := selected(v)
	if err := o.takeStep(ctx, name, where(stopping, (*mirror.Topic).Follows), metadata.StepStop, nil); err != nil {
		return v, err
	}
	v, err = o.await(ctx, name, limit, func(v *view) string {
		topics := among(v.Topics, stopping)
		if len(where(topics, (*mirror.Topic).Follows)) > 0 {
			return "not all topics have stopped"
		}
		for t, p := range mirror.Partitions(where(topics, isStopped)) {
			if p.Detail.Obeys && p.End < p.Detail.LogEnd {
				return "the last records of " + nameOf(t, p).String() + " are not committed; it may lack in-sync replicas"
			}
		}
		return notObeying(v, topics)
	})
	// With an expression, the mirror may have got another matching topic meanwhile.
	v.Topics = among(v.Topics, stopping)
	return v, err
}

// among returns the topics that have the id of one of the others.
func among(topics, others []mirror.Topic) []mirror.Topic {
	ids := map[metadata.TextUUID]bool{}
	for _, t := range others {
		ids[t.ID] = true
	}
	return where(topics, func(t *mirror.Topic) bool { return ids[t.ID] })
}

// open opens stopped topics, and waits until their leaders take records.
func (o *Operator) open(ctx context.Context, t Takeover, v *view, topics []mirror.Topic, isFailover bool) error {
	// The topic of the schemas opens last, so that no new schema gets an id before all records are
	// here.
	hasSchemas := func(t *mirror.Topic) bool { return t.Detail.HasSchemas }
	topics = slices.Concat(where(topics, func(t *mirror.Topic) bool { return !hasSchemas(t) }), where(topics, hasSchemas))
	forced := func(_ string, c *metadata.MirrorChange) { c.Forced = isFailover }
	if err := o.takeStep(ctx, t.Mirror, topics, metadata.StepOpen, forced); err != nil {
		return err
	}
	if t.Topics == "" && v.isDefined() {
		if err := o.endImport(ctx, t.Mirror, isFailover); err != nil {
			return err
		}
	}
	_, err := o.await(ctx, t.Mirror, patience, func(v *view) string {
		if len(where(among(v.Topics, topics), isClosed)) > 0 {
			return "not all topics are open"
		}
		if text := notObeying(v, among(v.Topics, topics)); text != "" {
			return "the topics are open, but " + text
		}
		return ""
	})
	switch {
	case err != nil:
		return err
	case len(topics) > 0 && t.Topics != "" && v.isDefined():
		o.say("Opened %s.", describe(topics))
		o.say("Leave each opened topic out of the mirror with gregor mirror update --exclude. " +
			"Otherwise it is copied again if it is deleted here.")
	case len(topics) > 0:
		o.say("Opened %s.", describe(topics))
	case t.Topics != "":
		o.say("Mirror %s has no closed topic that matches %s.", t.Mirror, t.Topics)
	default:
		o.say("All topics of mirror %s are open.", t.Mirror)
	}
	return nil
}

func (o *Operator) endImport(ctx context.Context, name string, isFailover bool) error {
	_, err := o.askResponsible(ctx, mirror.Question{Kind: mirror.AskEndImport, Mirror: name, IsFailover: isFailover})
	if err != nil {
		return fmt.Errorf("the topics are open, but the schema registry may take no registrations yet; repeat the command: %w", err)
	}
	return nil
}
