package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"gregor/internal/backup/archive"
	"gregor/internal/base/lists"
	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/inventory"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Execute carries out a plan without obstacles, and returns when clients can use the topics. It
// adds the size of each restored piece to progress, and may add notes to the plan.
//
// A topic with a damaged object, or with a group that has members, stays closed. The others are
// opened.
func (p *Plan) Execute(ctx context.Context, progress *atomic.Int64) error {
	if len(p.Obstacles) > 0 {
		return errors.New("the plan has obstacles")
	}
	cluster, err := p.o.Client.Describe(ctx)
	if err != nil {
		return err
	}
	// A restore must also work with a store that it may only read.
	unnoted := p.o.Archive.BeginRestore(ctx, p.generation.Entry, cluster.ID)
	err = p.carryOut(ctx, progress)
	switch {
	case err != nil && unnoted != nil && ctx.Err() == nil:
		p.note("Do not prune the backup until the restore has ended. A prune does not know of it, because the store takes no note: %v.",
			unnoted)
	case err == nil && unnoted == nil:
		p.releaseGeneration(ctx)
	}
	return err
}

// releaseGeneration lets a prune delete the generation, unless the cluster still restores other
// topics from it. It ignores errors, because the note expires.
func (p *Plan) releaseGeneration(ctx context.Context) {
	target, err := readTarget(ctx, p.o.Client)
	if err != nil {
		return
	}
	for name, r := range target.restores {
		// This broker may not know yet that the plan's own topics are open.
		isOwn := slices.ContainsFunc(p.Topics, func(t *Topic) bool { return t.Name == name })
		if r.State != backupwire.Open && archive.GenerationOfLabel(r.Label) == p.generation.Entry.Checksum && !isOwn {
			return
		}
	}
	_ = p.o.Archive.EndRestore(ctx, p.generation.Entry, target.ID)
}

func (p *Plan) carryOut(ctx context.Context, progress *atomic.Int64) error {
	// A cluster that cannot have a coordinator should fail before the records are copied.
	if groups := p.groupsOf(p.unfinished()); len(groups) > 0 {
		if _, err := p.o.Client.Coordinator(ctx, groups[0].Name); err != nil {
			return fmt.Errorf("group %q gets no coordinator: %w. Correct that, or add --no-offsets", groups[0].Name, err)
		}
	}
	if err := p.addDescription(ctx, true); err != nil {
		return err
	}
	// The schemas are open before any other topic, so that no client reads a record without its
	// schema.
	for _, isSchemas := range []bool{true, false} {
		topics := lists.Filter(p.Topics, func(t *Topic) bool { return t.isSchemas == isSchemas })
		if err := p.restoreTopics(ctx, topics, progress); err != nil {
			return err
		}
		failed := lists.Filter(topics, func(t *Topic) bool { return t.failure != nil })
		if len(failed) > 0 {
			return fmt.Errorf("the restore of %s has not ended, so clients cannot use it: %w",
				words.SomeNamed("topic", namesOf(failed), shownNames), failed[0].failure)
		}
	}
	return nil
}

func (p *Plan) restoreTopics(ctx context.Context, topics []*Topic, progress *atomic.Int64) error {
	in := func(state backupwire.State) []*Topic {
		return lists.Filter(topics, func(t *Topic) bool { return t.State == state && t.failure == nil })
	}
	if err := p.create(ctx, in("")); err != nil {
		return err
	}
	for _, t := range in(backupwire.Following) {
		if err := p.grow(ctx, t); err != nil {
			return fmt.Errorf("cannot add the partitions of topic %s: %w", t.Name, err)
		}
	}
	if err := p.alignSettings(ctx, in(backupwire.Following), false); err != nil {
		return err
	}
	if err := p.fill(ctx, in(backupwire.Following), progress); err != nil {
		return err
	}
	if err := p.step(ctx, slices.Concat(in(backupwire.Following), in(backupwire.Stopped)), backupwire.Stopped); err != nil {
		return err
	}
	if err := p.setPositions(ctx, in(backupwire.Stopped)); err != nil {
		return err
	}
	for _, t := range in(backupwire.Stopped) {
		p.liftRetention(t) // The records have aged while they were copied.
	}
	if err := p.alignSettings(ctx, in(backupwire.Stopped), true); err != nil {
		return err
	}
	return p.step(ctx, slices.Concat(in(backupwire.Stopped), in(backupwire.Open)), backupwire.Open)
}

// create creates topics, and learns their ids.
func (p *Plan) create(ctx context.Context, topics []*Topic) error {
	err := inventory.InParallel(ctx, len(topics), changesAtOnce, func(ctx context.Context, i int) error {
		if err := p.createTopic(ctx, topics[i]); err != nil {
			return fmt.Errorf("cannot create topic %s: %w", topics[i].Name, err)
		}
		return nil
	})
	if err != nil || len(topics) == 0 {
		return err
	}
	return request.Retry(ctx, admin.RetryTimeout, func() error {
		target, err := readTarget(ctx, p.o.Client)
		if err != nil {
			return err
		}
		for _, t := range topics {
			switch r := target.restores[t.Name]; {
			case r.Label == t.label:
				t.id, t.State = r.ID, r.State
			case target.Topics[t.Name] != nil && t.id.IsZero():
				return fmt.Errorf("somebody else has created topic %s meanwhile. Stop the clients, delete it, and run the command again",
					t.Name)
			default:
				return request.Transient(fmt.Errorf("the brokers do not know the restore of topic %s", t.Name))
			}
		}
		return nil
	})
}

func (p *Plan) createTopic(ctx context.Context, t *Topic) error {
	if t.id.IsZero() {
		return p.o.Client.Create(ctx, t.newTopic(t.own))
	}
	// The registry has created its topic. A schema may have arrived since the plan was made, but
	// then the controller refuses.
	return request.Retry(ctx, admin.RetryTimeout, func() error {
		return backupwire.TakeSchemasTopic(ctx, p.o.Client.To(admin.AnyBroker), request.Topic{Name: t.Name, ID: t.id}, t.label,
			t.lastEpoch())
	})
}

// partitionsAtOnce is below what the controller creates in one request.
const partitionsAtOnce = 9000

// grow adds the partitions that the creation of a very large topic had no room for.
func (p *Plan) grow(ctx context.Context, t *Topic) error {
	for count := int32(partitionsAtOnce); count < t.Partitions; {
		count = min(count+partitionsAtOnce, t.Partitions)
		err := request.Retry(ctx, admin.RetryTimeout, func() error {
			req := metadata.NewMirrorGrowth(t.label, t.Name, count, admin.RetryTimeout)
			resp, err := req.RequestWith(ctx, p.o.Client.To(admin.AnyBroker))
			if err != nil || len(resp.Topics) == 0 {
				return cmp.Or(err, request.ErrIncomplete)
			}
			return request.Answer(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
		})
		// An earlier attempt may have added them.
		if err != nil && !errors.Is(err, kerr.InvalidPartitions) {
			return admin.ExplainDenial(err, "Alter on the topic")
		}
	}
	return nil
}

// step moves topics to a state, and waits until their leaders obey.
func (p *Plan) step(ctx context.Context, topics []*Topic, to backupwire.State) error {
	if len(topics) == 0 {
		return nil
	}
	var all, due []backupwire.Restore
	for _, t := range topics {
		r := backupwire.Restore{Topic: t.Name, ID: t.id, Label: t.label, Partitions: t.Partitions}
		all = append(all, r)
		if t.State != to {
			due = append(due, r)
		}
	}
	err := request.Retry(ctx, admin.RetryTimeout, func() error { return backupwire.Step(ctx, p.o.Client.To(admin.AnyBroker), due, to) })
	if err != nil {
		return admin.ExplainDenial(err, "Alter on the cluster, and AlterConfigs on the topics")
	}
	for _, t := range topics {
		t.State = to
	}
	return request.Retry(ctx, admin.RetryTimeout, func() error {
		cluster, err := p.o.Client.Describe(ctx)
		if err != nil {
			return err
		}
		var brokers []kmsg.Requestor
		for _, id := range cluster.Brokers {
			brokers = append(brokers, p.o.Client.To(id))
		}
		return backupwire.Obeyed(ctx, brokers, all, to)
	})
}
