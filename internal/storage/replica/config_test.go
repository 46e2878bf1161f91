package replica

import (
	"testing"

	"gregor/internal/metadata"
)

// A log's configuration is marked provisional when the log must not act on it. That is the case
// while the topic's settings are invalid, and while the replica is offline and so receives no
// updates.
func TestLogIsProvisionalWithoutValidSettings(t *testing.T) {
	f := newFixture(t)
	expect := func(when string, want bool) {
		t.Helper()
		if got := f.dirs.Get("t", 0).Config().IsProvisional(); got != want {
			t.Errorf("%s provisional is %v, want %v", when, got, want)
		}
	}
	f.publish(&metadata.TopicRecord{Name: "t", TopicID: id("t")}, place("t", 0, node, node),
		setting("t", "min.insync.replicas", "nonsense"))
	expect("with invalid first settings", true)
	f.publish(setting("t", "min.insync.replicas", "1"))
	expect("with valid settings", false)
	f.publish(setting("t", "min.insync.replicas", "nonsense"))
	expect("after an invalid change", true)
	f.publish(setting("t", "min.insync.replicas", "1"))
	expect("after the correction", false)
	f.manager.offline(f.partition("t", 0))
	expect("while the replica is offline", true)
}
