package javahash

import (
	"strings"
	"testing"
)

// The expected order is the one in which Apache Kafka 4.3.0 printed these topic settings, from a
// HashMap with all 33 settings. Keys in the same hash bucket keep the order in which the broker
// sent them.
func TestSortYieldsTheOrderOfAHashMap(t *testing.T) {
	names := strings.Fields(`cleanup.policy compression.gzip.level compression.lz4.level compression.type compression.zstd.level
		delete.retention.ms file.delete.delay.ms flush.messages flush.ms follower.replication.throttled.replicas index.interval.bytes
		leader.replication.throttled.replicas local.retention.bytes local.retention.ms max.compaction.lag.ms max.message.bytes
		message.timestamp.after.max.ms message.timestamp.before.max.ms message.timestamp.type min.cleanable.dirty.ratio
		min.compaction.lag.ms min.insync.replicas preallocate remote.log.copy.disable remote.log.delete.on.disable
		remote.storage.enable segment.bytes segment.index.bytes segment.jitter.ms segment.ms retention.bytes retention.ms
		unclean.leader.election.enable`)
	Sort(names, func(s string) string { return s })
	var got []string
	for _, name := range names {
		if strings.Contains(" compression.type min.insync.replicas cleanup.policy segment.bytes retention.ms ", " "+name+" ") {
			got = append(got, name)
		}
	}
	if want := "compression.type min.insync.replicas cleanup.policy segment.bytes retention.ms"; strings.Join(got, " ") != want {
		t.Errorf("%v, want %s", got, want)
	}
}
