package controller

import (
	"cmp"
	"iter"
	"slices"
	"strconv"

	"gregor/internal/config"
	"gregor/internal/metadata"
)

// partitionAt is a partition together with its id, its topic, and the topic's election settings.
type partitionAt struct {
	topic *metadata.Topic
	id    int32
	p     *metadata.Partition
	rules
}

// rules contains the settings of a topic that affect leader elections.
type rules struct {
	unclean bool // unclean.leader.election.enable
	// minISR is min.insync.replicas. The effective value is at most the replication factor.
	minISR int
}

// at returns the partition of topic with the given id, or false if it does not exist.
func (m *machine) at(e env, topic *metadata.Topic, id int32) (partitionAt, bool) {
	if id < 0 || int(id) >= len(topic.Partitions) {
		return partitionAt{}, false
	}
	return partitionAt{topic, id, topic.Partitions[id], m.rules(e, topic)}, true
}

// partitions iterates over the partitions of a set, sorted by topic name and id.
func (m *machine) partitions(e env, set partitionSet) iter.Seq[partitionAt] {
	return func(yield func(partitionAt) bool) {
		for _, topic := range m.sortedTopics(set) {
			rules := m.rules(e, topic)
			for id := range set[topic.ID].all() {
				if !yield(partitionAt{topic, id, topic.Partitions[id], rules}) {
					return
				}
			}
		}
	}
}

func (m *machine) sortedTopics(set partitionSet) []*metadata.Topic {
	sorted := make([]*metadata.Topic, 0, len(set))
	for id := range set {
		sorted = append(sorted, m.hard.image.TopicByID(id))
	}
	slices.SortFunc(sorted, func(a, b *metadata.Topic) int { return cmp.Compare(a.Name, b.Name) })
	return sorted
}

const (
	keyUnclean = "unclean.leader.election.enable"
	keyMinISR  = config.MinISRKey
)

// rules returns the election settings of a topic. It reads dynamic settings directly from the
// controller's metadata, because e.config may lag behind.
func (m *machine) rules(e env, topic *metadata.Topic) rules {
	r := rules{unclean: e.config.Bool(keyUnclean), minISR: e.config.Int(keyMinISR)}
	if v, ok := m.setting(e, topic.Name, keyUnclean); ok {
		r.unclean = config.IsTrue(v)
	}
	if v, ok := m.setting(e, topic.Name, keyMinISR); ok {
		if n, err := strconv.Atoi(v); err == nil {
			r.minISR = n
		}
	}
	return r
}

// setting looks up a dynamic setting. It tries the topic's config, then this node's, then the
// cluster-wide default. If it returns false, the properties file applies.
func (m *machine) setting(e env, topic, key string) (string, bool) {
	image := m.hard.image
	if v, ok := image.Config(metadata.TopicConfig, topic)[key]; ok {
		return v, true
	}
	if v, ok := image.Config(metadata.BrokerConfig, strconv.Itoa(e.config.Int("node.id")))[key]; ok {
		return v, true
	}
	v, ok := image.Config(metadata.BrokerConfig, "")[key]
	return v, ok
}
