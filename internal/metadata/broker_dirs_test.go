package metadata

import "testing"

// Kafka reserves the directory ids 0 (MIGRATING), 1 (UNASSIGNED) and 2 (LOST). Only the first
// counts as online. Id 1 does not, because older gregor releases use it for a lost replica.
func TestReservedDirectoryIDsMarkLostReplicas(t *testing.T) {
	b := &Broker{Dirs: []UUID{{9}}}
	for id, online := range []bool{true, false, false} {
		if got := b.IsOnlineDir(UUID{15: byte(id)}); got != online {
			t.Errorf("directory %d is online: %v", id, got)
		}
	}
}
