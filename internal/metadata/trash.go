package metadata

import (
	"iter"
	"maps"
	"slices"
)

// TrashedTopic is a deleted topic that can still be restored (docs/decisions/0041). It is
// immutable.
type TrashedTopic struct {
	Name      string
	ID        UUID
	Restored  bool // the topic had been re-created from the remote store
	DeletedMs int64
	ExpiresMs int64
	Settings  map[string]string
	// PauseLeftMs matters for a topic that was restored from the trash before. A restore suspends
	// retention.ms for a while. PauseLeftMs is how much of that time was left when the topic was
	// deleted again.
	PauseLeftMs int64
	// EarlierNames lists the names under which the topic was deleted before. They can differ from
	// Name, because a topic can be restored under a new name.
	EarlierNames []string
	// Held keeps the topic in the trash until the operator purges it, even after it expires or when
	// a disk is full. It is set after metadata records were lost, because one of them may have
	// restored the topic.
	Held bool
	// Partitions holds each partition as it will be when the topic is restored. Each has no leader,
	// and its leader epoch is already raised by one. Each also records which of its replicas may
	// lack committed records.
	Partitions []*Partition

	// owner identifies the unfinished Delta that may still modify this value in place.
	owner *owner
}

// SettingsAs returns the settings that the topic gets if it is restored under the given name.
func (t *TrashedTopic) SettingsAs(name string) map[string]string {
	settings := map[string]string{}
	maps.Copy(settings, t.Settings)
	delete(settings, RemoteNameKey)
	if remote := RemoteName(t.Name, t.Settings); remote != name && settings["remote.storage.enable"] != "" {
		settings[RemoteNameKey] = remote
	}
	return settings
}

// Trashed returns the topic with this id in the trash, or nil.
func (i *Image) Trashed(id UUID) *TrashedTopic { return valueAt(i.trash, string(id[:])) }

// Trash returns the topics of the trash, sorted by id. Several may have the same name.
func (i *Image) Trash() iter.Seq[*TrashedTopic] { return allValues(i.trash) }

// TrashChanged reports whether anything in the trash may have changed.
func (d *Delta) TrashChanged() bool { return d.base.trash != d.next.trash }

// Trash yields the old and the new state of each topic in the trash that may have changed. The old
// state is nil if the topic has entered the trash, and the new state is nil if it has left.
func (d *Delta) Trash() iter.Seq2[*TrashedTopic, *TrashedTopic] {
	return changes(d.base.trash, d.next.trash)
}

// Purged returns the topics that were in the trash, and are now known to be deleted for good.
func (d *Delta) Purged() (purged []*TrashedTopic) {
	for old, now := range d.Trash() {
		if now == nil && d.next.TopicByID(old.ID) == nil && (!d.snapshot || d.next.WasDeleted(old.ID)) {
			purged = append(purged, old)
		}
	}
	return purged
}

// putInTrash stores a topic and its settings in the trash. The caller removes them from the image
// afterwards.
func (d *Delta) putInTrash(topic *Topic, r *RemoveTopicRecord) {
	settings, changed := d.configs[ConfigResource{TopicConfig, topic.Name}]
	if !changed {
		settings = d.base.Config(TopicConfig, topic.Name)
	}
	t := &TrashedTopic{
		Name:      topic.Name,
		ID:        topic.ID,
		Restored:  topic.Restored,
		DeletedMs: r.DeletedMs,
		ExpiresMs: r.ExpiresMs,
		Settings:  settings,
	}
	if c := topic.Comeback; c != nil {
		t.PauseLeftMs = max(c.RestoredMs+c.PauseMs-r.DeletedMs, 0)
		t.EarlierNames = c.Names()
	}
	for _, p := range topic.Partitions {
		t.Partitions = append(t.Partitions, d.trashedPartition(topic.Name, p))
	}
	d.storeTrashed(t)
}

// trashedPartition returns the state that p has while its topic is in the trash. The ISR and the
// ELR of a deleted topic are not kept up to date. So they are replaced by one [Departure] entry per
// replica:
//   - Members of the ISR and the ELR are recorded as having all committed records.
//   - The other replicas are recorded as possibly lacking some.
//   - If no replica is known to have all committed records, the existing entries are kept.
//
// A leader that has not yet seen the deletion cannot make the entries wrong. To commit records
// without a member of the ISR, it would have to shrink the ISR, which is impossible for a deleted
// topic.
func (d *Delta) trashedPartition(topic string, p *Partition) *Partition {
	next := &Partition{
		Replicas: p.Replicas, Adding: p.Adding, Removing: p.Removing, Dirs: p.Dirs, ISR: []int32{},
		Leader: NoLeader, LeaderEpoch: p.LeaderEpoch + 1, PartitionEpoch: p.PartitionEpoch + 1, RecoveryState: LeaderRecovering,
		history: history{cleanEpochs: p.history.cleanEpochs + 1, removals: p.history.removals},
	}
	complete := p.ELR
	// Ignore the ISR of a partition that is recovering and has no leader. That ISR only names the
	// last leader, which may lack committed records.
	if p.Leader != NoLeader || p.RecoveryState == LeaderRecovered {
		complete = slices.Concat(p.ISR, p.ELR)
	}
	for _, id := range p.Replicas {
		departure, _ := p.Departure(id)
		switch {
		case slices.Contains(complete, id):
			departure = Departure{BrokerID: id, Unregistered: departure.Unregistered, EndOffset: -1, LastEpoch: -1}
			if b := d.next.Broker(id); b != nil {
				departure.Incarnation = b.Incarnation
			}
		case len(complete) > 0:
			departure.Behind, departure.Incarnation = true, ZeroUUID
		}
		next.Departures = append(next.Departures, departure)
	}
	next.Comeback = p.nextComeback(topic, next.Departures)
	next.Comeback.LeaderEpoch = next.LeaderEpoch
	return next
}

func (p *Partition) nextComeback(topic string, departures []Departure) *PartitionComeback {
	// The topic was restored from the trash, and is deleted again before this partition got a
	// leader. Its logs are unchanged, so reuse the state from the previous deletion.
	if p.IsComingBack() {
		c := *p.Comeback
		c.LossAccepted = false
		return &c
	}
	c := &PartitionComeback{Pending: true, WrittenAs: topic, DoubtedEpoch: p.doubtedEpoch()}
	if old := p.Comeback; old != nil && p.RecoveryState == LeaderRecovering {
		// The topic was restored from the trash, and is deleted again before its leader has
		// finished recovering. old.TxnEnds lists the transactions that ended while the topic was in
		// the trash. The leader may not have written their markers yet, and the list is dropped
		// here. So record that their outcomes are lost.
		c.EndsLost = old.EndsLost || len(old.TxnEnds) > 0
	}
	for _, d := range departures {
		if !d.Behind {
			c.Unlisted = append(c.Unlisted, d.BrokerID)
		}
	}
	return c
}

func (d *Delta) storeTrashed(t *TrashedTopic) {
	t.owner = d.owner
	setValue(&d.next.trash, d.owner, string(t.ID[:]), t)
}

// ownTrashed returns a modifiable version of a topic in the trash, or nil for an unknown id. It
// copies the topic unless d already has its own copy.
func (d *Delta) ownTrashed(id UUID) *TrashedTopic {
	t := d.next.Trashed(id)
	if t == nil || t.owner == d.owner {
		return t
	}
	own := *t
	own.Partitions = slices.Clone(t.Partitions)
	d.storeTrashed(&own)
	return &own
}

// takeFromTrash removes a topic from the trash and returns it. It returns nil for an unknown id.
func (d *Delta) takeFromTrash(id UUID) *TrashedTopic {
	t := d.next.Trashed(id)
	if t != nil {
		deleteKey(&d.next.trash, d.owner, string(id[:]))
	}
	return t
}
