package e2e

import (
	"encoding/binary"
	"os"
	"slices"
	"testing"

	"gregor/test/kit"
)

// stretch corrupts a batch in the middle of a segment by making it a few bytes longer. The intact
// batch from another replica is then too short to replace it in place.
func stretch(t *testing.T, path string) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	const head, more = 12, 7
	at := 0
	for at < len(b)/2 {
		at += head + int(binary.BigEndian.Uint32(b[at+8:]))
	}
	size := int(binary.BigEndian.Uint32(b[at+8:]))
	binary.BigEndian.PutUint32(b[at+8:], uint32(size+more))
	b = slices.Insert(b, at+head+size, make([]byte, more)...)
	if err := os.WriteFile(path, b, 0o644); err != nil {
		t.Fatal(err)
	}
}

// TestDamageThatDoesNotFit damages a segment so that it cannot be repaired in place with bytes from
// another replica. The replica must leave the ISR, give up any leadership, and be replicated again
// from scratch.
func TestDamageThatDoesNotFit(t *testing.T) {
	parallelInGate(t)
	c := startCluster(t, "log.scrub.interval.ms=300", "auto.leader.rebalance.enable=false", "log.segment.delete.delay.ms=100")
	damageThatDoesNotFit(t, c)
}

func damageThatDoesNotFit(t *testing.T, c *kit.Cluster) {
	h := newHeavyTopic(t, c)
	h.produce(40)
	copied := func(id int32) {
		t.Helper()
		path := sealed(t, c.Node(id), "t-0")[1]
		// Stop the broker before damaging the file. A running broker remembers the file's old size,
		// so it could still repair the file in place with bytes from another replica.
		if err := c.Node(id).Stop(); err != nil {
			t.Fatal(err)
		}
		stretch(t, path)
		c.Node(id).Restart(t)
		// The damaged replica stays in the ISR until the controller learns of the damage. Then the
		// broker deletes its log.
		for _, step := range []string{"copying a damaged replica again from another one", "log deleted"} {
			kit.AwaitText(t, c.Node(id).Log, step)
		}
		h.produce(2)
		h.awaitInSync()
	}
	first := h.leader()
	copied(first%3 + 1)
	copied(first) // now damage the leader, which loses the leadership when it stops
	h.check()
	h.checkFiles()
}
