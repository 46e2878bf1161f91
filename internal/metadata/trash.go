package metadata

import (
	"iter"
	"maps"
	"slices"
)

// TrashedTopic is a deleted topic that can still be restored (docs/decisions/0041). It is immutable.
type TrashedTopic struct {
	Name         string
	ID           UUID
	Restored     bool // see Topic.Restored
	DeletedMs    int64
	ExpiresMs    int64
	Settings     map[string]string
	PauseLeftMs  int64    // what was left of Comeback.PauseMs at the deletion
	EarlierNames []string // see Comeback
	// Held says that it may have been restored in metadata that is lost. Only the operator removes it, not its age or a full disk.
	Held bool
	// Partitions are as a restore creates them: without a leader, in the next leader epoch, and with a departure for each replica.
	Partitions []*Partition

	owner *owner // the delta that may still change it
}

// SettingsAs returns the settings that the topic has after a restore under a name.
func (t *TrashedTopic) SettingsAs(name string) map[string]string {
	settings := map[string]string{}
	maps.Copy(settings, t.Settings)
	delete(settings, RemoteNameKey)
	if remote := RemoteName(t.Name, t.Settings); remote != name && settings["remote.storage.enable"] != "" {
		settings[RemoteNameKey] = remote
	}
	return settings
}

// Trashed returns a topic of the trash, or nil.
func (i *Image) Trashed(id UUID) *TrashedTopic { return i.trash.get(string(id[:])) }

// Trash returns the topics of the trash, sorted by id. Several may have the same name.
func (i *Image) Trash() iter.Seq[*TrashedTopic] { return i.trash.values() }

// TrashChanged reports whether anything in the trash may have changed.
func (d *Delta) TrashChanged() bool { return d.base.trash != d.next.trash }

// Trash returns the topics of the trash that may have changed, old and new. One of the two is nil if the topic has entered or left it.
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

// putInTrash is called before the topic and its settings are removed.
func (d *Delta) putInTrash(topic *Topic, r *RemoveTopicRecord) {
	settings, changed := d.configs[ConfigResource{TopicConfig, topic.Name}]
	if !changed {
		settings = d.base.Config(TopicConfig, topic.Name)
	}
	t := &TrashedTopic{Name: topic.Name, ID: topic.ID, Restored: topic.Restored, DeletedMs: r.DeletedMs, ExpiresMs: r.ExpiresMs, Settings: settings}
	if c := topic.Comeback; c != nil {
		t.PauseLeftMs = max(c.RestoredMs+c.PauseMs-r.DeletedMs, 0)
		t.EarlierNames = c.Names()
	}
	for _, p := range topic.Partitions {
		t.Partitions = append(t.Partitions, d.trashedPartition(topic.Name, p))
	}
	d.storeTrashed(t)
}

// trashedPartition turns the ISR and the ELR into departures, because nothing keeps them true while the topic is in the trash.
//
// A member of either has all committed records, and goes on having them: a leader that does not know of the deletion yet cannot shrink
// its ISR any more. Beside such a replica all others count as behind. Without one, the departures say already what is known.
func (d *Delta) trashedPartition(topic string, p *Partition) *Partition {
	next := &Partition{
		Replicas: p.Replicas, Adding: p.Adding, Removing: p.Removing, Dirs: p.Dirs, ISR: []int32{},
		Leader: NoLeader, LeaderEpoch: p.LeaderEpoch + 1, PartitionEpoch: p.PartitionEpoch + 1, RecoveryState: LeaderRecovering,
		history: history{cleanEpochs: p.history.cleanEpochs + 1, removals: p.history.removals},
	}
	complete := p.ELR
	if p.Leader != NoLeader || p.RecoveryState == LeaderRecovered { // else the ISR only names the last leader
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
	if p.IsComingBack() { // the logs are as at the deletion before
		c := *p.Comeback
		c.LossAccepted = false
		return &c
	}
	c := &PartitionComeback{Pending: true, WrittenAs: topic, DoubtedEpoch: p.doubtedEpoch()}
	if old := p.Comeback; old != nil && p.RecoveryState == LeaderRecovering {
		c.EndsLost = old.EndsLost || len(old.TxnEnds) > 0 // its leader may not have written those markers yet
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
	d.next.trash.set(d.owner, string(t.ID[:]), t)
}

// ownTrashed returns a topic of the trash that only this delta has, so that it may be changed, or nil.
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

// takeFromTrash returns the topic that it has removed, or nil.
func (d *Delta) takeFromTrash(id UUID) *TrashedTopic {
	t := d.next.Trashed(id)
	if t != nil {
		d.next.trash.delete(d.owner, string(id[:]))
	}
	return t
}
