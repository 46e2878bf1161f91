package operators

import (
	"testing"

	"gregor/test/kit"
)

// restoreBesideALaggingVoter runs a callback while only the first two of three voters are up, and
// then stops them. It restores the second voter from an earlier backup. So only the first voter has
// the callback's changes.
func restoreBesideALaggingVoter(t *testing.T, voters []*node, between func()) {
	t.Helper()
	stop(voters...)
	backup := backUp(t, voters[1].dataDir())
	up(voters[:2]...)
	between()
	stop(voters[:2]...)
	putInPlace(t, voters[1].dataDir(), backup)
}

// Of three voters, one was restored from a backup, one lags, and one is down. A broker has seen
// metadata that the first two lack. So they must wait for the third voter instead of electing a
// leader, and no metadata is lost.
func TestRestoredVoterDoesNotElectALaggingOne(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 4)
	controllers, b := nodes[:3], nodes[3]
	b.configure(broker, voters(controllers...))
	for _, n := range controllers {
		n.configure(controller, voters(controllers...), "controller.quorum.election.timeout.ms=1000")
	}
	up(nodes...)
	createTopic(t, b, "orders", "4")
	for _, n := range controllers {
		kit.AwaitMatch(t, n.dumpMetadata, "orders")
	}
	var newer *topic
	restoreBesideALaggingVoter(t, controllers, func() { newer = createTopic(t, b, "newer", "4") })
	for _, n := range controllers[1:] {
		up(n)
		n.await(`has seen committed metadata that this voter lacks.* node=4`)
	}
	up(controllers[0])
	createTopic(t, b, "later", "4")
	newer.expectWorking(b)
}

// A voter that was restored from a backup forms a majority with a lagging voter. No running node
// has seen the newer metadata, so the two elect a leader with the outdated log. That leader must
// not reuse a producer id. A later recovery must bring back the topics from both versions of the
// log.
func TestRestoredVoterWithoutAWitness(t *testing.T) {
	t.Parallel()
	nodes := threeVoters(t)
	createTopic(t, nodes[0], "orders", "1:2:3")
	producerID := func() int64 {
		client := clientOf(t, nodes[1])
		defer client.Close()
		id, _, err := client.ProducerID(kit.Context(t))
		kit.Must(t, err)
		return id
	}
	var newer *topic
	var given int64
	restoreBesideALaggingVoter(t, nodes, func() {
		newer = createTopic(t, nodes[0], "newer", "1:2")
		given = producerID()
	})
	up(nodes[1:]...)
	if id := producerID(); id <= given {
		t.Errorf("got the producer id %d, although those up to %d were given out", id, given)
	}
	forked := createTopic(t, nodes[1], "forked", "2:3")

	launch(nodes[0])
	nodes[0].await(`gregor recover`)
	stop(nodes...)
	recoverOn(nodes[0], nodes, fromDirs(nodes[1:]...))
	up(nodes[0])
	up(nodes[1:]...)
	newer.expectWorking(nodes[0])
	forked.expectWorking(nodes[0])
}
