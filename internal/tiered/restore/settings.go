package restore

import (
	"context"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"gregor/internal/base/lists"
	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/backup"
)

const (
	deleteOnDisableKey = "remote.log.delete.on.disable"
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
	r.checkRetention(plan, t, effective[retentionKey])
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

// checkBegun handles a topic that an earlier attempt of the restore has already created. It checks
// whether retention would delete the restored records. It uses the topic's current retention,
// unless Options.Settings overrides it.
func (r *restorer) checkBegun(ctx context.Context, plan *Plan, t *Topic) error {
	retention, isSet := r.Settings[retentionKey]
	if !isSet {
		settings, err := r.client.TopicSettings(ctx, []string{t.Name}, retentionKey)
		if err != nil {
			return err
		}
		retention = settings[t.Name][retentionKey]
	}
	r.checkRetention(plan, t, retention)
	return nil
}

// checkRetention reports the records that retention would delete right after the restore. Records
// have kept aging since the old cluster stopped, and the store may hold their only copy. So the
// user must confirm the restore of a topic that would lose most of its records.
func (r *restorer) checkRetention(plan *Plan, t *Topic, retention string) {
	retentionMs, err := strconv.ParseInt(retention, 10, 64)
	if err != nil || retentionMs < 0 {
		return
	}
	var all, expired int64
	for _, p := range t.Partitions {
		all += p.Offsets()
		expired += p.offsetsOlderThan(time.Now().UnixMilli() - retentionMs)
	}
	_, isChosen := r.Settings[retentionKey]
	switch {
	case expired == 0:
	case r.ReadOnly:
		plan.note("%d of the %d offsets of topic %s are older than its retention.ms=%d, so this cluster will stop serving them. "+
			"--set retention.ms=-1 keeps them.", expired, all, t.Name, retentionMs)
	case expired > all/2 && !isChosen:
		plan.obstacle("%d of the %d offsets of topic %s are older than its retention.ms, so the cluster would delete them from the store. "+
			"Keep them with --set retention.ms=-1, or agree with --set retention.ms=%d.", expired, all, t.Name, retentionMs)
	default:
		plan.note("%d of the %d offsets of topic %s are older than its retention.ms=%d, so the cluster will delete them from the store. "+
			"--set retention.ms=-1 keeps them.", expired, all, t.Name, retentionMs)
	}
}

// offsetsOlderThan counts the offsets that retention would delete: from the log start up to the
// first segment with a record at or after timestampMs.
func (p *Partition) offsetsOlderThan(timestampMs int64) int64 {
	var n int64
	from := p.Start
	for _, s := range p.segments {
		if s.MaxTimestamp >= timestampMs {
			break
		}
		end := min(s.Last+1, p.End)
		n += max(end-max(from, s.First), 0)
		from = max(from, end)
	}
	return n
}
