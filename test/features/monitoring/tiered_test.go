package monitoring

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

const tieredDashboard = configDir + "grafana/tiered.json"

// withTiering returns the settings of a node that has an HTTP listener, and a directory as its
// remote store.
func withTiering(t *testing.T) kit.Options {
	return kit.Options{Ours: true, Extra: []string{
		anyPort,
		"remote.log.storage.url=file://" + filepath.ToSlash(t.TempDir()),
		"rlmm.config.remote.log.metadata.topic.num.partitions=1",
		"log.initial.task.delay.ms=0",
		"log.retention.check.interval.ms=50",
		"remote.log.manager.task.interval.ms=200",
	}}
}

// fillSegments creates a tiered topic, and produces records so large that each gets its own
// segment. The settings are alternating topic config names and values.
func fillSegments(t *testing.T, n node, topic string, records int, settings ...string) {
	kit.CreateTopic(t, n.Addr, topic, 1, append(settings, "remote.storage.enable", "true", "internal.segment.bytes", "1500")...)
	client := kit.Client(t, n.Addr, kgo.ProducerBatchCompression(kgo.NoCompression()))
	for range records {
		kit.Produce(t, client, &kgo.Record{Topic: topic, Value: make([]byte, 1000)})
	}
}

func TestMetricsAndTheDoctorShowTheCopyLag(t *testing.T) {
	t.Parallel()
	n := node{kit.Start(t, withTiering(t)), t}
	fillSegments(t, n, "copied", 4, "local.retention.bytes", "1", "retention.bytes", "100000")
	fillSegments(t, n, "late", 3, "remote.copy.lag.ms", "3600000")
	series := func(name, topic, value string) string {
		return fmt.Sprintf(`^kafka_server_brokertopicmetrics_%s\{topic=%q\} %s$`, name, topic, value)
	}
	await("/metrics", []node{n},
		series("remotecopyrequests_total", "copied", "3"),
		series("remotecopybytes_total", "copied", `3\d\d\d`),
		series("remotecopyerrors_total", "copied", "0"),
		series("remotecopylagsegments", "copied", "0"),
		series("remotelogmetadatacount", "copied", "3"),
		series("remotelogsizebytes", "copied", `3\d\d\d`),
		series("remotecopylagsegments", "late", "2"),
		series("remotecopylagbytes", "late", `2\d\d\d`),
		`_retentionsizeinpercent\{topic="copied",partition="0"\} 4$`,
		`^kafka_log_log_size\{topic="copied",partition="0"\} 1\d\d\d$`,
		`^gregor_remote_metadata_segments 3$`)
	kit.ReadPartition(t, n.Addr, "copied", 0, 4)
	await("/metrics", []node{n}, series("remotefetchbytes_total", "copied", `[1-9]\d{3,}`), `fetchrateandtimems_count [1-9]`)

	report := kit.Tool(kit.Context(t), t, "", "doctor", "--bootstrap-server", n.Addr, "--interval-ms", "1").Stdout
	for _, want := range []string{
		"tiered-storage       ok\n", `copy lag of topic "late": 3 offsets`, `copy lag of topic "copied": 1 offset,`,
	} {
		if !strings.Contains(report, want) {
			t.Errorf("the doctor does not say %q:\n%s", want, report)
		}
	}
}

func TestPrometheusFillsTheDashboardOfTieredStorage(t *testing.T) {
	needPrometheus(t)
	t.Parallel()
	n := node{kit.Start(t, withTiering(t)), t}
	fillSegments(t, n, "orders", 3, "local.retention.bytes", "1")
	p := startPrometheus(t, []node{n})
	p.holds(`kafka_log_log_size{topic="orders"} < 2000`)
	kit.ReadPartition(t, n.Addr, "orders", 0, 3) // The time of a download is unknown before the first one.
	p.fills(tieredDashboard, chosen{"job": "gregor", "topic": "orders"})
}
