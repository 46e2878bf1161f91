package group

import "slices"

// inputs identifies a version of the cluster's topics and of the set of topics that a group reads.
// A cached result that depends on both is stored with its inputs, and validated with isCurrent
// before each use. Each cache has its own inputs, so refreshing one cache cannot hide a change from
// another. The zero value is never current.
type inputs struct {
	topicsVersion int64 // Cluster.TopicsVersion
	readsVersion  int64 // epochGroup.readsVersion
}

// inputsOf returns the current inputs of a group.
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
