package registry

import (
	"testing"

	"gregor/internal/registry/registrytest"
	"gregor/test/kit"
	"gregor/test/kit/zookeeper"
)

// The requests rotate among three brokers, so each broker must see the writes that the previous
// broker has acknowledged. This cluster uses ZooKeeper, because the other tests in this package
// cover KRaft.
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
