package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/selection"
	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/protocol/request"
)

// fork is a topic of this cluster and its opened copy, which have gone separate ways since the cut.
type fork struct {
	ours, theirs mirror.Topic
	// cuts has the offset from which each partition's records are set aside. It is 0 for a
	// partition that is copied anew.
	cuts []int64
}

// Reverse lets this cluster follow the cluster that has taken its topics over. m has the name, the
// source, and the client's settings. Its expressions default to those of the other cluster.
func (o *Operator) Reverse(ctx context.Context, m metadata.Mirror, execute bool) error {
	v, err := o.look(ctx, m.Name)
	if err != nil {
		return err
	}
	if stopped := where(v.Topics, isStopped); len(stopped) > 0 {
		return fmt.Errorf("a promotion or a failover has stopped %s here, and was interrupted; finish that command first",
			words.SomeNamed("topic", mirror.NamesOf(stopped), namesShown))
	}
	m.State = metadata.MirrorFollowing
	givenTopics, givenGroups := m.Topics, m.Groups
	former, err := o.former(ctx, v, &m)
	if err != nil {
		return err
	}
	forks, err := o.findForks(ctx, former)
	if err != nil {
		return err
	}
	var topics []mirror.Topic
	for _, f := range forks {
		topics = append(topics, f.ours)
	}
	probe, err := o.probe(ctx, v, &m, mirror.NamesOf(topics))
	if err != nil {
		return err
	}
	if err := checkUnmatched(probe, givenTopics, givenGroups); err != nil {
		return err
	}
	if v.isDefined() && v.SourceID != m.SourceID {
		return fmt.Errorf("this cluster has a mirror %s of another cluster; delete that one first", m.Name)
	}
	o.sayForks(&m, forks, topics)
	o.sayTrimmed(forks)
	if err := o.sayUnrelated(ctx, &m, slices.Concat(topics, where(v.Topics, isClosed))); err != nil {
		return err
	}
	if !execute {
		o.say("Nothing was changed. Stop the clients of this cluster, and add --execute to reverse the mirror.")
		return nil
	}
	// The mirror waits until the topics follow. Its rounds would take them for unrelated topics.
	if len(forks) > 0 || v.isDefined() && v.State == metadata.MirrorPaused {
		m.State = metadata.MirrorPaused
	}
	if err := o.store(ctx, &m); err != nil {
		return err
	}
	if err := o.turnAround(ctx, m.Name, forks, topics); err != nil {
		return err
	}
	if err := o.align(ctx, m.Name, topics, former.Topics); err != nil {
		return err
	}
	if err := o.setState(ctx, m.Name, metadata.MirrorFollowing); err != nil {
		return err
	}
	if v, err = o.begin(ctx, m.Name); err != nil {
		return err
	}
	o.say("Mirror %s copies %s from %s. To fail back, promote it here.", m.Name, describe(where(v.Topics, isClosed)), m.Source)
	o.sayWarnings(v.Warnings)
	return nil
}

// former returns the mirror of the other cluster, and fills in the expressions of m.
func (o *Operator) former(ctx context.Context, v *view, m *metadata.Mirror) (*mirror.Mirror, error) {
	asked := *m
	asked.Topics = cmp.Or(asked.Topics, selection.All)
	a, err := mirror.Ask(ctx, o.Client(v.responsible), mirror.Question{Kind: mirror.AskFormer, Definition: &asked})
	if err != nil {
		return nil, err
	}
	if len(a.Mirrors) == 0 {
		return nil, fmt.Errorf("the cluster at %s has no mirror %s. "+
			"Send the command to the former source, and name the former target in --source. If the clients have stayed at the source, %s",
			m.Source, m.Name, beginAnew)
	}
	former := &a.Mirrors[0]
	cluster, err := request.Metadata(ctx, o.Client(mirror.AnyBroker))
	if err != nil {
		return nil, err
	}
	if former.SourceID != "" && cluster.ClusterID != nil && former.SourceID != *cluster.ClusterID {
		return nil, fmt.Errorf("mirror %s at %s has followed cluster %s, but this is cluster %s. "+
			"Use gregor mirror create for a new cluster", m.Name, m.Source, former.SourceID, *cluster.ClusterID)
	}
	if closed := where(former.Topics, isClosed); len(closed) > 0 {
		return nil, fmt.Errorf("the other cluster still has %s as a copy; promote the mirror there first, or fail over",
			words.SomeNamed("topic", mirror.NamesOf(closed), namesShown))
	}
	// If the other cluster has deleted its mirror, only the topics are left.
	givenTopics, givenGroups := m.Topics, m.Groups
	m.Topics = cmp.Or(former.Mirror.Topics, strings.Join(mirror.NamesOf(former.Topics), ","))
	m.Groups = cmp.Or(former.Groups, selection.All)
	if err := changeSelections(m, givenTopics, givenGroups); err != nil {
		return nil, err
	}
	m.Rate = cmp.Or(m.Rate, former.Rate)
	selected, err := selection.Parse(m.Topics)
	if err != nil {
		return nil, err
	}
	// Only the operator knows whether the clients of such a topic have moved, or have stayed here.
	if others := where(former.Topics, func(t *mirror.Topic) bool { return !selected.Matches(t.Name) }); len(others) > 0 {
		o.say("Warning: The reverse leaves out %s, which the other cluster has also opened. "+
			"If clients use such a topic there, repeat the command with a selection that has it.",
			words.SomeNamed("topic", mirror.NamesOf(others), namesShown))
	}
	former.Topics = where(former.Topics, func(t *mirror.Topic) bool { return selected.Matches(t.Name) })
	return former, nil
}

// findForks pairs the other cluster's topics with those of this cluster. It leaves out the topics
// that this cluster lacks, which are simply copied, and those that already follow.
func (o *Operator) findForks(ctx context.Context, former *mirror.Mirror) (forks []fork, _ error) {
	status, err := mirror.Collect(ctx, o.Client, mirror.Question{Kind: mirror.AskLogs, Topics: mirror.NamesOf(former.Topics)})
	if err != nil {
		return nil, err
	}
	theirs := map[string]mirror.Topic{}
	for _, t := range former.Topics {
		theirs[t.Name] = t
	}
	for _, ours := range status.Mirrors[0].Topics {
		f := fork{ours: ours, theirs: theirs[ours.Name]}
		switch {
		case ours.State != "" && isClosed(&ours) && ours.SourceID == f.theirs.ID:
			continue
		case ours.SourceID == f.theirs.ID && ours.Detail.FirstEpoch > f.theirs.Detail.FirstEpoch:
			// After a round trip, each topic is an opened copy of the other. The one that has
			// followed last has the higher first epoch, and the newer records.
			err = errors.New("this cluster has taken it over from the other one, so a reverse would set the newest records aside. " +
				"Swap --bootstrap-server and --source. Only if the clients have stayed at the other cluster, " + beginAnew)
		case f.theirs.SourceID != ours.ID, ours.State != "" && isClosed(&ours):
			err = errors.New("the other cluster's topic is not a copy of this one. Delete the topic here, and it is copied anew")
		case ours.Detail.Partitions > f.theirs.Detail.Partitions:
			err = fmt.Errorf("it has %d partitions here, and only %d in the other cluster. Add the missing ones there",
				ours.Detail.Partitions, f.theirs.Detail.Partitions)
		default:
			err = cmp.Or(firstError([]mirror.Topic{ours}), firstError([]mirror.Topic{f.theirs}), f.findCuts())
		}
		if err != nil {
			return nil, fmt.Errorf("topic %s cannot be reversed: %w", ours.Name, err)
		}
		forks = append(forks, f)
	}
	return forks, nil
}

// findCuts decides how much of each partition stays.
func (f *fork) findCuts() error {
	for i, p := range f.ours.Partitions {
		cut := f.theirs.Partitions[i].Detail.Fork
		if !f.theirs.Partitions[i].Detail.IsForkExact || p.Detail.CompactedTo > cut {
			cut = 0
		}
		switch {
		case p.Detail.Stable < p.End:
			// Its producer could still commit, and would be told that it has succeeded.
			return fmt.Errorf("partition %d has an open transaction here. Let its producer finish, or wait until it times out", i)
		case p.Detail.TieredTo > cut && !f.theirs.Partitions[i].Detail.IsForkExact:
			return fmt.Errorf("partition %d must be copied anew, because the other cluster no longer has the records at which it took "+
				"over. Records in tiered storage cannot be set aside, so save what you need with gregor dump, and delete the topic here", i)
		case p.Detail.TieredTo > cut:
			return fmt.Errorf("partition %d has records in tiered storage that the other cluster lacks. Save them with gregor dump, "+
				"and delete the topic here; it is then copied anew", i)
		case f.ours.Detail.IsProtected && p.Detail.LogEnd > max(cut, p.Detail.Start):
			return errors.New("it has deletion.protection=true, and records would be taken out of it. Turn that off first")
		}
		f.cuts = append(f.cuts, cut)
	}
	return nil
}

// turnAround lets the topics follow.
func (o *Operator) turnAround(ctx context.Context, name string, forks []fork, topics []mirror.Topic) error {
	return o.takeStep(ctx, name, topics, metadata.StepReverse, func(topic string, c *metadata.MirrorChange) {
		at, _ := slices.BinarySearchFunc(forks, topic, func(f fork, name string) int { return cmp.Compare(f.ours.Name, name) })
		c.SourceID, c.SourceEpoch, c.Cuts = forks[at].theirs.ID, forks[at].theirs.Detail.Epoch, forks[at].cuts
	})
}

func mustAlign(t *mirror.Topic) bool { return t.Detail.MustAlign }

// align waits until the leaders of the topics have set their records aside, and moves the groups
// back. It also finishes that for the topics of an interrupted reverse. theirs are the topics of
// the other cluster.
func (o *Operator) align(ctx context.Context, name string, topics, theirs []mirror.Topic) error {
	v, err := o.await(ctx, name, patience, func(v *view) string {
		if len(where(among(v.Topics, topics), isClosed)) < len(topics) {
			return "not all topics follow"
		}
		return notObeying(v, where(v.Topics, isClosed))
	})
	if err != nil {
		return err
	}
	reversed := where(v.Topics, mustAlign)
	setAside := int64(0)
	for t, p := range mirror.Partitions(reversed) {
		setAside += p.Detail.SetAside
		if p.Detail.IsBlocked {
			return fmt.Errorf("%s does not follow: %s. The mirror stays paused until you repeat the command", nameOf(t, p), p.Error)
		}
	}
	if setAside > 0 {
		o.say("Set %s aside. gregor recover --config FILE shows them on each broker.", words.Count(setAside, "record"))
	}
	if err := o.rewindToForks(ctx, v, reversed, theirs); err != nil {
		return err
	}
	return o.takeStep(ctx, name, reversed, metadata.StepAlign, nil)
}
