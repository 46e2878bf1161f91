package operators

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/test/kit"
)

// While both replicas are stopped, an operator deletes a segment file on the most recent leader.
// That broker must copy the segment from the other replica. Consumers must get all records, even
// after it becomes the leader again.
func TestSegmentIsRemovedByHand(t *testing.T) {
	t.Parallel()
	for name, index := range map[string]int{"the oldest": 0, "a middle one": 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, brokers := controllerAndBrokers(t, 2)
			other, last := brokers[0], brokers[1]
			orders := createTopic(t, last, "orders", "3:2", "internal.segment.bytes=1024")
			for range 12 {
				orders.write(last)
			}
			stop(other)
			stop(last)
			segments, err := filepath.Glob(filepath.Join(last.dataDir(), "orders-0", "*.log"))
			if len(segments) < 3 {
				t.Fatalf("the log has the segments %q, %v; want three or more", segments, err)
			}
			kit.Must(t, os.Remove(segments[index]))
			up(last)
			last.await(`segments of a log were removed.*orders-0`)
			orders.awaitOffline(last)
			up(other)
			orders.awaitInSync(other)
			orders.expect(other)
			last.awaitNoDirs("orders-0.*") // the broker must not keep an extra copy of the log
			stop(other)
			orders.expectWorking(last)
		})
	}
}
