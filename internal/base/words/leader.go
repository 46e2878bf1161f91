package words

import (
	"fmt"
	"slices"
)

// NoLeader returns sentences that say why a partition has no leader, and what to do.
func NoLeader(topic string, partition int32, replicas []int32, isRunning func(broker int32) bool) string {
	fact := fmt.Sprintf("Partition %s-%d has no leader", topic, partition)
	down := slices.DeleteFunc(slices.Clone(replicas), isRunning)
	switch len(down) {
	case 0:
		return fact + ": its brokers run, but their logs are lost, offline or perhaps incomplete. Run gregor doctor for the way out."
	case len(replicas):
		return fmt.Sprintf("%s: no broker with a replica runs. Start %s.", fact, Named("broker", down))
	}
	return fmt.Sprintf("%s: the running replicas may lack records. Start %s, or run gregor doctor for other ways.",
		fact, Named("broker", down))
}
