package interop

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	batches "gregor/internal/protocol/record"
	"gregor/test/kit"
)

// tieredLines matches the metrics of tiered storage, and all series of the tiered topic.
var tieredLines = regexp.MustCompile(`(?m)^((# TYPE )?kafka_\w*remote|kafka_\w+\{.*topic="tiered").*\n`)

// incomparableWhenTiered matches the metrics that Kafka must have too, but with values of its own.
var incomparableWhenTiered = anyOf(
	// These measure time, or what the threads do at one moment.
	`avgidle|sizecomputationtime|throttle_time|fetchrateandtimems($|\{)`,
	// gregor counts downloads, also those ahead of the consumer, and no reads from its cache.
	// Kafka counts reads.
	`fetchrateandtimems_count`,
)

// createdOnFirstUse matches the declarations of metrics that Kafka lacks until a quota has caused a
// wait, or until a request has waited for the store. A series that Kafka lacks is compared with 0.
var createdOnFirstUse = regexp.MustCompile(`# TYPE \w+(throttle_time|delayedremote).*`)

// One broker of each kind copies segments to a directory, serves some, and deletes some.
// The comparisons happen at rest and nothing fails, so the errors, the lag of deletions and the
// counts of followers must be 0 on both sides.
func TestTieredMetricsHaveTheValuesOfKafkasJMX(t *testing.T) {
	kit.SoakOnly(t)
	url := fmt.Sprint("http://localhost:", kit.FreePort(t))
	dir := t.TempDir()
	sides := []*measuredCluster{startMeasuredGregor(t, url, storeOfOneBroker(t)...), startMeasuredKafka(t, dir, storeOfOneBroker(t)...)}
	for _, stage := range []struct {
		run func(*measuredCluster, *testing.T)
		// reached is a series that shows that the stage has had its effect.
		reached string
	}{
		{(*measuredCluster).copySegments, `remotelogmetadatacount{topic="tiered"} 4`},
		{(*measuredCluster).readRemotely, `remotefetchrequests_total{topic="tiered"} 3`},
		{(*measuredCluster).deleteRemotely, `remotelogmetadatacount{topic="tiered"} 2`},
	} {
		t.Log("stage:", stage.reached)
		for _, side := range sides {
			stage.run(side, t)
		}
		kit.Eventually(t, func() error {
			page, err := metricsWith(url, stage.reached)
			if err != nil {
				return err
			}
			page = strings.Join(tieredLines.FindAllString(page, -1), "")
			return compareWithBeans(createdOnFirstUse.ReplaceAllString(page, ""), readBeans(t, dir), incomparableWhenTiered)
		})
	}
}

// storeOfOneBroker returns the settings for a new remote store. No remote read times out.
func storeOfOneBroker(t *testing.T) []string {
	return append(tieredSettings(t, kafka(t), t.TempDir()),
		"rlmm.config.remote.log.metadata.topic.replication.factor=1", "remote.fetch.max.wait.ms=30000")
}

// copySegments writes six segments of three records each, and waits until only two are local.
// The fifth segment is sealed, but remote.copy.lag.bytes keeps it from being copied.
func (m *measuredCluster) copySegments(t *testing.T) {
	kit.CreateTopic(t, m.addr, "tiered", 1, "remote.storage.enable", "true", "segment.bytes", "1048576",
		"retention.bytes", "10000000", "local.retention.bytes", "1000000", "remote.copy.lag.bytes", "1000000", "remote.copy.lag.ms", "-1")
	m.awaitLeaders(t, "tiered")
	c := kit.Dial(t, m.addr)
	for i := range 6 {
		produceCounted(c, "tiered", nil, 200_000+i, batches.BuilderOptions{})
	}
	awaitTool(t, `(?m)^tiered:0:12$`, "get-offsets", "--bootstrap-server", m.addr, "--topic", "tiered", "--time", "-4")
}

// readRemotely reads one remote segment twice, another one once, and then a local one. It also
// searches the store by time.
func (m *measuredCluster) readRemotely(t *testing.T) {
	c := kit.Dial(t, m.addr)
	for _, offset := range []int64{0, 0, 7, 15} {
		fetchCounted(c, "tiered", offset)
	}
	awaitTool(t, `(?m)^tiered:0:0$`, "get-offsets", "--bootstrap-server", m.addr, "--topic", "tiered", "--time", "1")
}

// deleteRemotely deletes the records of the first two segments.
func (m *measuredCluster) deleteRemotely(t *testing.T) {
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: "tiered", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 6}}}}
	kit.Dial(t, m.addr).Ask(2, req)
}
