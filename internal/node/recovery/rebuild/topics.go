package rebuild

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"gregor/internal/base/words"
	"gregor/internal/metadata"
)

// topic is a topic in the metadata that the recovery builds.
type topic struct {
	name       string
	id         metadata.UUID
	partitions []*metadata.Partition
	config     map[string]string
	logs       []located

	// settingsLost is true if the topic's settings could not be recovered. The config field then
	// contains only the settings that keep records from being deleted.
	settingsLost bool

	// The following fields are set only for a topic with deletion protection.
	inherited []string // the names of the cleanup settings that the topic inherits from the brokers
	// pins contains the broker defaults that the recovery has turned into topic-level settings.
	pins map[string]string
}

// located is a replica together with the log directory in which it was found.
type located struct {
	Replica
	dir *Directory
}

// maxPartitions is an upper bound for partition numbers. A directory with a higher number is not
// taken for a partition.
const maxPartitions = 1_000_000

// MaxMissingPartitions limits how many partitions a recovery adds without finding a log for them.
// For example, if it finds partitions 0 and 3 of a topic, it must add 1 and 2.
const MaxMissingPartitions = 100_000

func topicOf(image *metadata.Image, known *metadata.Topic) *topic {
	t := &topic{name: known.Name, id: known.ID, partitions: slices.Clone(known.Partitions), config: map[string]string{}}
	maps.Copy(t.config, image.Config(metadata.TopicConfig, known.Name))
	t.pinInherited(image)
	return t
}

// mergeTopics builds the topics of the recovered cluster. It starts with the topics in the metadata
// b.base, and adds the partitions that were found in the log directories.
func (b *builder) mergeTopics() error {
	for t := range b.base.Topics() {
		b.topics[t.Name] = topicOf(b.base, t)
	}
	logs := b.usableLogs()
	if err := b.checkGaps(logs); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(logs)) {
		id := b.newestID(name, logs[name])
		if t := b.topics[name]; t == nil || t.id != id {
			if other := b.nameOf(id); other != "" {
				return fmt.Errorf(
					"the directories of topic %s in %s have the id %s, which is that of topic %s; give them their old name back, or move them out of the log directory",
					name, logs[name][id][0].dir.Path, id, other)
			}
			b.addTopic(name, id, logs[name][id])
		}
		t := b.topics[name]
		t.logs = append(logs[name][id], logs[name][metadata.ZeroUUID]...)
		b.placeReplicas(t)
		for _, other := range sortedIDs(logs[name]) {
			if other != id && !other.IsZero() {
				b.lose("Topic %s has existed twice. The one with id %s is served. The brokers set the other aside: id %s, %s.",
					name, id, other, whereAre(logs[name][other]))
			}
		}
	}
	b.awaitMissedMarkers()
	b.keepRemoteParts()
	b.stopCleanups()
	return nil
}

// checkGaps refuses a partition directory whose number is far above the other numbers of its topic.
// Such a directory is probably a manual copy with a date in its name.
func (b *builder) checkGaps(logs map[string]map[metadata.UUID][]located) error {
	missing := 0
	for _, name := range slices.Sorted(maps.Keys(logs)) {
		all := slices.Concat(slices.Collect(maps.Values(logs[name]))...)
		last := slices.MaxFunc(all, func(x, y located) int { return cmp.Compare(x.Partition, y.Partition) })
		known := len(all)
		if t := b.topics[name]; t != nil {
			known = max(known, len(t.partitions))
		}
		missing += max(0, int(last.Partition)+1-known)
		if missing > MaxMissingPartitions {
			return fmt.Errorf(
				"with %s-%d in %s, more than %d partitions would be added that no directory has. If that is not a partition, move it out of the log directory; "+
					"otherwise add the other brokers with --from", name, last.Partition, last.dir.Path, MaxMissingPartitions)
		}
	}
	return nil
}

func sortedIDs(logs map[metadata.UUID][]located) []metadata.UUID {
	return slices.SortedFunc(maps.Keys(logs), func(a, b metadata.UUID) int { return slices.Compare(a[:], b[:]) })
}

func (b *builder) nameOf(id metadata.UUID) string {
	for _, t := range b.topics {
		if t.id == id {
			return t.name
		}
	}
	return ""
}

// usableLogs returns the partition logs that the recovered cluster may serve, by topic name and
// topic id. It notes in the recovery's report why other logs were left out.
func (b *builder) usableLogs() map[string]map[metadata.UUID][]located {
	deleted, cameBack := b.deletedTopics(), b.restoredFromTrash()
	usable := map[string]map[metadata.UUID][]located{}
	var ofDeleted, strays []located
	for _, d := range b.Directories {
		for _, r := range d.Replicas {
			known := b.base.TopicByID(r.TopicID)
			if known != nil && r.Stray {
				r.Topic = known.Name // the name of a stray directory may be shortened
			}
			if known != nil && known.Comeback != nil {
				// The topic was deleted and then restored from the trash, possibly under a new
				// name. The log's directory may still have the old name.
				r.Topic = known.Name
			}
			r.Topic = cmp.Or(cameBack[r.TopicID], r.Topic)
			l := located{r, d}
			switch {
			case r.Partition < 0 || r.Partition >= maxPartitions || metadata.ValidateTopicName(r.Topic) != nil:
			case b.base.Trashed(r.TopicID) != nil && cameBack[r.TopicID] == "": // The topic stays in the trash.
			case known == nil && deleted[r.TopicID] && cameBack[r.TopicID] == "":
				ofDeleted = append(ofDeleted, l)
			case r.Stray && !b.WithStrays && !isPlaced(known, l):
				strays = append(strays, l)
			default:
				if usable[r.Topic] == nil {
					usable[r.Topic] = map[metadata.UUID][]located{}
				}
				usable[r.Topic][r.TopicID] = append(usable[r.Topic][r.TopicID], l)
			}
		}
	}
	for name, logs := range usable {
		if nameless := logs[metadata.ZeroUUID]; len(logs) == 1 && nameless != nil && b.topics[name] == nil {
			delete(usable, name)
			strays = append(strays, nameless...)
		}
	}
	for _, logs := range byTopic(ofDeleted) {
		b.Found = append(b.Found, fmt.Sprintf("Topic %s (id %s) was deleted, and does not come back. Left of it: %s.",
			logs[0].Topic, logs[0].TopicID, whereAre(logs)))
	}
	for _, logs := range byTopic(strays) {
		if logs[0].TopicID.IsZero() {
			b.lose("Topic %s is not served, because no directory has its id in partition.metadata: %s. The records stay on disk.",
				logs[0].Topic, whereAre(logs))
		} else {
			b.lose(
				"Stray logs of topic %s (id %s) stay set aside: %s. Brokers do that with logs of deleted topics and moved partitions. To serve them, add --with-stray-logs.",
				logs[0].Topic, logs[0].TopicID, whereAre(logs))
		}
	}
	return usable
}

// isPlaced reports whether t assigns the log's partition to the broker that has the log.
func isPlaced(t *metadata.Topic, l located) bool {
	return t != nil && int(l.Partition) < len(t.Partitions) && t.Partitions[l.Partition].IsReplica(l.dir.NodeID)
}

func byTopic(logs []located) (groups [][]located) {
	order := func(a, b located) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), slices.Compare(a.TopicID[:], b.TopicID[:]))
	}
	slices.SortStableFunc(logs, order)
	for i, l := range logs {
		if i == 0 || order(logs[i-1], l) != 0 {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], l)
	}
	return groups
}

func whereAre(logs []located) string {
	var bytes int64
	brokers := map[int32]bool{}
	for _, l := range logs {
		bytes += l.SizeBytes
		brokers[l.dir.NodeID] = true
	}
	return fmt.Sprintf("%s with %s on %s", words.Count(len(logs), "log"),
		Bytes(bytes), words.Named("broker", slices.Sorted(maps.Keys(brokers))))
}

// deletedTopics returns the topics that are known to be deleted. There are two kinds of evidence:
//   - Some copy of the metadata records the deletion.
//   - The topic is missing from the metadata that the recovery starts from, but exists in an older
//     copy of it.
func (b *builder) deletedTopics() map[metadata.UUID]bool {
	deleted := map[metadata.UUID]bool{}
	for _, c := range b.ranked {
		for _, id := range c.Deleted {
			deleted[id] = true
		}
		if b.Chosen.includes(c) {
			for t := range c.Image.Topics() {
				deleted[t.ID] = b.base.TopicByID(t.ID) == nil
			}
		}
	}
	return deleted
}

// newestID chooses among several topics with the same name. It returns the id of the topic that a
// broker has served most recently. That time comes from gregor-node.json. If a directory lacks that
// file, the log's creation time is used.
func (b *builder) newestID(name string, logs map[metadata.UUID][]located) metadata.UUID {
	var newest metadata.UUID
	newestMs := int64(-1 << 63)
	if known := b.topics[name]; known != nil {
		newest = known.id
	}
	inBase := newest
	for _, id := range sortedIDs(logs) {
		for _, l := range logs[id] {
			// If the log and the recovered metadata have different ids for this name, the topic was
			// deleted and created again. The log belongs to the deleted topic if the metadata is at
			// least as new as what the log's broker had seen, or if the log is a stray.
			isSuperseded := !inBase.IsZero() && id != inBase && (b.Chosen.relationTo(l.dir) == confirmed || l.Stray)
			servedMs := l.CreatedMs
			if !l.Stray && !l.dir.Seen.IsZero() {
				servedMs = l.dir.Seen.TimestampMs
			}
			if !id.IsZero() && !isSuperseded && (servedMs > newestMs || servedMs == newestMs && id == inBase) {
				newest, newestMs = id, servedMs
			}
		}
	}
	return newest
}

// addTopic adds a topic that has logs on disk, but is missing from the metadata that the recovery
// starts from. If possible, it copies the topic's settings and replicas from another copy of the
// metadata or from the trash. Otherwise placeReplicas later assigns the replicas.
func (b *builder) addTopic(name string, id metadata.UUID, logs []located) {
	b.Differs = true
	if old := b.topics[name]; old != nil {
		b.change("Remove topic %s with id %s, because the directories have a later topic of that name.", name, old.id)
	}
	for _, c := range b.ranked {
		if t := c.Image.TopicByID(id); t != nil && t.Name == name {
			b.topics[name], b.lent[c] = topicOf(c.Image, t), true
			b.change("Add topic %s (id %s) with its settings and replicas from %s.", name, id, c.Path)
			return
		}
	}
	if t := b.base.Trashed(id); t != nil {
		b.addFromTrash(name, t)
		return
	}
	t := &topic{name: name, id: id, logs: logs}
	b.topics[name] = t
	count := int32(0)
	for _, l := range logs {
		count = max(count, l.Partition+1)
	}
	if internal, ok := b.Internal[name]; ok {
		count, t.config = internalPartitions(internal, count, logs), maps.Clone(internal.Config)
		b.change(
			"Add the internal topic %s (id %s) with %s and its usual settings: %s. If it had another number of partitions, set %s in the properties file before you add --execute.",
			name, id, words.Count(count, "partition"), whereAre(logs), internal.Setting)
	} else {
		t.config = map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}
		t.settingsLost = true
		b.change("Add topic %s (id %s) with %s: %s.", name, id, words.Count(count, "partition"), whereAre(logs))
		b.lose(
			"The settings of topic %s are lost. It gets cleanup.policy=delete, retention.ms=-1 and retention.bytes=-1, so it deletes and compacts nothing until you set them again.",
			name)
	}
	t.partitions = make([]*metadata.Partition, count)
}

// internalPartitions estimates how many partitions an internal topic originally had. The count must
// not change, because it determines where a group or a transaction is stored. The last two
// arguments are the partition count and the logs that were found on disk.
//
// It normally returns the configured count, or the count on disk if that is higher. But the topic
// may have been created with a lower setting. So a far lower count on disk wins, unless the setting
// is explicit and the partition numbers on disk have gaps.
func internalPartitions(t InternalTopic, found int32, logs []located) int32 {
	// The highest-numbered partitions may be on brokers whose directories were not read. Up to this
	// many can plausibly be missing for that reason.
	const near = 10
	present := map[int32]bool{}
	for _, l := range logs {
		present[l.Partition] = true
	}
	if t.Partitions-found <= near || t.IsSet && len(present) < int(found) {
		return max(found, t.Partitions)
	}
	return found
}

// placeReplicas assigns each partition of t to the brokers on which its logs were found, and adds
// the partitions that the metadata lacks.
func (b *builder) placeReplicas(t *topic) {
	isNew := len(t.partitions) == 0 || t.partitions[0] == nil
	before := len(t.partitions)
	// Put the most complete log of each partition first. If the metadata lacks the partition, that
	// log's broker becomes the preferred leader. If a broker has two logs of the partition, the
	// first is used.
	slices.SortStableFunc(t.logs, func(x, y located) int {
		return cmp.Or(cmp.Compare(x.Partition, y.Partition),
			cmp.Compare(y.LatestEpoch, x.LatestEpoch), cmp.Compare(y.EndOffset, x.EndOffset),
			// Break ties differently for each partition, to spread the leaders over the brokers.
			cmp.Compare((x.dir.NodeID+x.Partition)%7, (y.dir.NodeID+y.Partition)%7))
	})
	placed := map[[2]int32]bool{}
	for _, l := range t.logs {
		for int(l.Partition) >= len(t.partitions) {
			t.partitions = append(t.partitions, nil)
		}
		if key := [2]int32{l.Partition, l.dir.NodeID}; !placed[key] {
			placed[key] = true
			b.place(t, l, isNew || int(l.Partition) >= before)
		}
	}
	if !isNew && len(t.partitions) > before {
		b.Differs = true
		b.change("Raise the partitions of topic %s from %d to %d, as its directories show.", t.name, before, len(t.partitions))
	}
	for i, p := range t.partitions {
		if p == nil {
			t.partitions[i] = b.withoutLog(t)
		}
	}
}

// place makes the metadata of a partition agree with a log that was found on disk. It adds the
// log's broker to the replicas. If the broker is a replica already, it updates the replica's
// directory.
func (b *builder) place(t *topic, l located, isNew bool) {
	p := metadata.Partition{Leader: metadata.NoLeader}
	if old := t.partitions[l.Partition]; old != nil {
		p = *old
	}
	if !isNew && b.base.TopicByID(t.id) != nil && b.Chosen.relationTo(l.dir) == confirmed && !l.Stray {
		return // The metadata is at least as new as this directory.
	}
	dirs := make([]metadata.UUID, len(p.Replicas))
	for i, id := range p.Replicas {
		dirs[i] = p.Dir(id)
	}
	switch i := slices.Index(p.Replicas, l.dir.NodeID); {
	case i < 0 && !isNew && l.EndOffset == 0:
		return
	case i < 0:
		p.Replicas, dirs = append(slices.Clone(p.Replicas), l.dir.NodeID), append(dirs, l.dir.ID)
		if !isNew {
			b.Differs = true
			b.change("Add broker %d to the replicas of %s-%d, because %s has its records up to offset %d.",
				l.dir.NodeID, t.name, l.Partition, l.dir.Path, l.EndOffset)
		}
	// Do not point the replica at an empty log. The real log may be on a missing disk, and this one
	// only its replacement.
	case l.EndOffset > 0:
		dirs[i] = l.dir.ID
	}
	p.Dirs = dirs
	t.partitions[l.Partition] = &p
}

// withoutLog creates the metadata for a partition that must exist, although the recovery found no
// trace of it.
//
// If the directories of some brokers were not read, those brokers may have the partition, and
// become its replicas. Otherwise the partition gets one replica that is marked as lost. The mark
// keeps the partition from restarting at offset 0 without the operator's consent.
func (b *builder) withoutLog(t *topic) *metadata.Partition {
	if len(b.Unseen) > 0 {
		return &metadata.Partition{Leader: metadata.NoLeader, Replicas: b.Unseen, Dirs: make([]metadata.UUID, len(b.Unseen))}
	}
	// The broker must treat the replica as lost, so assign it to a directory that does not exist.
	// The topic id serves as that directory's id.
	return &metadata.Partition{Leader: metadata.NoLeader, Replicas: []int32{t.logs[0].dir.NodeID}, Dirs: []metadata.UUID{t.id}}
}
