package broker

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// roundTrip writes an encoded frame, reads the response and returns its size.
func (c *client) roundTrip(frame []byte) int {
	if _, err := c.Net.Write(frame); err != nil {
		c.T.Fatal(err)
	}
	f, err := c.In.Read(1 << 30)
	if err != nil {
		c.T.Fatal(err)
	}
	defer f.Release()
	return len(f.Bytes)
}

// BenchmarkProduce measures the round trip of a Produce request, including the append. The client
// does no encoding or decoding.
func BenchmarkProduce(b *testing.B) {
	for _, size := range []int{100, 16 << 10, 900 << 10} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			tb := startBroker(b, nil)
			tb.createTopic("t", 1)
			c := tb.dial()
			records := batch(strings.Repeat("x", size))
			frame := c.Encode(produceRequest(12, "t", 0, -1, records))
			b.SetBytes(int64(len(records)))
			b.ReportAllocs()
			for b.Loop() {
				c.roundTrip(frame)
			}
		})
	}
}

// BenchmarkFetch measures a Fetch request from the file to the socket.
func BenchmarkFetch(b *testing.B) {
	for _, size := range []int{100, 16 << 10, 900 << 10} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			tb := startBroker(b, nil)
			tb.createTopic("t", 1)
			c := tb.dial()
			for range 4 {
				c.produce(9, "t", 0, 1, batch(strings.Repeat("x", size)))
			}
			req := fetchRequest(17, "t", 2)
			req.Topics[0].Partitions[0].PartitionMaxBytes = 1
			frame := c.Encode(req)
			b.SetBytes(int64(c.roundTrip(frame)))
			b.ReportAllocs()
			for b.Loop() {
				c.roundTrip(frame)
			}
		})
	}
}

// BenchmarkEmptySessionFetch measures an incremental fetch that finds no new records, in a session
// with many partitions.
func BenchmarkEmptySessionFetch(b *testing.B) {
	tb := startBroker(b, nil)
	tb.createTopic("t", 1000)
	c := tb.dial()
	offsets := make([]int64, 1000)
	req := fetchRequest(17, "t", offsets...)
	req.SessionEpoch = 0
	c.Send(req)
	_, err := c.TryReceive(req, c.Corr)
	if err != nil {
		b.Fatal(err)
	}
	id := tb.b.fetches.Sessions()[0].ID
	b.ReportAllocs()
	epoch := int32(1)
	for b.Loop() {
		next := sessionFetch(17, id, epoch, "t", nil)
		epoch++
		c.roundTrip(c.Encode(next))
	}
}

// BenchmarkTail measures the delivery of one new record to consumers that long-poll at the end of
// the log. The consumers do not decode the responses.
func BenchmarkTail(b *testing.B) {
	for _, readers := range []int{1, 10} {
		b.Run(fmt.Sprint(readers), func(b *testing.B) {
			tb := startBroker(b, nil)
			tb.createTopic("t", 1)
			writer := tb.dial()
			produce := writer.Encode(produceRequest(12, "t", 0, -1, batch("x")))
			var clients []*client
			for range readers {
				clients = append(clients, tb.dial())
			}
			part, err := tb.b.replicas.Partition("t", 0)
			if err != nil {
				b.Fatal(err)
			}
			req := fetchRequest(12, "t", 0)
			req.MaxWaitMillis, req.MinBytes = 60_000, 1
			req.Topics[0].Partitions[0].FetchOffset = 0x0102030405060708
			frame := clients[0].Encode(req)
			at := bytes.Index(frame, []byte{1, 2, 3, 4, 5, 6, 7, 8})
			b.ReportAllocs()
			for offset := uint64(0); b.Loop(); offset++ {
				binary.BigEndian.PutUint64(frame[at:], offset)
				for _, c := range clients {
					if _, err := c.Net.Write(frame); err != nil {
						b.Fatal(err)
					}
				}
				for part.Waiters() < readers {
					runtime.Gosched()
				}
				writer.roundTrip(produce)
				for _, c := range clients {
					f, err := c.In.Read(1 << 30)
					if err != nil {
						b.Fatal(err)
					}
					f.Release()
				}
			}
		})
	}
}

// BenchmarkFetchManyPartitions measures a Fetch response with one batch of each of 100 partitions.
func BenchmarkFetchManyPartitions(b *testing.B) {
	for _, size := range []int{100, 4000, 12_000, 24_000, 48_000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			tb := startBroker(b, nil)
			tb.createTopic("t", 100)
			c := tb.dial()
			for i := range int32(100) {
				c.produce(9, "t", i, 1, batch(strings.Repeat("x", size)))
			}
			req := fetchRequest(17, "t", make([]int64, 100)...)
			req.MaxBytes = 50 << 20
			frame := c.Encode(req)
			answer := make([]byte, 4+c.roundTrip(frame))
			b.SetBytes(int64(len(answer)))
			b.ReportAllocs()
			for b.Loop() {
				roundTripRaw(b, c.Net, frame, answer)
			}
		})
	}
}
