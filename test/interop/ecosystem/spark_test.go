package ecosystem

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Spark streams a topic with aborted transactions, starts again from its checkpoint, and reads a
// batch from a timestamp on.
func TestSparkReadsEachCommittedRecordOnce(t *testing.T) {
	kit.SoakOnly(t)
	spark := compile(t, "SparkCopy", "org.apache.spark:spark-sql_2.13:4.3.0", "org.apache.spark:spark-sql-kafka-0-10_2.13:4.3.0")
	t.Setenv("HEAP", "1g")
	t.Setenv("SPARK_LOCAL_IP", "127.0.0.1")
	t.Setenv("JDK_JAVA_OPTIONS", "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED --add-opens=java.base/java.nio=ALL-UNNAMED")
	c := startCluster(t, "in", "stream", "batch")
	producer, checkpoint := c.client(kgo.TransactionalID("spark")), t.TempDir()
	write := func(values []string, at time.Time) {
		for part := range slices.Chunk(values, 1000) {
			for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
				records := spread("in", part)
				for _, r := range records {
					r.Timestamp = at
				}
				kit.Must(t, producer.BeginTransaction())
				kit.Produce(t, producer, records...)
				kit.Must(t, producer.EndTransaction(kit.Context(t), end))
			}
		}
	}
	run := func(args ...string) {
		if job := spark.start(t, args...); job.WaitAtMost(t, patience) != 0 {
			t.Fatalf("Spark has failed:\n%s", job.Out.String())
		}
	}

	write(numbers(0, 7000), time.Now())
	run(c.bootstrap(), checkpoint)
	stream := c.output("stream")
	expectValues(t, "the first run", stream.all(), numbers(0, 7000))

	later := time.Now()
	write(numbers(7000, 12_000), later)
	run(c.bootstrap(), checkpoint, fmt.Sprint(later.UnixMilli()))
	expectValues(t, "both runs", stream.all(), numbers(0, 12_000))
	expectValues(t, "the batch", c.output("batch").all(), numbers(7000, 12_000))
}
