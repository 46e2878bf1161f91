package interop

import (
	"fmt"
	"strings"
	"testing"

	"gregor/test/kit"
)

// mirrorSettings checks that a copy keeps records as long as the source does, whatever the defaults
// of the target are.
func mirrorSettings(t *testing.T, s *mirrorSource) {
	const plain, special = "settings-plain", "settings-special"
	f := newFollowing(t, s.addr, append(withACLs, "log.retention.hours=1", "log.retention.bytes=1000", "log.cleanup.policy=compact")...)
	f.createAtSource(plain, 1)
	f.createAtSource(special, 1, "cleanup.policy", "compact,delete", "retention.ms", "777000000", "segment.bytes", "2000000",
		"compression.type", "zstd", "min.insync.replicas", "2", "leader.replication.throttled.replicas", "*", "flush.ms", "5000")
	if out := f.create("settings-"); strings.Contains(out, "Warning") {
		t.Errorf("the usual settings of Apache Kafka cause a warning:\n%s", out)
	}
	f.awaitSettings(plain, "retention.ms=-1", "retention.bytes=-1", "cleanup.policy=delete", "max.message.bytes=3000000",
		"segment.bytes=1073741824")
	f.awaitSettings(special, "cleanup.policy=compact,delete", "retention.ms=777000000", "segment.bytes=2000000", "compression.type=zstd",
		"min.insync.replicas=1", "leader.replication.throttled.replicas=", "flush.ms=5000")

	kit.MustTool(t, "configs", "--bootstrap-server", s.addr, "--alter", "--topic", special,
		"--delete-config", "retention.ms,compression.type", "--add-config", "segment.bytes=3000000")
	f.awaitSettings(special, "retention.ms=-1", "compression.type=producer", "segment.bytes=3000000")
	f.checkHealthy()
}

// mirrorEmptyPolicy checks a topic that keeps its records because it has no cleanup policy, as
// Kafka 4 allows.
func mirrorEmptyPolicy(t *testing.T, s *mirrorSource) {
	const topic = "unlimited"
	f := newFollowing(t, s.addr)
	f.createAtSource(topic, 1, "cleanup.policy", "", "retention.ms", "1")
	f.create(topic)
	f.awaitSettings(topic, "cleanup.policy=", "retention.ms=1")
}

// awaitSettings waits until a topic of the target has the wanted values, given as key=value.
func (f *following) awaitSettings(topic string, want ...string) {
	f.t.Helper()
	kit.Eventually(f.t, func() error {
		described, err := f.ours.DescribeTopicConfigs(kit.Context(f.t), topic)
		if err != nil {
			return err
		}
		got := map[string]string{}
		for _, c := range described[0].Configs {
			got[c.Key] = c.MaybeValue()
		}
		for _, setting := range want {
			if key, value, _ := strings.Cut(setting, "="); got[key] != value {
				return fmt.Errorf("%s has %s=%s, want %s", topic, key, got[key], value)
			}
		}
		return nil
	})
}
