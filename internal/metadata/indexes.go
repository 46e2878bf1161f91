package metadata

import "strings"

// An image maintains a few counters and indexes incrementally, so that callers need not scan all
// partitions, brokers or configurations.

// partitionCounts counts the partitions of all topics.
type partitionCounts struct{ all, leaderless, notPreferred int }

// add adds n to each counter that applies to p. Pass -1 to remove a partition.
func (c *partitionCounts) add(p *Partition, n int) {
	c.all += n
	if p.Leader == NoLeader {
		c.leaderless += n
	}
	if !p.HasPreferredLeader() {
		c.notPreferred += n
	}
}

// NumPartitions returns the number of partitions of all topics.
func (i *Image) NumPartitions() int { return i.partitions.all }

// NumLeaderless returns the number of partitions without a leader.
func (i *Image) NumLeaderless() int { return i.partitions.leaderless }

// NumNotPreferred returns the number of partitions that are not led by their preferred replica,
// including leaderless partitions.
func (i *Image) NumNotPreferred() int { return i.partitions.notPreferred }

// BrokerSupporting returns the first registered broker that supports the feature at level 1 or
// higher, or nil if there is none.
func (i *Image) BrokerSupporting(feature string) *Broker {
	prefix := featureKey(feature)
	for key, id := range entriesFrom(i.supporters, prefix) {
		if !strings.HasPrefix(key, prefix) {
			break
		}
		return i.Broker(id)
	}
	return nil
}

// featureKey returns the key prefix of a feature in Image.supporters. It starts with the length of
// the name, so that no feature's key is a prefix of another feature's key.
func featureKey(feature string) string { return intKey(int32(len(feature))) + feature }

// indexFeatures updates Image.supporters when a broker's registration changes from old to next.
// Either may be nil.
func (d *Delta) indexFeatures(old, next *Broker) {
	was, is := supportedBy(old), supportedBy(next)
	for name, levels := range was {
		if levels.Max > 0 && is[name].Max <= 0 {
			deleteKey(&d.next.supporters, d.owner, featureKey(name)+intKey(old.ID))
		}
	}
	for name, levels := range is {
		if levels.Max > 0 && was[name].Max <= 0 {
			setValue(&d.next.supporters, d.owner, featureKey(name)+intKey(next.ID), next.ID)
		}
	}
}

func supportedBy(b *Broker) map[string]VersionRange {
	if b == nil {
		return nil
	}
	return b.Features
}

// ValidatedTopic returns the name of the first topic that has schema validation enabled, or "".
func (i *Image) ValidatedTopic() string {
	for topic := range entriesFrom(i.validated, "") {
		return topic
	}
	return ""
}

func (d *Delta) indexValidation(topic string, overrides map[string]string) {
	if ValidationOf(topic, overrides) == nil {
		deleteKey(&d.next.validated, d.owner, topic)
	} else {
		setValue(&d.next.validated, d.owner, topic, struct{}{})
	}
}
