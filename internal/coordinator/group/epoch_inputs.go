package group

import "slices"

// inputs names a version of what a group reads and of the cluster's topics. Whoever derives something from the two keeps the inputs
// beside the result, and asks isCurrent before it uses that again. Each reader has inputs of its own, so that each of them notices
// every change. The zero value is never current.
type inputs struct {
	topicsVersion int64 // Cluster.TopicsVersion
	readsVersion  int64 // epochGroup.readsVersion
}

// inputsOf returns the current inputs of a group.
func (m *Machine) inputsOf(g *epochGroup) inputs {
	return inputs{topicsVersion: m.cluster.TopicsVersion, readsVersion: g.readsVersion}
}

// isCurrent reports whether the group reads the same topics as at the time of in, and none of them was created, deleted or grown since.
// If only other topics have changed it moves in forward, so that each of them is looked at once.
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
