package settings

import (
	"gregor/internal/config"
)

// SingleNode lowers the default replication factor and minimum ISR of the coordinators' topics to 1
// on a standalone node, which cannot hold three replicas. A node is standalone if neither
// process.roles nor zookeeper.connect is set.
func SingleNode(v *config.Values) (*config.Values, error) {
	if v.Has("process.roles") || v.OnZooKeeper() {
		return v, nil
	}
	set := map[string]string{}
	for _, key := range []string{
		"offsets.topic.replication.factor", "transaction.state.log.replication.factor", "transaction.state.log.min.isr",
		"share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr",
	} {
		if v.Source(key) == config.SourceDefault {
			set[key] = "1"
		}
	}
	return v.Set(set)
}
