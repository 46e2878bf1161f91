package broker

import "testing"

// A topic that is created on demand gets the controller's defaults, unless this broker has
// configured its own.
func TestAutoCreatedTopicsUseConfiguredDefaults(t *testing.T) {
	for _, c := range []struct {
		props      map[string]string
		partitions int32
		replicas   int16
	}{
		{nil, -1, -1},
		{map[string]string{"num.partitions": "4"}, 4, -1},
		{map[string]string{"default.replication.factor": "1"}, -1, 1},
	} {
		topic := startBroker(t, c.props).b.onDemandTopic("t")
		if topic.NumPartitions != c.partitions || topic.ReplicationFactor != c.replicas {
			t.Errorf("%v: %d partitions, %d replicas", c.props, topic.NumPartitions, topic.ReplicationFactor)
		}
	}
}
