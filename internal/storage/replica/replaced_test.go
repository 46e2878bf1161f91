package replica

import (
	"testing"
	"time"

	"gregor/internal/metadata"
)

// A follower's disk is replaced with an empty one. The broker must recreate the replica, and report
// its new log directory to the controller. It must not recreate the replica while any log directory
// is offline, because the old log may be in that directory.
func TestReplicaOnAReplacedDiskIsCreatedAgain(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		gone := metadata.UUID{7, 7, 7}
		p := place("t", 0, 2, node, 2)
		p.ISR = []int32{2}
		p.Directories = []metadata.UUID{gone, {9}}
		d.publish(&metadata.TopicRecord{Name: "t", TopicID: id("t")}, p)
		if d.partition("t", 0).Log() == nil {
			t.Fatal("the replica has no log")
		}
		// Simulate the first fetch response from the leader.
		d.partition("t", 0).noteAnswer(d.partition("t", 0).Log())
		time.Sleep(maxPlacePause) // fake time
		d.wantTold("t", 0)

		bad := "/b"
		d.fails.Store(&bad)
		d.dirs.Checkpoint() // the failed write reveals that /b is broken
		u := place("u", 0, 2, node, 2)
		u.ISR = []int32{2}
		u.Directories = []metadata.UUID{gone, {9}}
		d.publish(&metadata.TopicRecord{Name: "u", TopicID: id("u")}, u)
		if d.partition("u", 0).Log() != nil {
			t.Fatal("the replica was made anew, though its log may be in the directory that has failed")
		}
	})
}

// A follower with a new log reports its log directory to the controller only after its first fetch
// response. A response that only has a diverging epoch must count, because no other may come. An
// Apache Kafka leader omits the partition from later responses until it has new records, and
// producers may be blocked until this replica is in the ISR.
func TestDivergingEpochIsAnAnswerForANewLog(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		p := place("t", 0, 2, node, 2)
		p.ISR = []int32{2}
		p.Directories = []metadata.UUID{{7, 7, 7}, {9}}
		d.publish(&metadata.TopicRecord{Name: "t", TopicID: id("t")}, p)
		if err := d.partition("t", 0).role.Load().follower.TruncateDiverged(0, 0); err != nil {
			t.Fatal(err)
		}
		time.Sleep(maxPlacePause) // fake time
		d.wantTold("t", 0)
	})
}
