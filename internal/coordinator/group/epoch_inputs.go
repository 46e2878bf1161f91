package group

import "slices"

// inputs records what a group's cached result was computed from: a version of the cluster's topics,
// and a version of the set of topics that the group reads. Call isCurrent before each use of the
// result. The zero value always counts as stale.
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

// isCurrent reports whether a cached result with the given inputs is still valid. It is valid if
// the group reads the same topics, and none of them has been created, deleted or given more
// partitions. In that case isCurrent updates in.topicsVersion, so that the next call examines only
// newer changes.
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
