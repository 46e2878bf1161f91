package restore

import (
	"context"
	"maps"
	"math"
	"slices"
	"strconv"

	"gregor/internal/base/lists"
	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/backup"
)

const (
	deleteOnDisableKey = "remote.log.delete.on.disable"
	copyDisabledKey    = "remote.log.copy.disable"
	retentionKey       = "retention.ms"
	retentionBytesKey  = "retention.bytes"
	minISRKey          = config.MinISRKey
)

// These margins say how many leader epochs and producer ids the new cluster skips. The old cluster
// may have used further epochs and ids after its last backup, and its clients may still be running.
// Without the margins, a client that has seen a higher leader epoch would ignore the new metadata,
// and an old producer could share its id with a new one.
const (
	epochMargin    = 100
	producerMargin = metadata.ProducerIDMargin
)

// startsBytes limits the space for the partitions' log start offsets in the topic setting
// remote.log.restore. A setting's value can have at most 32,767 bytes.
const startsBytes = 32_000

// planContinuation fills t.restore with the values that the restored topic starts with in the new
// cluster: its topic id, leader epoch, next producer id and log start offsets.
func (r *restorer) planContinuation(plan *Plan, t *Topic, id metadata.UUID) {
	t.restore = metadata.Restore{TopicID: id, Starts: map[int32]int64{}}
	lastEpoch := int64(-1)
	lastProducer := r.backup.NextProducerID
	for _, p := range t.Partitions {
		lastEpoch = max(lastEpoch, int64(p.lastEpoch))
		lastProducer = max(lastProducer, p.lastProducer)
	}
	t.restore.LeaderEpoch = int32(min(lastEpoch+1+epochMargin, math.MaxInt32))
	// A log can contain a huge producer id, because clients can send any id. Cap the value. The
	// cluster never assigns ids as high as the cap.
	t.restore.ProducerID = min(lastProducer, metadata.MaxRestoreProducerID-producerMargin) + producerMargin

	if lacking := t.fitStarts(); lacking > 0 {
		plan.note("Topic %s has too many partitions for all their log starts. %d of them start with their first segment, or at 0.",
			t.Name, lacking)
	}
}

// fitStarts adds the partitions' log start offsets to t.restore, which becomes a topic setting of
// limited size. It returns how many did not fit. Partitions with remote segments come first,
// because without their start offset, deleted records would reappear.
func (t *Topic) fitStarts() (lacking int) {
	room := startsBytes
	hidingFirst := slices.Clone(t.Partitions)
	slices.SortStableFunc(hidingFirst, func(a, b *Partition) int { return lists.FalseFirst(a.Segments == 0, b.Segments == 0) })
	for _, p := range hidingFirst {
		if p.Start == p.naturalStart {
			continue
		}
		room -= len(strconv.Itoa(int(p.Index))) + len(strconv.FormatInt(p.Start, 10)) + len("=,")
		if room >= 0 {
			t.restore.Starts[p.Index] = p.Start
			continue
		}
		lacking++
		p.Start = p.naturalStart
		if p.Segments == 0 {
			p.End = p.Start
		}
	}
	return lacking
}

// newTopic returns the description with which t is created.
func (t *Topic) newTopic() admin.NewTopic {
	settings := maps.Clone(t.Settings)
	if !t.Local {
		settings[metadata.RestoreKey] = t.restore.String()
		// Deletion protection is enabled only at the end, so that an unfinished restore can still
		// be changed or undone.
		delete(settings, config.DeletionProtectionKey)
	}
	return admin.NewTopic{Name: t.Name, Partitions: int32(len(t.Partitions)), Replicas: t.Replicas, Settings: settings}
}

// chooseSettings chooses the settings and replication factor of a topic to restore. It checks that
// the cluster would accept them.
func (r *restorer) chooseSettings(ctx context.Context, plan *Plan, t *Topic, saved *backup.Saved, brokers int) error {
	t.Settings = ownSettings(t, saved)
	maps.Copy(t.Settings, r.Settings)
	t.Replicas = -1
	if saved != nil {
		t.Replicas = saved.Replicas
	}
	if r.Replicas > 0 {
		t.Replicas = r.Replicas
	}
	if t.Begun {
		return r.checkBegun(ctx, plan, t)
	}
	if int(t.Replicas) > brokers {
		plan.obstacle("Topic %s needs %s, and the cluster has %d. Start more, or give a lower --replication-factor.",
			t.Name, words.Count(int(t.Replicas), "broker"), brokers)
		return nil
	}
	effective, err := r.validate(ctx, plan, t, saved)
	if admin.IsRefusal(err) {
		plan.obstacle("The cluster does not accept topic %s: %v", t.Name, err)
		return nil
	}
	if err != nil {
		return err
	}
	r.planRetention(plan, t, effective)
	return nil
}

func ownSettings(t *Topic, saved *backup.Saved) map[string]string {
	// Without a backup the old retention is unknown, so keep all records.
	settings := map[string]string{retentionKey: "-1", retentionBytesKey: "-1", cleanupPolicyKey: "delete"}
	if saved != nil {
		settings = map[string]string{}
		maps.Copy(settings, saved.Settings)
	}
	delete(settings, metadata.RestoreKey)
	// The throttle settings refer to broker ids of the old cluster.
	delete(settings, "leader.replication.throttled.replicas")
	delete(settings, "follower.replication.throttled.replicas")
	if !t.Local {
		settings[config.TieredKey] = "true"
	}
	return settings
}

// checkBegun plans the retention of a topic that an earlier attempt of the restore has already
// created, from the settings that the topic has now.
func (r *restorer) checkBegun(ctx context.Context, plan *Plan, t *Topic) error {
	settings, err := r.client.TopicSettings(ctx, []string{t.Name}, cleanupPolicyKey, retentionKey, retentionBytesKey, copyDisabledKey)
	if err == nil {
		r.planRetention(plan, t, settings[t.Name])
	}
	return err
}
