package interop

import (
	"regexp"
	"testing"

	zk "gregor/test/kit/zookeeper"
)

// TestZooKeeperExpires checks that gregor and Apache ZooKeeper automatically delete the same
// znodes: containers that have become empty, and znodes whose TTL has expired.
func TestZooKeeperExpires(t *testing.T) {
	t.Parallel()
	// Apache ZooKeeper reads the check interval only from a system property. gregor also reads it
	// from the configuration file.
	ours, apache := zkPair(t, zk.Options{
		Extra: []string{"extendedTypesEnabled=true", "znode.container.checkIntervalMs=300"},
		Java:  []string{"znode.container.checkIntervalMs=300"},
	})
	script := func(s *side) {
		s.connect("a", 10_000)
		s.connect("b", 10_000)
		s.do("a", create("/expires"))
		// This container never gets a child, so the server must not delete it.
		s.do("a", zk.Create(zk.OpCreateContainer, "/expires/unused", nil, zk.Open, zk.Container, 0))
		s.do("a", zk.Create(zk.OpCreateContainer, "/expires/c", nil, zk.Open, zk.Container, 0))
		s.do("a", create("/expires/c/x"))
		s.do("b", zk.Read(zk.OpExists, "/expires/c", true))
		s.do("b", zk.Read(zk.OpGetChildren, "/expires/c", true))
		s.cause("a", zk.Delete("/expires/c/x", -1), "b", 2) // the container is deleted too, and both watches fire
		s.do("a", list("/expires"))
		s.do("a", zk.Create(zk.OpCreateTTL, "/expires/t", nil, zk.Open, zk.TTL, 3000))
		s.do("b", zk.Read(zk.OpExists, "/expires/t", true))
		s.await("b")
		s.do("a", zk.Create(zk.OpCreateTTL, "/expires/long", nil, zk.Open, zk.TTL, 100_000))
		s.do("a", zk.Create(zk.OpCreateTTL, "/expires/p", nil, zk.Open, zk.TTL, 3000)) // lives as long as it has children
		s.do("a", create("/expires/p/child"))
		s.do("a", zk.Create(zk.OpCreateTTL, "/expires/next", nil, zk.Open, zk.TTL, 3300))
		s.do("b", zk.Read(zk.OpExists, "/expires/next", true))
		s.await("b")
		s.do("a", list("/expires"))
	}
	differ(t, withoutZxids(play(t, ours, script)), withoutZxids(play(t, apache, script)))
}

// withoutZxids masks the zxids in a transcript, because Apache ZooKeeper's depend on timing. It
// repeats the deletion of an expired znode until the first attempt is on disk, and each attempt
// uses a zxid.
func withoutZxids(lines []string) []string {
	zxid := regexp.MustCompile(`=\+\d+`)
	for i, line := range lines {
		lines[i] = zxid.ReplaceAllString(line, "=+N")
	}
	return lines
}
