package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
)

const (
	// quietPeriod is how long the source must not grow before it is promoted. Nothing can fence the
	// source's producers, so this only catches those that somebody has forgotten.
	quietPeriod = 3 * time.Second
	// lastingError is how long an error may last while a promotion waits for the last records.
	lastingError = 5 * time.Second
	// progressEvery is how often a promotion says how many records are left.
	progressEvery = 10 * time.Second
)

// sourceEnds has the ends of the source's logs.
type sourceEnds map[ident.TopicPartition]mirror.End

// promotion is one run of Promote.
type promotion struct {
	*Operator
	Takeover
	selected func(*view) []mirror.Topic
}

// Promote copies the last records and offsets, and then opens the topics. If it fails before that,
// the mirror goes on as it was.
func (o *Operator) Promote(ctx context.Context, t Takeover) error {
	selected, err := t.closedTopics()
	if err != nil {
		return err
	}
	v, err := o.find(ctx, t.Mirror)
	if err != nil {
		return err
	}
	if err := t.checkMatches(v); err != nil {
		return err
	}
	p := &promotion{o, t, selected}
	if !t.Execute {
		return p.plan(ctx, v)
	}
	// Topics that an interrupted promotion has stopped follow once more. The source may have got
	// offsets, partitions and topics since.
	if !p.isFinished(v) {
		if err := p.catchUp(ctx, v); err != nil {
			return p.refuse(ctx, v, err)
		}
	}
	if t.Topics == "" {
		if err := o.end(ctx, t.Mirror); err != nil {
			return err
		}
	}
	stopped, err := o.stop(ctx, t.Mirror, selected, patience)
	if err != nil {
		return err
	}
	topics := selected(stopped)
	if err := p.checkCuts(ctx, topics); err != nil {
		return p.refuse(ctx, v, errors.Join(err, o.followAgain(ctx, t.Mirror)))
	}
	if err := o.open(ctx, t, stopped, topics, false); err != nil {
		return err
	}
	if len(topics) > 0 {
		o.say("They have all records of the source. Start the producers and consumers on this cluster.")
	}
	return p.restorePause(ctx, v, t.Topics != "")
}

// isFinished reports whether an earlier promotion or failover has left nothing to open.
func (p *promotion) isFinished(v *view) bool {
	return v.State == metadata.MirrorEnded && len(p.selected(v)) == 0
}

// refuse returns the error of a promotion that has opened nothing.
func (p *promotion) refuse(ctx context.Context, before *view, cause error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return errors.Join(fmt.Errorf("mirror %s was not promoted: %w", p.Mirror, cause), p.restorePause(ctx, before, true))
}

// restorePause pauses a mirror that goes on, if it was paused before the promotion.
func (p *promotion) restorePause(ctx context.Context, before *view, goesOn bool) error {
	if !goesOn || before.State != metadata.MirrorPaused {
		return nil
	}
	return p.setState(ctx, p.Mirror, metadata.MirrorPaused)
}

// plan says what a promotion would do. It fails if something is in the way now.
func (p *promotion) plan(ctx context.Context, v *view) error {
	topics := p.selected(v)
	p.say("A promotion would copy the last records and offsets, and then open %s.", describe(topics))
	ends, err := p.ends(ctx, topics)
	if errors.As(err, new(*mirror.Denied)) {
		return err
	}
	if err == nil {
		p.say("%s left to copy.", words.Count(missingRecords(topics, ends), "record"))
		err = errors.Join(firstError(topics), ends.checkTransactions(), p.checkRest(ctx, v))
	}
	p.sayRound(v.Round)
	if err != nil {
		return fmt.Errorf("nothing was changed. The promotion would be refused now: %w", err)
	}
	p.say("Nothing was changed. Stop the producers and consumers at the source, and add --execute to promote.")
	return nil
}

// checkRest returns what is in the way of a promotion, apart from the last records. An ordinary
// round checks only some partitions and settings, so this asks for a complete one, unless the
// mirror runs no rounds.
func (p *promotion) checkRest(ctx context.Context, v *view) error {
	var incomplete error
	if v.State == metadata.MirrorFollowing {
		incomplete = p.refresh(ctx, v)
	} else if len(v.Errors) > 0 {
		incomplete = errors.New(v.Errors[0])
	}
	return cmp.Or(p.checkOmissions(ctx, v), incomplete)
}

func (p *promotion) sayRound(round mirror.Round) {
	p.sayWarnings(round.Warnings)
	if len(round.ActiveGroups) > 0 {
		p.say("Warning: The source still has members in %s. What they commit after the promotion is read again here.",
			words.SomeNamed("group", round.ActiveGroups, namesShown))
	}
}

// catchUp waits until the copies have all records of a source that no longer grows, and then copies
// the offsets.
func (p *promotion) catchUp(ctx context.Context, v *view) error {
	// Ask first, so that a source that is down leaves a paused mirror as it is.
	if _, err := p.ends(ctx, p.selected(v)); err != nil {
		return err
	}
	if v.State != metadata.MirrorFollowing || len(where(p.selected(v), isStopped)) > 0 {
		if err := p.followAgain(ctx, p.Mirror); err != nil {
			return err
		}
	}
	v, err := p.completeRound(ctx)
	if err != nil {
		return err
	}
	topics := p.selected(v)
	ends, err := p.awaitQuiet(ctx, topics)
	if err != nil {
		return err
	}
	if err := p.awaitRecords(ctx, topics, ends); err != nil {
		return err
	}
	// The copies now reach as far as any offset can, so this round commits the offsets unchanged.
	v, err = p.completeRound(ctx)
	if err == nil {
		p.sayRound(v.Round)
	}
	return err
}

// completeRound copies everything but the records, and fails if something is left out. It returns
// the mirror as it is afterwards.
func (p *promotion) completeRound(ctx context.Context) (*view, error) {
	v := &view{}
	if err := p.refresh(ctx, v); err != nil {
		return nil, err
	}
	if err := p.checkOmissions(ctx, v); err != nil {
		p.sayWarnings(v.Warnings)
		return nil, err
	}
	return v, nil
}

// refresh makes a broker run a complete round, and puts the result into v. It repeats a round that
// has errors for a short time, because a new leader or coordinator may need a moment.
func (p *promotion) refresh(ctx context.Context, v *view) error {
	return request.Retry(ctx, lastingError, func() error {
		round, err := p.round(ctx, p.Mirror, 0)
		if err != nil {
			return err
		}
		now, err := p.find(ctx, p.Mirror)
		if err != nil {
			return err
		}
		*v = *now
		v.Round = round
		return checkCompared(p.selected(v), round)
	})
}

// askEnds asks the source where its logs end, for the topics that are closed or named.
func (p *promotion) askEnds(ctx context.Context, named []string) (sourceEnds, error) {
	a, err := p.askResponsible(ctx, mirror.Question{Kind: mirror.AskEnds, Mirror: p.Mirror, Topics: named})
	if err != nil {
		return nil, fmt.Errorf("%w. Without the source, only gregor mirror failover can open the topics", err)
	}
	all := sourceEnds{}
	for _, end := range a.Ends {
		all[end.TopicPartition] = end
	}
	return all, nil
}

// ends asks the source where the logs of closed topics end.
func (p *promotion) ends(ctx context.Context, topics []mirror.Topic) (sourceEnds, error) {
	all, err := p.askEnds(ctx, nil)
	if err != nil {
		return nil, err
	}
	ends := sourceEnds{}
	for t, partition := range mirror.Partitions(topics) {
		end, found := all[nameOf(t, partition)]
		switch {
		case !found:
			return nil, fmt.Errorf("the end of %s at the source is unknown; repeat the command", nameOf(t, partition))
		case end.Error != "":
			return nil, fmt.Errorf("%s: %s", end.TopicPartition, end.Error)
		}
		ends[end.TopicPartition] = end
	}
	return ends, nil
}

// awaitQuiet returns the ends of the source, if they have stayed the same for quietPeriod.
func (p *promotion) awaitQuiet(ctx context.Context, topics []mirror.Topic) (sourceEnds, error) {
	first, err := p.ends(ctx, topics)
	if err != nil {
		return nil, err
	}
	if !clock.Sleep(ctx, quietPeriod) {
		return nil, ctx.Err()
	}
	last, err := p.ends(ctx, topics)
	if err != nil {
		return nil, err
	}
	var grown []ident.TopicPartition
	for _, name := range ident.SortedPartitions(last) {
		if last[name].Offset != first[name].Offset {
			grown = append(grown, name)
		}
	}
	if len(grown) > 0 {
		return nil, stillGrows(grown)
	}
	return last, last.checkTransactions()
}

func stillGrows(partitions []ident.TopicPartition) error {
	return fmt.Errorf("the source still grows in %s. Stop its producers, and repeat the command",
		words.SomeNamed("partition", partitions, namesShown))
}

func (ends sourceEnds) checkTransactions() error {
	var open []ident.TopicPartition
	for _, name := range ident.SortedPartitions(ends) {
		if ends[name].Stable < ends[name].Offset {
			open = append(open, name)
		}
	}
	if len(open) > 0 {
		return fmt.Errorf("the source has open transactions in %s. Let their producers finish, or wait until they time out",
			words.SomeNamed("partition", open, namesShown))
	}
	return nil
}

// awaitRecords waits until the copies reach the ends of the source. A backlog may take hours, so it
// gives up only if a partition has an error.
func (p *promotion) awaitRecords(ctx context.Context, topics []mirror.Topic, ends sourceEnds) error {
	wasFine, told := time.Now(), time.Now()
	for {
		v, err := p.look(ctx, p.Mirror)
		now := among(v.Topics, topics)
		if err == nil {
			err = firstError(now)
		}
		if err == nil && (v.State != metadata.MirrorFollowing || len(now) < len(topics)) {
			err = errors.New("somebody has changed the mirror meanwhile")
		}
		left := missingRecords(now, ends)
		unheard := notCompared(now)
		switch {
		case err == nil && left == 0 && len(unheard) == 0:
			return nil
		case err == nil && left == 0:
			if time.Since(wasFine) > patience {
				return &waitError{"no leader has compared " + words.SomeNamed("partition", unheard, namesShown) + " with the source"}
			}
		case err == nil:
			wasFine = time.Now()
		case time.Since(wasFine) > lastingError:
			return err
		}
		if time.Since(told) > progressEvery {
			told = time.Now()
			p.say("%s left to copy.", words.Count(left, "record"))
		}
		if !clock.Sleep(ctx, 200*time.Millisecond) {
			return ctx.Err()
		}
	}
}

// notCompared returns the partitions whose leaders have not yet compared their logs with the
// source's.
func notCompared(topics []mirror.Topic) (partitions []ident.TopicPartition) {
	for t, p := range mirror.Partitions(topics) {
		if t.Follows() && !p.Detail.IsVerified {
			partitions = append(partitions, nameOf(t, p))
		}
	}
	return partitions
}

func missingRecords(topics []mirror.Topic, ends sourceEnds) (missing int64) {
	for t, p := range mirror.Partitions(topics) {
		missing += max(ends[nameOf(t, p)].Offset-max(p.End, 0), 0)
	}
	return missing
}

func firstError(topics []mirror.Topic) error {
	for t, p := range mirror.Partitions(topics) {
		if p.Error != "" {
			return fmt.Errorf("%s: %s", nameOf(t, p), p.Error)
		}
	}
	return nil
}

// checkCuts compares the stopped topics with the source for the last time. Records may have arrived
// there since the first check, also while an interrupted promotion was waiting to be repeated.
func (p *promotion) checkCuts(ctx context.Context, topics []mirror.Topic) error {
	if len(topics) == 0 {
		return nil
	}
	ends, err := p.ends(ctx, topics)
	if err != nil {
		return err
	}
	var grown []ident.TopicPartition
	for t, partition := range mirror.Partitions(topics) {
		if ends[nameOf(t, partition)].Offset != partition.Detail.Cut {
			grown = append(grown, nameOf(t, partition))
		}
	}
	if len(grown) > 0 {
		return stillGrows(grown)
	}
	return ends.checkTransactions()
}
