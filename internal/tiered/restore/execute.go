package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/layout"
)

// changesAtOnce is the number of topics, groups or partitions that are changed at the same time.
const changesAtOnce = 8

// ErrObstacles means that the restore plan was not executed. Plan.Obstacles lists the reasons.
var ErrObstacles = errors.New("nothing was restored")

// Execute restores topics, and returns when clients can use them. It may be interrupted at any
// point, and a later call continues the work. It may return both a plan and an error.
func Execute(ctx context.Context, client admin.Client, bucket *layout.Bucket, o Options) (*Plan, error) {
	r, err := newRestorer(ctx, client, bucket, o)
	if err != nil {
		return nil, err
	}
	plan, err := r.makePlan(ctx)
	if err != nil || plan.IsEmpty() && len(plan.Obstacles) == 0 {
		return plan, err
	}
	if r.ReadOnly {
		err = r.noteTakeover(ctx, plan)
	}
	if err == nil && len(plan.Obstacles) == 0 {
		plan, err = r.takePrefix(ctx, plan)
	}
	if err != nil {
		return nil, err
	}
	if len(plan.Obstacles) > 0 {
		return plan, ErrObstacles
	}
	err = r.carryOut(ctx, plan)
	plan.Executed = err == nil
	if plan.Executed && !r.ReadOnly {
		r.awaitWriter(ctx)
	}
	return plan, err
}

// takePrefix makes this cluster the owner of the key prefix in the remote store, which allows it to
// write and delete there. A read-only restore takes no ownership.
//
// If the owner has changed, takePrefix computes the plan again, because the former owner may have
// uploaded and deleted segments in the meantime.
func (r *restorer) takePrefix(ctx context.Context, plan *Plan) (*Plan, error) {
	if r.ReadOnly {
		return plan, r.place().stayReader(ctx)
	}
	changed, err := r.place().takeOver(ctx, r.Force)
	if err != nil || !changed {
		return plan, err
	}
	return r.makePlan(ctx)
}

func (r *restorer) carryOut(ctx context.Context, plan *Plan) error {
	// Restore the schemas before any topic exists, so that no client reads a record whose schema is
	// missing.
	if plan.Schemas != nil {
		err := r.restoreSchemas(ctx, plan.Schemas)
		if err != nil {
			return fmt.Errorf("cannot restore the schemas in topic %s: %w. Run the command again while no client runs",
				plan.Schemas.Topic, err)
		}
	}
	if len(plan.Topics) == 0 {
		return nil
	}
	// Restore the settings of groups before any topic exists, so that no group reads with the wrong
	// isolation level.
	err := r.restoreGroupSettings(ctx, plan.GroupSettings)
	if err != nil {
		return err
	}
	return r.restoreTopics(ctx, plan)
}

func (r *restorer) restoreTopics(ctx context.Context, plan *Plan) error {
	var segments []tiered.Segment
	var partitions []*Partition
	for _, t := range plan.Topics {
		if t.Local {
			continue
		}
		for _, p := range t.Partitions {
			segments = append(segments, p.segments...)
			partitions = append(partitions, p)
		}
	}
	// Record all segments in __remote_log_metadata before creating the topics. A new leader starts
	// its log after the last segment that is recorded at that moment. If a segment were recorded
	// later, the leader would reuse its offsets.
	r.Say(fmt.Sprintf("Restoring %s with %s.", words.Count(len(plan.Topics), "topic"), words.Count(len(segments), "segment")))
	err := r.catalog.Record(ctx, segments, tiered.CopyFinished)
	if err != nil {
		return err
	}
	err = r.createTopics(ctx, plan.Topics)
	if err != nil {
		return err
	}
	failures, waiting, err := r.commitOffsets(ctx, plan.Topics)
	if err != nil {
		return err
	}
	err = r.awaitLeaders(ctx, partitions)
	if err != nil {
		return err
	}
	err = r.endTransactions(ctx, partitions)
	if err != nil {
		return err
	}
	// End the restore mode of the topics (remote.log.restore) last. In that mode a topic neither
	// accepts nor deletes records, so an interrupted restore can be finished by running it again.
	done := slices.DeleteFunc(slices.Clone(plan.Topics), func(t *Topic) bool { return t.Local || waiting[t.Name] })
	err = r.release(ctx, done)
	if err == nil && !r.ReadOnly {
		r.awaitBackup(ctx, plan, done)
	}
	if err != nil || len(failures) == 0 {
		return err
	}
	return fmt.Errorf("the offsets of %s cannot be set. The first: %w. So the restore of %s has not ended. "+
		"Stop the consumers and run the command again, or add --no-offsets",
		words.Count(len(failures), "group"), failures[0], words.SomeNamed("topic", slices.Sorted(maps.Keys(waiting)), shownTopics))
}

func (r *restorer) createTopics(ctx context.Context, topics []*Topic) error {
	return inventory.InParallel(ctx, len(topics), changesAtOnce, func(ctx context.Context, i int) (err error) {
		t := topics[i]
		if !t.Begun {
			wanted := t.newTopic()
			wanted.SchemaIDs = r.usedSchemaIDs
			err = r.client.Create(ctx, wanted)
		}
		if err == nil && !t.Local {
			err = r.client.AwaitTopic(ctx, t.Name, t.restore.TopicID)
		}
		if err != nil {
			return fmt.Errorf("cannot create topic %s: %w", t.Name, err)
		}
		return nil
	})
}

// commitOffsets restores the offsets of all groups. The first result has an error for each group
// whose offsets were refused. The second contains the topics that those groups consume.
func (r *restorer) commitOffsets(ctx context.Context, topics []*Topic) (failures []error, waiting map[string]bool, err error) {
	byID := map[string]*Group{}
	for _, t := range topics {
		for _, g := range t.Groups {
			if byID[g.ID] == nil {
				byID[g.ID] = &Group{ID: g.ID, Share: g.Share}
			}
			byID[g.ID].offsets = append(byID[g.ID].offsets, g.offsets...)
		}
	}
	ids := slices.Sorted(maps.Keys(byID))
	results := make([]error, len(ids))
	err = inventory.InParallel(ctx, len(ids), changesAtOnce, func(ctx context.Context, i int) error {
		g := byID[ids[i]]
		results[i] = r.client.SetOffsets(ctx, g.ID, g.Share, g.offsets)
		if request.IsTransient(results[i]) {
			// Stop here, because the requests for the remaining groups would time out too.
			return fmt.Errorf("cannot set the offsets of group %q: %w", g.ID, results[i])
		}
		return nil
	})
	waiting = map[string]bool{}
	for i, failure := range results {
		if failure == nil {
			continue
		}
		failures = append(failures, fmt.Errorf("group %q: %w", ids[i], failure))
		for _, o := range byID[ids[i]].offsets {
			waiting[o.Partition.Topic] = true
		}
	}
	return failures, waiting, err
}

// awaitLeaders waits until the leaders of the restored partitions answer ListOffsets, and checks
// that each log reaches its planned end offset. A leader answers only after all in-sync replicas
// have made the remote segments part of their logs.
func (r *restorer) awaitLeaders(ctx context.Context, partitions []*Partition) error {
	var names []tiered.Partition
	for _, p := range partitions {
		names = append(names, p.name)
	}
	ends, err := r.client.Offsets(ctx, names, request.Latest, admin.RetryTimeout)
	if err != nil {
		return fmt.Errorf(
			"the brokers have not taken the remote segments: %w. They need the same store as this command, and the key pairs of "+
				"encrypted segments; their logs have the reason. Run the command again when that is corrected", err)
	}
	for _, p := range partitions {
		if ends[p.name] < p.End && p.Segments > 0 {
			return fmt.Errorf("%s ends at offset %d instead of %d", p.name, ends[p.name], p.End)
		}
	}
	return nil
}

// endTransactions ends the transactions that are still open in the restored partitions because
// their markers were lost. No coordinator knows them, so they would block read_committed consumers
// forever.
//
// A transaction is committed only if the remote store shows that it was committed. Otherwise it is
// aborted, because an abort can never expose records that must stay hidden.
func (r *restorer) endTransactions(ctx context.Context, partitions []*Partition) error {
	return inventory.InParallel(ctx, len(partitions), changesAtOnce, func(ctx context.Context, i int) error {
		p := partitions[i]
		if len(p.CutTransactions) == 0 {
			return nil
		}
		return r.client.EndOpen(ctx, p.name, p.End, p.committed)
	})
}

// release ends the restore of topics, so that they accept records and apply retention.
func (r *restorer) release(ctx context.Context, topics []*Topic) error {
	return inventory.InParallel(ctx, len(topics), changesAtOnce, func(ctx context.Context, i int) error {
		settings := map[string]string{metadata.RestoreKey: metadata.RestoreFinished}
		if value, isSet := topics[i].Settings[config.DeletionProtectionKey]; isSet {
			settings[config.DeletionProtectionKey] = value
		}
		maps.Copy(settings, r.lifted[topics[i].Name])
		maps.Copy(settings, r.Settings)
		err := r.client.AlterTopic(ctx, topics[i].Name, settings)
		if err != nil {
			return fmt.Errorf("cannot end the restore of topic %s: %w", topics[i].Name, err)
		}
		return nil
	})
}

// backupTimeout limits awaitBackup. It exceeds the default interval between backups.
const backupTimeout = 45 * time.Second

// awaitBackup matters only if the restore has left out some remote segments of a partition. It
// waits until the new cluster's metadata backup covers each such partition.
//
// Until then, only the local disks record the omission. If they were lost, the cluster would
// continue from the newest segments in the store, and the omitted records would come back.
func (r *restorer) awaitBackup(ctx context.Context, plan *Plan, topics []*Topic) {
	var unsaved []*Partition
	for _, t := range topics {
		unsaved = append(unsaved, t.Partitions...)
	}
	unsaved = slices.DeleteFunc(unsaved, func(p *Partition) bool { return !p.leavesOut })
	if len(unsaved) == 0 {
		return
	}
	err := request.Retry(ctx, backupTimeout, func() error {
		own, err := backup.ReadCluster(ctx, r.bucket.Store(), r.bucket.Prefix(), r.catalog.Cluster.MetadataTopic)
		unsaved = slices.DeleteFunc(unsaved, func(p *Partition) bool { return !own.LogOf(p.name.TopicID, p.Index).At.IsZero() })
		if err == nil && len(unsaved) > 0 {
			return request.Transient(fmt.Errorf("it lacks %s", unsaved[0].name))
		}
		return err
	})
	if err != nil {
		plan.note(
			"The cluster has not completed its own backup: %v. If it loses its disks before that, the segments that were left out come back. "+
				"gregor doctor shows the cause.", err)
	}
}
