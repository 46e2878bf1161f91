package restore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/layout"
)

const (
	requestsAtOnce = 32
	// maxPartitions limits the partitions of a restored topic, so that a stray key with a huge
	// partition number cannot exhaust memory.
	maxPartitions = 100_000
)

// restorer holds the state of one run of a restore.
type restorer struct {
	Options
	client  admin.Client
	bucket  *layout.Bucket
	catalog *admin.Catalog

	manifests map[inventory.Key]described
	clusters  []*backup.Cluster
	latest    *backup.Backup
	backup    *backup.Backup // the backup at Options.At, or else the latest backup
	// usedSchemaIDs maps each context to the highest schema id that earlier clusters may have
	// assigned.
	usedSchemaIDs map[string]int32
	// lifted has, by topic, the settings that keep its retention from deleting restored records.
	lifted map[string]map[string]string
}

func newRestorer(ctx context.Context, client admin.Client, bucket *layout.Bucket, o Options) (*restorer, error) {
	if o.Say == nil {
		o.Say = func(string) {}
	}
	catalog, err := admin.OpenCatalog(ctx, client)
	if err != nil {
		return nil, err
	}
	return &restorer{
		Options: o, client: client, bucket: bucket, catalog: catalog,
		manifests: map[inventory.Key]described{}, lifted: map[string]map[string]string{},
	}, nil
}

// Prepare returns what a restore would do, and changes nothing.
func Prepare(ctx context.Context, client admin.Client, bucket *layout.Bucket, o Options) (*Plan, error) {
	r, err := newRestorer(ctx, client, bucket, o)
	if err != nil {
		return nil, err
	}
	plan, err := r.makePlan(ctx)
	if err != nil || plan.IsEmpty() {
		return plan, err
	}
	return plan, r.noteTakeover(ctx, plan)
}

// readStore reads the backup into r.backup, and then lists the segments. In this order the listing
// includes all uploads that the backup mentions, even if the original cluster is still uploading.
func (r *restorer) readStore(ctx context.Context) (*inventory.Inventory, error) {
	var err error
	r.latest, r.clusters, err = backup.Read(ctx, r.bucket.Store(), r.bucket.Prefix())
	if err != nil {
		return nil, err
	}
	r.backup = r.latest
	return inventory.Take(ctx, r.bucket)
}

func (r *restorer) makePlan(ctx context.Context) (*Plan, error) {
	listed, err := r.readStore(ctx)
	if err != nil {
		return nil, err
	}
	plan := &Plan{
		Store:     r.bucket.Store().String(),
		Prefix:    r.bucket.Prefix(),
		BackupAt:  r.backup.At,
		Topics:    []*Topic{},
		Skipped:   []Skipped{},
		Notes:     []string{},
		Obstacles: []string{},
	}
	for _, err := range r.backup.Unreadable {
		plan.note("A part of the backup is damaged, so offsets of groups may be missing or old: %v.", err)
	}
	all := candidatesOf(r.backup, listed)
	if len(all) == 0 {
		return nil, nothingThere(plan, listed)
	}
	err = r.checkLeftovers(ctx, plan, all)
	if err == nil && !r.At.IsZero() {
		all, err = r.loadEarlierBackup(ctx, plan, listed)
	}
	if err != nil {
		return nil, err
	}
	chosen, skipped, unknown := choose(all, r.backup, r.Options)
	if len(unknown) > 0 && !r.At.IsZero() {
		return nil, fmt.Errorf("the store has no %s from %s or earlier", words.Named("topic", unknown), backup.TimeText(r.At))
	}
	if len(unknown) > 0 {
		return nil, fmt.Errorf("the store has no %s", words.Named("topic", unknown))
	}
	plan.Skipped = append(plan.Skipped, skipped...)
	var restorable []string
	for _, c := range chosen {
		restorable = append(restorable, c.name, c.id.String())
	}
	if inVain := r.Topics.Unmatched(restorable); len(inVain) > 0 {
		plan.obstacle("Nothing can be restored for %s, which selects only topics that are left out.", words.Enumerate(inVain))
	}
	return plan, r.planTopics(ctx, plan, chosen)
}

func nothingThere(plan *Plan, listed *inventory.Inventory) error {
	text := fmt.Sprintf("%s has no segment and no backup of a topic below the prefix %q", plan.Store, plan.Prefix)
	if listed.Others > 0 {
		return fmt.Errorf("%s. It has other keys, such as %s: check the prefix", text, listed.FirstOther)
	}
	return fmt.Errorf("%s: check the address of the store", text)
}

func (r *restorer) planTopics(ctx context.Context, plan *Plan, chosen []*candidate) error {
	var names []string
	for _, c := range chosen {
		names = append(names, c.name)
	}
	cluster, err := r.client.Describe(ctx, names...)
	if err != nil {
		return err
	}
	settings, err := r.client.TopicSettings(ctx, slices.Sorted(maps.Keys(cluster.Topics)), metadata.RestoreKey)
	if err != nil {
		return err
	}
	var due []*candidate
	for _, c := range chosen {
		existing := cluster.Topics[c.name]
		switch {
		case existing == nil && r.wasDeletedHere(c):
			plan.Skipped = append(plan.Skipped, Skipped{Topic: c.name, ID: c.id.String(), Reason: SkippedDeleted + " in this cluster"})
		case existing == nil, existing.ID == c.id && settings[c.name][metadata.RestoreKey] != "":
			due = append(due, c)
		case existing.ID == c.id || c.isLocal():
			plan.Skipped = append(plan.Skipped, Skipped{Topic: c.name, ID: c.id.String(), Reason: SkippedExists})
		default:
			plan.obstacle("The cluster has another topic %s, which a client may have created by using it. "+
				"Stop the clients and delete that topic, or name the topics to restore with --topic.", c.name)
		}
	}
	due = r.planSchemas(ctx, plan, due)
	if len(due) > 0 {
		plan.BackupAt = savedAt(due)
	}
	err = r.readManifests(ctx, due)
	if err != nil {
		return err
	}
	err = r.addTopics(ctx, plan, due, cluster)
	if err != nil {
		return err
	}
	r.checkLosses(plan, due)
	r.checkGaps(plan, due)
	err = r.planGroupSettings(ctx, plan, due)
	if err != nil {
		return err
	}
	return r.settle(ctx, plan, due, cluster)
}

// savedAt returns when the given topics were backed up, or zero if none was. If their times differ,
// it returns the oldest. It ignores the time of the newest backup file, because the cluster that is
// being restored into may have written that file.
func savedAt(topics []*candidate) time.Time {
	var times []time.Time
	for _, c := range topics {
		if c.saved == nil || c.saved.At.IsZero() {
			continue
		}
		times = append(times, c.saved.At)
		for _, l := range c.saved.Logs {
			times = append(times, l.At)
		}
	}
	if len(times) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(times, time.Time.Compare)
}

// wasDeletedHere reports whether this cluster's __remote_log_metadata marks the topic as deleted.
// If such a topic were restored, the brokers would delete its remote segments.
func (r *restorer) wasDeletedHere(c *candidate) bool {
	for index := range c.partitions() {
		if r.catalog.View(c.inStore(index)).PartitionDeleted() {
			return true
		}
	}
	return false
}

func (c *candidate) partition(index int32) tiered.Partition {
	return tiered.Partition{Topic: c.name, TopicID: c.id, Index: index}
}

// inStore returns a partition under the topic name that its keys in the remote store contain. The
// topic may be restored under a different name.
func (c *candidate) inStore(index int32) tiered.Partition {
	return tiered.Partition{Topic: cmp.Or(c.keyName, c.name), TopicID: c.id, Index: index}
}

// partitions returns the topic's partition count. Partitions that were added after the last backup
// are counted if they have segments in the remote store.
func (c *candidate) partitions() int32 {
	n := int32(1)
	if c.saved != nil {
		n = c.saved.Partitions
	}
	for index := range c.stored {
		if index < maxPartitions {
			n = max(n, index+1)
		}
	}
	return min(n, maxPartitions)
}

func (r *restorer) readManifests(ctx context.Context, topics []*candidate) error {
	var unread []*inventory.Stored
	for _, c := range topics {
		for _, segments := range c.stored {
			for _, stored := range segments {
				if _, isRead := r.manifests[stored.Key]; !isRead && stored.IsComplete() && !c.isLocal() {
					unread = append(unread, stored)
				}
			}
		}
	}
	if len(unread) >= 10_000 {
		r.Say(fmt.Sprintf("Reading the manifests of %d segments.", len(unread)))
	}
	results := make([]described, len(unread))
	err := inventory.InParallel(ctx, len(unread), requestsAtOnce, func(ctx context.Context, i int) (err error) {
		results[i], err = describe(ctx, r.bucket, unread[i])
		return err
	})
	if err != nil {
		return err
	}
	for i, stored := range unread {
		r.manifests[stored.Key] = results[i]
	}
	return nil
}

// sourceOf collects the inputs for planning the restore of a partition. The segments normally come
// from a listing of the remote store. If an earlier attempt has already created the topic, the
// caller sets begun, and they come from __remote_log_metadata.
func (r *restorer) sourceOf(c *candidate, index int32, begun bool) partitionSource {
	source := partitionSource{name: c.partition(index), recorded: r.catalog.View(c.inStore(index))}
	if c.saved != nil {
		if saved, has := c.saved.Logs[index]; has {
			source.saved = &saved
		}
		if former, has := c.saved.FormerLogs[index]; has {
			source.restoredEpoch = former.LeaderEpoch + epochMargin
		}
	}
	source.losses = c.losses()
	if latest := r.latest.Topics[c.id]; latest != nil {
		source.latest = latest.Logs[index]
	}
	if begun {
		source.isChosen = true
		source.segments = slices.Collect(source.recorded.All())
		return source
	}
	for _, stored := range c.stored[index] {
		d, isRead := r.manifests[stored.Key]
		recorded, isRecorded := source.recorded.Get(stored.First, stored.ID)
		switch {
		case !isRead || !stored.IsComplete():
		case isRecorded && recorded.State == tiered.DeleteStarted:
		case d.unusable != nil:
			source.unusable = append(source.unusable, d.unusable)
		default:
			source.segments = append(source.segments, d.segment)
		}
	}
	return source
}

func (r *restorer) addTopics(ctx context.Context, plan *Plan, due []*candidate, cluster *admin.Cluster) error {
	type job struct {
		topic  *Topic
		source partitionSource
		notes  []string
	}
	var jobs []job
	for _, c := range due {
		t := &Topic{
			Name:       c.name,
			ID:         c.id.String(),
			Local:      c.isLocal(),
			Begun:      cluster.Topics[c.name] != nil,
			Partitions: make([]*Partition, c.partitions()),
			Groups:     []*Group{},
		}
		plan.Topics = append(plan.Topics, t)
		for index := range c.partitions() {
			jobs = append(jobs, job{topic: t, source: r.sourceOf(c, index, t.Begun)})
		}
	}
	err := inventory.InParallel(ctx, len(jobs), requestsAtOnce, func(ctx context.Context, i int) (err error) {
		j := &jobs[i]
		if j.topic.Local {
			j.source = partitionSource{name: j.source.name}
		}
		j.topic.Partitions[j.source.name.Index], j.notes, err = r.planHistory(ctx, j.source)
		return err
	})
	for _, j := range jobs {
		plan.Notes = append(plan.Notes, j.notes...)
		if err == nil && j.topic.Partitions[j.source.name.Index].isOverruled(j.source) {
			plan.obstacle("An earlier restore has given this cluster newer segments of %s than those of the chosen time. "+
				"Choose the same time as then, or restore into a new cluster.", j.source.name)
		}
	}
	return err
}

// settle adds the configs and the groups' committed offsets to each topic in the restore plan.
func (r *restorer) settle(ctx context.Context, plan *Plan, due []*candidate, cluster *admin.Cluster) error {
	var unsaved []string
	for i, c := range due {
		t := plan.Topics[i]
		if c.saved == nil {
			unsaved = append(unsaved, t.Name)
		}
		if c.saved != nil && !c.saved.Deleted.IsZero() {
			plan.note("Topic %s was deleted, and the offsets of its groups with it. %s restores it with them.",
				t.Name, words.Command("--at", backup.TimeText(c.saved.Deleted.Add(-time.Millisecond))))
		}
		r.planContinuation(plan, t, c.id)
		err := r.chooseSettings(ctx, plan, t, c.saved, len(cluster.Brokers))
		if err != nil {
			return fmt.Errorf("topic %s: %w", t.Name, err)
		}
		if c.saved != nil && !t.Local && !r.NoOffsets {
			t.Groups = groupsOf(t, c.saved.Groups)
		}
	}
	if len(unsaved) > 0 {
		plan.note("No backup has %s, so the settings and the offsets of groups are not known. "+
			"Unless --set says otherwise, retention.ms and retention.bytes are -1: set them and local.retention.ms afterwards. "+
			"Partitions after the last one that has a segment are not known either.", words.SomeNamed("topic", unsaved, shownTopics))
	}
	return nil
}
