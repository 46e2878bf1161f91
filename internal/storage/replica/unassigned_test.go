package replica

import (
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// A reassignment adds a replica on an Apache Kafka broker. The replica may join the ISR while its
// directory is UNASSIGNED, even after the reassignment has ended. It may not join if its directory
// is LOST.
func TestAddedReplicaOfApacheKafkaNeedsNoDirectory(t *testing.T) {
	unassigned := metadata.UUID{15: 1}
	disks := []metadata.UUID{{1}, {2}}
	apache := &metadata.Broker{ID: 2, Dirs: disks}
	ours := &metadata.Broker{ID: 2, Dirs: disks, Features: map[string]metadata.VersionRange{logreport.Feature: {Max: 1}}}
	for name, c := range map[string]struct {
		broker *metadata.Broker
		dir    metadata.UUID
		want   bool
	}{
		"unassigned":             {apache, unassigned, true},
		"lost":                   {apache, metadata.DirLost, false},
		"lost in the old format": {ours, unassigned, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 1, 2)
			w.topic("t", 1)
			move := metadata.NewPartitionChangeRecord()
			move.TopicID = id("t")
			move.PartitionID = 0
			move.Replicas = []int32{1, 2}
			move.Directories = []metadata.UUID{metadata.DirUnassigned, c.dir}
			w.change(move)
			w.deliver(1)
			ld := &leader{p: w.partition(1, "t")}
			if got := ld.hasLog(c.broker, newRemoteReplica()); got != c.want {
				t.Errorf("it may join: %v, want %v", got, c.want)
			}
		})
	}
}
