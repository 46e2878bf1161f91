package broker

import (
	"strings"
	"testing"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/wire"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// fuzzed lists the APIs to fuzz. Their handlers need neither a controller nor a group coordinator.
var fuzzed = []kmsg.Key{
	kmsg.Produce, kmsg.Fetch, kmsg.ListOffsets, kmsg.Metadata, kmsg.ApiVersions, kmsg.DeleteRecords, kmsg.InitProducerID,
	kmsg.OffsetForLeaderEpoch, kmsg.DescribeCluster, kmsg.DescribeProducers, kmsg.DescribeTopicPartitions,
	kmsg.AddPartitionsToTxn, kmsg.EndTxn, kmsg.WriteTxnMarkers, kmsg.DescribeTransactions, kmsg.ListTransactions,
}

// FuzzHandlers sends well-framed requests with random contents. The broker must respond or close
// the connection. It must not panic, and must serve the next client.
func FuzzHandlers(f *testing.F) {
	tb := startBroker(f, nil)
	tb.createTopic("t", 2)
	tb.createTopic(ident.TransactionsTopic, 1)
	for _, k := range fuzzed {
		h := tb.b.table.Find(int16(k))
		for v := range h.Max + 1 {
			for _, req := range []kmsg.Request{produceRequest(v, "t", 0, -1, batch("a", "b")), fetchRequest(v, "t", 0, 1), k.Request()} {
				if req.Key() == int16(k) {
					req.SetVersion(v)
					f.Add(uint8(k), uint8(v), req.AppendTo(nil))
				}
			}
		}
	}
	shapes := wire.NewShapes()
	f.Fuzz(func(t *testing.T, key, version uint8, body []byte) {
		h := tb.b.table.Find(int16(key))
		if h == nil || !h.Serves(int16(version)) && !h.IsOld(int16(version)) {
			return
		}
		known := false
		for _, k := range fuzzed {
			known = known || k == h.Key
		}
		if !known {
			return
		}
		head := []byte{0, key, 0, version, 0, 0, 0, 1, 0xff, 0xff}
		req := h.Key.Request()
		req.SetVersion(int16(version))
		if req.IsFlexible() {
			head = append(head, 0)
		}
		// Keep a Fetch request from blocking the test.
		if fetch, ok := req.(*kmsg.FetchRequest); ok {
			if _, err := shapes.Check(int16(key), int16(version), body); err == nil && fetch.ReadFrom(body) == nil {
				fetch.MaxWaitMillis = 0
				body = fetch.AppendTo(nil)
			}
		}
		survives(t, tb.addr, append(head, body...), tb.logged.String)
	})
}

// FuzzControllerHandlers sends random requests to a controller, some of them inside an Envelope.
// The controller must respond or close the connection. It must not panic, and must serve the next
// client.
func FuzzControllerHandlers(f *testing.F) {
	h := startController(f)
	h.quorum.log, h.quorum.snapshot, h.quorum.snapEnd = "--cdef", "0123456789", 2
	for _, row := range h.l.table.Public() {
		for v := row.Min; v <= row.Max; v++ {
			for _, req := range []kmsg.Request{metadataFetch(v, 3, 0), row.Key.Request()} {
				if req.Key() == int16(row.Key) {
					req.SetVersion(v)
					f.Add(uint8(row.Key), uint8(v), req.AppendTo(nil))
				}
			}
			if row.Enveloped {
				e := kmsg.NewPtrEnvelopeRequest()
				req := row.Key.Request()
				req.SetVersion(v)
				e.RequestData = kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)[4:]
				e.RequestPrincipal, e.ClientHostAddress = []byte{0, 0, 2, 'U', 2, 'a', 0, 0}, []byte{1, 2, 3, 4}
				f.Add(uint8(kmsg.Envelope), uint8(0), e.AppendTo(nil))
			}
		}
	}
	shapes := wire.NewShapes()
	f.Fuzz(func(t *testing.T, key, version uint8, body []byte) {
		row := h.l.table.Find(int16(key))
		if row == nil || int16(version) < row.Min || int16(version) > row.Max {
			return
		}
		head := []byte{0, key, 0, version, 0, 0, 0, 1, 0xff, 0xff}
		req := row.Key.Request()
		req.SetVersion(int16(version))
		if req.IsFlexible() {
			head = append(head, 0)
		}
		// Keep a Fetch request from blocking the test.
		if fetch, ok := req.(*kmsg.FetchRequest); ok {
			if _, err := shapes.Check(int16(key), int16(version), body); err == nil && fetch.ReadFrom(body) == nil {
				fetch.MaxWaitMillis = min(fetch.MaxWaitMillis, 1)
				body = fetch.AppendTo(nil)
			}
		}
		survives(t, h.addr, append(head, body...), h.logged.String)
	})
}

// survives sends a frame and then a valid request. It waits for the second response or the end of
// the connection, and fails if a handler has panicked.
func survives(t *testing.T, addr string, frame []byte, logged func() string) {
	c := (&testBroker{t: t, addr: addr}).dial()
	defer c.Net.Close()
	c.Write(kit.Frame(frame...))
	c.Write(c.Encode(apiVersions(0)))
	for {
		fm, err := c.In.Read(1 << 30)
		if err != nil {
			break // the broker closed the connection
		}
		if len(fm.Bytes) > 4 && fm.Bytes[3] == byte(c.Corr) {
			break
		}
	}
	if s := logged(); strings.Contains(s, "panic") {
		t.Fatal(s)
	}
}
