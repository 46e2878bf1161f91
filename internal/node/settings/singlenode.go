package settings

import (
	"gregor/internal/config"
)

// SingleNode adapts the defaults for a node without process.roles and zookeeper.connect: the
// internal topics of a single node cannot have the three replicas that are the default in a
// cluster.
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
