package metadata

import "testing"

// The ids are those of Kafka's DirectoryId: MIGRATING, UNASSIGNED (lost in format version 1), LOST.
func TestReservedDirectoryIDsMarkLostReplicas(t *testing.T) {
	b := &Broker{Dirs: []UUID{{9}}}
	for id, online := range []bool{true, false, false} {
		if got := b.IsOnlineDir(UUID{15: byte(id)}); got != online {
			t.Errorf("directory %d is online: %v", id, got)
		}
	}
}
