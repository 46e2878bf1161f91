package broker

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// flow is a producer with acks=all and a consumer, which have a replicated topic for themselves.
// So flows share only what all clients of a broker share. The clients allocate nothing.
type flow struct {
	producer, consumer net.Conn
	produce, fetch     []byte
	offsetAt           int // the position of the fetch offset in fetch
	offset             uint64
	answer             []byte
}

// startFlows starts three brokers, of which the first leads the topics of all flows.
func startFlows(t testing.TB, count int) (flows []*flow) {
	t.Helper()
	// A server has unused heap too. Without it, the collector would keep emptying the pools.
	unused := make([]byte, 64<<20)
	t.Cleanup(func() { runtime.KeepAlive(unused) })
	c := startCluster(t, 3, 30*time.Second)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the leader's log:\n%s", c.brokers[0].logged)
		}
	})
	for i := range count {
		topic := fmt.Sprint("topic-", i)
		c.createTopic(topic, 1, 1, 2, 3)
		producer, consumer := c.brokers[0].dial(), c.brokers[0].dial()
		if got := producer.produce(12, topic, 0, -1, batch("first")); got.ErrorCode != 0 {
			t.Fatalf("%+v", got)
		}
		_ = producer.Net.SetDeadline(time.Time{}) // a benchmark may take longer than a test waits
		poll := fetchRequest(12, topic, 0x0102030405060708)
		poll.MaxWaitMillis, poll.MinBytes = 60_000, 1
		f := &flow{producer: producer.Net, consumer: consumer.Net, fetch: consumer.Encode(poll), offset: 1, answer: make([]byte, 1<<10)}
		f.produce = producer.Encode(produceRequest(12, topic, 0, -1, batch(flowValue)))
		f.offsetAt = bytes.Index(f.fetch, []byte{1, 2, 3, 4, 5, 6, 7, 8})
		flows = append(flows, f)
	}
	return flows
}

const flowValue = "a small record"

// passBatch writes one batch, and waits until it is acknowledged and consumed.
func (f *flow) passBatch() error {
	binary.BigEndian.PutUint64(f.fetch[f.offsetAt:], f.offset)
	f.offset++
	if _, err := f.consumer.Write(f.fetch); err != nil {
		return err
	}
	if _, err := f.producer.Write(f.produce); err != nil {
		return err
	}
	if _, err := f.receive(f.producer); err != nil {
		return err
	}
	fetched, err := f.receive(f.consumer)
	if err == nil && !bytes.Contains(fetched, []byte(flowValue)) {
		return fmt.Errorf("the consumer got %q instead of the record", fetched)
	}
	return err
}

func (f *flow) receive(c net.Conn) ([]byte, error) {
	if _, err := io.ReadFull(c, f.answer[:4]); err != nil {
		return nil, err
	}
	frame := f.answer[:binary.BigEndian.Uint32(f.answer)]
	_, err := io.ReadFull(c, frame)
	return frame, err
}

// passBatches lets the flows run side by side until they have passed count batches together.
func passBatches(t testing.TB, flows []*flow, count int) {
	var passed atomic.Int64
	var running sync.WaitGroup
	for _, f := range flows {
		running.Go(func() {
			for passed.Add(1) <= int64(count) {
				if err := f.passBatch(); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	running.Wait()
}

// BenchmarkReplicatedBatches measures a small batch on its way from a producer over three brokers
// to a consumer. With -cpu 32 and -mutexprofile it shows the locks that unrelated clients share.
func BenchmarkReplicatedBatches(b *testing.B) {
	flows := startFlows(b, 64)
	b.ReportAllocs()
	b.ResetTimer()
	passBatches(b, flows, b.N)
}

// The memory and the timer of a request that has waited for its commit serve later requests. Each
// of those must get its own timeout, and its own result.
func TestReusedProduceHasItsOwnTimeout(t *testing.T) {
	c := startCluster(t, 2, time.Hour)
	c.createTopic("t", 1, 1, 2)
	c.createTopic("stalled", 1, 1, 2)
	client := c.brokers[0].dial()
	expect := func(topic string, timeoutMs int32, want int16) {
		t.Helper()
		req := produceRequest(12, topic, 0, -1, batch("x"))
		req.TimeoutMillis = timeoutMs
		if got := kit.Do[*kmsg.ProduceResponse](client.Conn, req).Topics[0]; got.Topic != topic || got.Partitions[0].ErrorCode != want {
			t.Fatalf("got %+v, want the topic %s with the code %d", got, topic, want)
		}
	}
	for range 20 {
		expect("t", math.MaxInt32, 0)
	}
	c.brokers[1].manager.Close()
	for range 20 {
		expect("stalled", 1, kerr.RequestTimedOut.Code)
	}
}

// A small batch that is replicated twice and consumed must leave little garbage on the three
// brokers together. With many cores, the collector would otherwise limit the rate of batches.
func TestReplicatedBatchAllocatesLittle(t *testing.T) {
	if kit.Race {
		t.Skip("under the race detector, pools drop objects at random")
	}
	const batches, limit = 500, 6400
	// With one flow, no two batches share a follower's request, so the result does not depend on
	// the speed of the machine.
	flows := startFlows(t, 1)
	least := uint64(math.MaxUint64)
	for range 3 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		passBatches(t, flows, batches)
		runtime.ReadMemStats(&after)
		least = min(least, (after.TotalAlloc-before.TotalAlloc)/batches)
	}
	if least > limit {
		t.Errorf("a batch allocates %d bytes, want at most %d", least, limit)
	}
}
