package registry

import (
	"testing"

	"gregor/internal/registry/registrytest"
	"gregor/test/kit"
	"gregor/test/kit/zookeeper"
)

// Each request goes to the next broker, so it must see what the one before has acknowledged. The
// other clusters of this package have controllers, and this one has ZooKeeper.
func TestConfluentsAnswersHoldAcrossThreeBrokers(t *testing.T) {
	t.Parallel()
	c := startRegistries(t, kit.ClusterOptions{ZooKeeper: zookeeper.StartAny(t).Connect})
	urls := []string{string(c.urls[0]), string(c.urls[1]), string(c.urls[2])}
	if kit.Soak() {
		registrytest.Run(t, urls...)
		return
	}
	registrytest.RunFile(t, "confluent.txt", urls...)
}
