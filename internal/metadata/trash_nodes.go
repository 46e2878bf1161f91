package metadata

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/protocol/ident"
)

// TrashRetentionKey is the broker setting that says how long deleted topics are kept.
const TrashRetentionKey = "deleted.topic.retention.ms"

// RemoteNameKey is set on a tiered topic that was restored from the trash under a new name. Its
// value is the original name, which the object keys and the catalog of remote segments continue to
// use.
const RemoteNameKey = "remote.log.topic.name"

// RemoteName returns the name of a topic in the remote tier.
func RemoteName(topic string, settings map[string]string) string {
	return cmp.Or(settings[RemoteNameKey], topic)
}

// HasTrash reports whether a node that registered these features supports the trash.
func HasTrash(features map[string]VersionRange) bool { return features[TrashFeature].Max > 0 }

// SkipsTrash reports whether a topic is always deleted permanently. That applies to the internal
// topics, which brokers re-create automatically, and whose old state must never come back.
func SkipsTrash(topic string) bool {
	return ident.IsOfBrokers(topic)
}

// TrashRefusal returns the error message for a deletion that is refused because a node does not
// support the trash, and would delete the topic permanently. role is "broker" or "controller".
func TrashRefusal(role string, id int32) string {
	return fmt.Sprintf(
		"The topic would not go into the trash, because %s %d runs Apache Kafka. Migrate or stop that node. "+
			"To delete topics for good, set %s=0 as the default of the cluster, which also empties the trash.", role, id, TrashRetentionKey)
}

// TrashRetentionMs returns the largest effective deleted.topic.retention.ms of all nodes. The
// calling node passes its own id and static properties, because it may not be registered in the
// image.
func (i *Image) TrashRetentionMs(self int32, file map[string]string) (longest int64) {
	consider := func(node int32, inFile string) {
		text := cmp.Or(i.Config(BrokerConfig, strconv.Itoa(int(node)))[TrashRetentionKey],
			i.Config(BrokerConfig, "")[TrashRetentionKey], inFile)
		if ms, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64); err == nil {
			longest = max(longest, ms)
		}
	}
	consider(self, file[TrashRetentionKey])
	for b := range i.Brokers() {
		consider(b.ID, AnnouncedSettings(b.Features)[TrashRetentionKey])
	}
	for c := range i.Controllers() {
		consider(c.ID, AnnouncedSettings(c.Features)[TrashRetentionKey])
	}
	return longest
}

// Keepers returns the brokers that, according to the metadata, have all committed records of p, a
// partition of a topic in the trash.
func (i *Image) Keepers(p *Partition) []int32 {
	keepers := []int32{}
	for _, d := range p.Departures {
		// A missing registration does not mean that the broker is gone. After a recovery of the
		// metadata, it may just not have started yet.
		b := i.Broker(d.BrokerID)
		if !d.Behind && (b == nil && !d.Unregistered || b != nil && b.IsOnlineDir(p.Dir(b.ID))) {
			keepers = append(keepers, d.BrokerID)
		}
	}
	return keepers
}

// When a node registers or unregisters, the metadata of the deleted topics in the trash may have to
// change too. Each node derives that change itself, because the active controller may run Apache
// Kafka.

// markUnregistered sets or clears the flag Departure.Unregistered for a broker, in all partitions
// of the topics in the trash.
func (d *Delta) markUnregistered(broker int32, unregistered bool) {
	for _, t := range slices.Collect(d.next.Trash()) {
		for index, p := range t.Partitions {
			departure, found := p.Departure(broker)
			if found && departure.Unregistered != unregistered {
				departure.Unregistered = unregistered
				d.storeKept(t.ID, int32(index), p.afterTrashChange(TrashChange{Departures: []Departure{departure}}))
			}
		}
	}
}

// noteKafkaNode handles the start of a node of Apache Kafka, which has no trash.
//
// When a transaction ends while one of its topics is in the trash, its outcome must be stored in
// the metadata. A Kafka node stores no outcomes. So noteKafkaNode marks the list of outcomes as
// incomplete (EndsLost). This affects each partition that is in the trash, or was restored and has
// had no leader yet.
func (d *Delta) noteKafkaNode(features map[string]VersionRange) {
	if HasTrash(features) {
		return
	}
	loseEnds := func(id UUID, partitions []*Partition) {
		for index, p := range partitions {
			if p.IsComingBack() && !p.Comeback.EndsLost {
				next := p.afterTrashChange(TrashChange{})
				next.Comeback.LoseEnds()
				d.storeKept(id, int32(index), next)
			}
		}
	}
	for _, t := range slices.Collect(d.next.Trash()) {
		loseEnds(t.ID, t.Partitions)
	}
	for _, t := range slices.Collect(d.next.Topics()) {
		if t.Comeback != nil {
			loseEnds(t.ID, t.Partitions)
		}
	}
}
