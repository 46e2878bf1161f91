package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/registry/subjects"
	"gregor/internal/tiered"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/layout"
)

const (
	schemasTopicKey  = "schema.registry.topic"
	cleanupPolicyKey = "cleanup.policy"
	idsAreUnknown    = "restored records name ids that then mean no schema, or one that this cluster already has"
)

// planSchemas adds the registry's schemas to the plan. The due argument lists the topics to
// restore. planSchemas returns that list, minus the schemas topic if it is restored separately.
func (r *restorer) planSchemas(ctx context.Context, plan *Plan, due []*candidate) []*candidate {
	sources := r.schemasSources(plan, due)
	readable, err := r.readSchemas(ctx, sources)
	// Reserve the schema ids that the old cluster may have used, even if the backup has no schemas.
	// The old cluster may have registered its first schema after its last backup.
	r.usedSchemaIDs = usedIDs(readable, r.formerClusters())
	if len(sources) == 0 {
		return due
	}
	name := sources[0].saved.Name
	plan.Skipped = slices.DeleteFunc(plan.Skipped, func(s Skipped) bool { return s.Topic == name })
	if r.NoSchemas {
		plan.note("The schemas of topic %s are left out: %s.", name, idsAreUnknown)
		return due
	}
	if err == nil {
		plan.Schemas, err = r.lackingSchemas(ctx, plan, readable)
	}
	switch {
	case err == nil:
	case len(due) == 0 && !slices.Contains(r.Topics.Names(), name):
		plan.note("The schemas of topic %s are left out: %v.", name, err)
	default:
		plan.obstacle("The schemas of topic %s cannot be restored: %v. --no-schemas goes on without them; %s.", name, err, idsAreUnknown)
	}
	return slices.DeleteFunc(due, func(c *candidate) bool { return c.name == name && c.isLocal() })
}

// schemasSources returns the schema backups of other clusters that the restore may use. The due
// argument lists the topics to restore.
//
// The result starts with the oldest backup that one of these topics needs. If they need no
// particular backup, it starts with the last backup up to the restore time, Options.At.
func (r *restorer) schemasSources(plan *Plan, due []*candidate) []schemasSource {
	var sources []schemasSource
	for _, saved := range r.backup.Schemas {
		needed := slices.ContainsFunc(due, func(c *candidate) bool { return c.saved != nil && c.saved.Schemas == saved && !c.isLocal() })
		switch {
		case saved.Cluster == r.catalog.Cluster.MetadataTopic:
		case saved.Copy != nil:
			sources = append(sources, schemasSource{saved: saved, needed: needed, isLater: r.isLater(saved)})
		case needed:
			plan.note("The old cluster had topic %s, but its backup has no schemas: the topic was empty, or its leader has not saved it. "+
				"Before the clients start, register the schemas under their old ids in mode IMPORT.", saved.Name)
			sources = append(sources, schemasSource{saved: saved, needed: true})
		}
	}
	if len(sources) == 0 {
		return nil
	}
	first := slices.IndexFunc(sources, func(s schemasSource) bool { return s.needed })
	if first < 0 {
		first = len(sources) - 1
		for first > 0 && sources[first].isLater {
			first--
		}
		sources[first].needed = true
	}
	return sources[first:]
}

func (r *restorer) readSchemas(ctx context.Context, sources []schemasSource) ([]schemasSource, error) {
	var readable []schemasSource
	for _, s := range sources {
		batches, err := s.saved.Batches(ctx, r.bucket)
		if err == nil {
			s.history, err = historyOf(batches)
		}
		switch {
		case err == nil:
			readable = append(readable, s)
		case !s.needed || r.NoSchemas:
		case errors.Is(err, layout.ErrNoKey):
			return nil, fmt.Errorf("%w. Give the properties of a broker that has it with --config", err)
		default:
			return nil, fmt.Errorf("their copy cannot be read: %w. Another generation may have a sound one, which --at chooses", err)
		}
	}
	return readable, nil
}

// lackingSchemas determines which records the restore must append to the schemas topic. It returns
// nil if the topic already has all records of the backup, and already reserves all schema ids of
// the old cluster.
func (r *restorer) lackingSchemas(ctx context.Context, plan *Plan, sources []schemasSource) (*Schemas, error) {
	source, err := chooseSource(sources)
	if err != nil {
		return nil, err
	}
	s := &Schemas{Topic: source.saved.Name, history: source.history, losses: source.saved.Losses}
	if source.saved.Copy != nil {
		s.SavedAt = source.saved.Copy.At
	}
	cluster, err := r.client.Describe(ctx, s.Topic)
	if err != nil {
		return nil, err
	}
	existing := cluster.Topics[s.Topic]
	present := &history{}
	if existing != nil {
		present, err = r.restoredPart(ctx, tiered.Partition{Topic: s.Topic, TopicID: existing.ID}, s.history)
	}
	s.from = present.end
	s.Records = s.history.countFrom(s.from)
	// The schema ids of the original cluster must not be assigned again. A field in the restore's
	// CreateTopics requests reserves them, but only in the cluster metadata. So also reserve them
	// with extra records in the schemas topic, for every registry that reads it.
	//
	// Skip this in a read-only restore, where the original cluster is still adding schemas. A later
	// full restore must copy the added schemas to their original offsets, so these offsets must
	// stay free.
	if !r.ReadOnly {
		s.skips = present.state().SkipIDs(r.usedSchemaIDs)
		s.SkippedTo = r.usedSchemaIDs[subjects.DefaultContext]
	}
	if err != nil || s.Records+len(s.skips) == 0 {
		return nil, err
	}
	err = r.checkSchemasName(ctx, plan, s.Topic)
	if err != nil {
		return nil, err
	}
	if existing != nil {
		return s, r.checkSchemasTopic(ctx, s.Topic, existing)
	}
	s.create = newSchemasTopic(source.saved, r.Replicas)
	if int(s.create.Replicas) > len(cluster.Brokers) {
		return s, fmt.Errorf("it needs %s, and the cluster has %d. Start more, or give a lower --replication-factor",
			words.Count(int(s.create.Replicas), "broker"), len(cluster.Brokers))
	}
	_, _, err = r.client.Validate(ctx, *s.create)
	return s, err
}

// restoredPart reads the records that an earlier run has written to the schemas topic. It fails if
// the topic contains unrelated records.
func (r *restorer) restoredPart(ctx context.Context, p tiered.Partition, saved *history) (*history, error) {
	var present history
	err := r.client.ReadAll(ctx, p, present.add)
	if err == nil && !present.isRestoreOf(saved) {
		err = errors.New("the cluster has other records in that topic, and two registries cannot be merged. " +
			"Stop the clients and any registry, and delete the topic, or restore into an empty cluster")
	}
	return &present, err
}

// checkSchemasName returns an error if the brokers are configured to use a different schemas topic.
func (r *restorer) checkSchemasName(ctx context.Context, plan *Plan, name string) error {
	settings, _, err := r.client.BrokerSettings(ctx)
	if admin.IsRefusal(err) {
		plan.note("Make sure that the brokers have %s=%s. Their setting cannot be read: %v.", schemasTopicKey, name, err)
		return nil
	}
	theirs := cmp.Or(settings[schemasTopicKey], backup.DefaultSchemasTopic)
	if err == nil && theirs != name {
		return fmt.Errorf("the brokers look for schemas in topic %s. Restart them with %s=%s", theirs, schemasTopicKey, name)
	}
	return err
}

// checkSchemasTopic returns an error unless the existing schemas topic is compacted and has one
// partition. A client may have auto-created the topic with a retention that would delete the
// schemas.
func (r *restorer) checkSchemasTopic(ctx context.Context, name string, existing *admin.Topic) error {
	settings, err := r.client.TopicSettings(ctx, []string{name}, cleanupPolicyKey)
	if err == nil && (len(existing.Leaders) != 1 || strings.TrimSpace(settings[name][cleanupPolicyKey]) != "compact") {
		return errors.New("the cluster has that topic, but not with 1 partition and cleanup.policy=compact. Change it, or delete it")
	}
	return err
}

// newSchemasTopic describes the schemas topic to create. It ignores Options.Settings, which are
// meant for ordinary topics.
func newSchemasTopic(saved *backup.SavedSchemas, replicas int16) *admin.NewTopic {
	t := &admin.NewTopic{Name: saved.Name, Partitions: 1, Replicas: cmp.Or(replicas, saved.Replicas)}
	t.Settings = ownSettings(&Topic{Local: true}, &backup.Saved{Topic: saved.Topic})
	t.Settings[cleanupPolicyKey] = "compact"
	if t.Replicas < saved.Replicas {
		delete(t.Settings, minISRKey)
	}
	return t
}

// trialOf returns t in the form to send in a validate-only CreateTopics request. It omits the
// schema validation settings if the restore has yet to create the schemas topic. A cluster rejects
// these settings while it has neither a schema registry nor that topic.
func (p *Plan) trialOf(t *Topic) admin.NewTopic {
	trial := t.newTopic()
	if p.Schemas != nil && p.Schemas.create != nil {
		maps.DeleteFunc(trial.Settings, func(key, _ string) bool {
			return key == metadata.KeyValidationKey || key == metadata.ValueValidationKey
		})
	}
	return trial
}

func (r *restorer) restoreSchemas(ctx context.Context, s *Schemas) error {
	r.Say(fmt.Sprintf("Restoring the schemas in topic %s.", s.Topic))
	if s.create != nil {
		err := r.client.Create(ctx, *s.create)
		if err != nil {
			return err
		}
	}
	id, err := r.client.AwaitTopicID(ctx, s.Topic)
	if err != nil {
		return err
	}
	return r.client.AppendAt(ctx, tiered.Partition{Topic: s.Topic, TopicID: id}, s.records())
}
