package metadata

import "strings"

// An image keeps the answers to some questions up to date, so that no caller has to visit all partitions, brokers or configurations.

// partitionCounts counts the partitions of all topics.
type partitionCounts struct{ all, leaderless, notPreferred int }

// add counts a partition n times.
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

// NumNotPreferred returns the number of partitions that their first replica does not lead, including those without a leader.
func (i *Image) NumNotPreferred() int { return i.partitions.notPreferred }

// BrokerSupporting returns the first registered broker that supports a level above 0 of a feature, or nil.
func (i *Image) BrokerSupporting(feature string) *Broker {
	prefix := featureKey(feature)
	for key, id := range i.supporters.from(prefix) {
		if !strings.HasPrefix(key, prefix) {
			break
		}
		return i.Broker(id)
	}
	return nil
}

// featureKey begins with the length, so that the key of one feature is no prefix of that of another.
func featureKey(feature string) string { return intKey(int32(len(feature))) + feature }

// indexFeatures follows a change of a registration. old or next may be nil.
func (d *Delta) indexFeatures(old, next *Broker) {
	was, is := supportedBy(old), supportedBy(next)
	for name, levels := range was {
		if levels.Max > 0 && is[name].Max <= 0 {
			d.next.supporters.delete(d.owner, featureKey(name)+intKey(old.ID))
		}
	}
	for name, levels := range is {
		if levels.Max > 0 && was[name].Max <= 0 {
			d.next.supporters.set(d.owner, featureKey(name)+intKey(next.ID), next.ID)
		}
	}
}

func supportedBy(b *Broker) map[string]VersionRange {
	if b == nil {
		return nil
	}
	return b.Features
}

// ValidatedTopic returns the first topic with schema validation, or "".
func (i *Image) ValidatedTopic() string {
	for topic := range i.validated.from("") {
		return topic
	}
	return ""
}

func (d *Delta) indexValidation(topic string, overrides map[string]string) {
	if ValidationOf(topic, overrides) == nil {
		d.next.validated.delete(d.owner, topic)
	} else {
		d.next.validated.set(d.owner, topic, struct{}{})
	}
}
