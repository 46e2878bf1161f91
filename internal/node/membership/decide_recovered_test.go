package membership

import (
	"fmt"

	"gregor/internal/controller/journal"
	"gregor/internal/network/peer"
)

const recoveredEpoch = 100_003

// recoveredHere describes a node that was one of three voters, until "gregor recover" gave it a new
// metadata log in which it is the only voter.
var recoveredHere = all(ranWith(1, 2, 3), logNames(1), in("/a", func(d *Directory) {
	d.MetadataLog.EndOffset, d.MetadataLog.LastEpoch = 1e9, recoveredEpoch
	for id := int32(2); id <= 3; id++ {
		at := journal.Endpoint{Name: "C", Host: fmt.Sprint("c", id), Port: 9093}
		d.MetadataLog.FormerVoters = append(d.MetadataLog.FormerVoters, journal.Voter{ID: id, Endpoints: []journal.Endpoint{at}})
	}
}))

func votesIn(id, seenEpoch int32, quorum ...int32) change {
	return answersAs(id, peer.Identity{NodeID: id, ClusterID: "ours", Controller: true, HasLog: true, SeenEpoch: seenEpoch, Quorum: quorum})
}

var secondCluster = inBoth(func(d *Directory) { d.State.SecondCluster = true })

var recoveredExamples = []example{
	{"the former voters have not been asked", ofThree, recoveredHere, waits("former voters")},
	{"the former voters are down", ofThree, all(recoveredHere, silent(2, 3)), serves("ours")},
	{"the former voters have their old logs", ofThree, all(recoveredHere, votesIn(2, 3, 1, 2, 3), votesIn(3, 3, 2, 3)), serves("ours")},
	{"a former voter follows this log", ofThree, all(recoveredHere, votesIn(2, recoveredEpoch, 1), silent(3)), serves("ours")},
	{"a former voter was recovered too",
		ofThree, all(recoveredHere, votesIn(2, 3, 2), silent(3)), refuses("2@c2:9093", "two leaders", "/a/__cluster_metadata-0")},
	{"a former voter leads a quorum without this node", ofThree, all(recoveredHere, silent(2),
		answersAs(3, peer.Identity{NodeID: 3, ClusterID: "ours", Controller: true, SeenEpoch: 3, Quorum: []int32{2, 3}, Leads: true})),
		refuses("two leaders")},
	{"a second cluster", onlyVoter, all(ranWith(1), secondCluster),
		refuses("has begun a new cluster", "/a/"+NodeStateFile, "(this node has /a /b)")},
	{"a second cluster was recovered", ofThree, all(recoveredHere, secondCluster, silent(2, 3)), serves("ours")},
	{"that one has taken another back",
		ofThree, all(recoveredHere, silent(2), votesIn(3, recoveredEpoch-5, 2, 3)), refuses("3@c3:9093", "two leaders")},
}
