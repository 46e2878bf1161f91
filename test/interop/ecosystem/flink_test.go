package ecosystem

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"gregor/test/kit"
)

// A job copies a topic into one sink for each way in which Flink names transactions. A task fails,
// a broker is killed, and the job is twice killed and restored from its checkpoint.
func TestFlinkCopiesEachRecordOnce(t *testing.T) {
	kit.SoakOnly(t)
	flink := compile(t, "FlinkCopy", logger, "org.apache.flink:flink-connector-kafka:5.0.0-2.2", "org.apache.flink:flink-clients:2.2.1",
		"org.apache.flink:flink-streaming-java:2.2.1", "org.apache.flink:flink-connector-base:2.2.1")
	c := startCluster(t, "in", "INCREMENTING", "POOLING")
	sinks := []*output{c.output("INCREMENTING"), c.output("POOLING")}
	producer, checkpoints := c.client(), t.TempDir()

	kit.Produce(t, producer, spread("in", numbers(0, 4000))...)
	job := flink.start(t, c.bootstrap(), checkpoints, "")
	sinks[0].await(job, 3000)
	kit.AwaitText(t, job.Out.String, "a task fails on purpose")
	job.Kill()

	kit.Produce(t, producer, spread("in", numbers(4000, 9000))...)
	job = flink.start(t, c.bootstrap(), checkpoints, newestCheckpoint(t, checkpoints))
	sinks[0].await(job, 5000)
	c.Node(2).Kill()
	sinks[1].await(job, 7500)
	job.Kill()
	c.Node(2).Restart(t)

	kit.Produce(t, producer, spread("in", numbers(9000, 12_000))...)
	job = flink.start(t, c.bootstrap(), checkpoints, newestCheckpoint(t, checkpoints))
	for _, sink := range sinks {
		sink.await(job, 12_000)
		expectValues(t, sink.topic, sink.all(), numbers(0, 12_000))
	}
}

// newestCheckpoint returns the complete checkpoint with the highest number. A restored job goes on
// counting.
func newestCheckpoint(t *testing.T, dir string) (newest string) {
	highest := 0
	for _, file := range kit.MustGet(filepath.Glob(filepath.Join(dir, "*", "chk-*", "_metadata"))) {
		number := kit.MustGet(strconv.Atoi(strings.TrimPrefix(filepath.Base(filepath.Dir(file)), "chk-")))
		if number > highest {
			highest, newest = number, file
		}
	}
	if newest == "" {
		t.Fatalf("%s has no checkpoint", dir)
	}
	return newest
}
