package group

import "slices"

// inputs tells whether a result that is cached for a group is stale. It holds two version numbers
// from when the result was computed: one for the cluster's topics, and one for the set of topics
// that the group reads. Check it with isCurrent before each use of the result. The zero value
// always counts as stale.
//
// Each cache has its own inputs value, so refreshing one cache cannot hide a change from another.
type inputs struct {
	topicsVersion int64 // changes when the cluster's topics change
	readsVersion  int64 // changes when the topics that the group reads change
}

// inputsOf returns the current version numbers of the cluster's topics and of the group's set of
// subscribed topics.
func (m *Machine) inputsOf(g *epochGroup) inputs {
	return inputs{topicsVersion: m.cluster.TopicsVersion, readsVersion: g.readsVersion}
}

// isCurrent reports whether a result that was computed for the given inputs is still valid: the
// group reads the same topics, and none of them has been created, deleted or given more partitions.
// If only unrelated topics have changed, isCurrent advances the inputs, so that it examines each
// change only once.
func (m *Machine) isCurrent(g *epochGroup, in *inputs) bool {
	if in.topicsVersion == 0 || in.readsVersion != g.readsVersion {
		return false
	}
	if in.topicsVersion == m.cluster.TopicsVersion {
		return true
	}
	changed, known := m.cluster.Changes.Since(in.topicsVersion)
	if !known || slices.ContainsFunc(changed, func(topic string) bool { return g.reads[topic] > 0 }) {
		return false
	}
	in.topicsVersion = m.cluster.TopicsVersion
	return true
}
