package datapath

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"gregor/internal/protocol/record"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var steps = flag.Int("steps", kit.Size(500, 1000), "how many random requests")

// TestRandom sends the same random requests to Apache Kafka and to gregor, and compares the
// responses. If it finds a difference, add that case to one of the fixed scenarios.
func TestRandom(t *testing.T) {
	t.Parallel() // Apache Kafka is slow to start
	theirs := apache(t)
	ours := kit.Start(t, kit.Options{Ours: true, Extra: settings}).Addr
	run := func(addr string) *script {
		s := newScript(t, addr, "random", fmt.Sprintf("run%d-", time.Now().UnixNano()))
		s.warmUp()
		return s
	}
	t.Run("requests", func(t *testing.T) {
		play := func(addr string) []string {
			s := run(addr)
			s.random(kit.Seed(), *steps)
			return strings.Split(s.text.String(), "\n")
		}
		want, got := play(theirs), play(ours)
		for i := range want {
			if want[i] != got[i] {
				// Stop at the first difference, because later ones may only be its consequences.
				t.Fatalf("GREGOR_SEED=%d\nkafka %s\nours  %s", kit.Seed(), want[i], got[i])
			}
		}
	})
	t.Run("broken payloads", func(t *testing.T) { brokenPayloads(t, run(theirs), run(ours)) })
}

// brokenPayloads produces batches with one corrupted byte and a recomputed checksum. gregor must
// reject every batch that Kafka rejects, because Java consumers would fail on it. gregor may reject
// more, because Kafka does not fully validate compressed records.
func brokenPayloads(t *testing.T, theirs, ours *script) {
	r := rand.New(rand.NewPCG(kit.Seed(), 1))
	there, here := theirs.topic("broken", 1), ours.topic("broken", 1)
	taken := 0
	for range *steps {
		codec := codecs[r.IntN(len(codecs))]
		whole := records(1+r.IntN(3), record.BuilderOptions{Codec: codec})
		at := record.HeaderSize + r.IntN(len(whole)-record.HeaderSize)
		b := changed(whole, func(b record.Batch) { b[at] ^= byte(1 + r.IntN(255)) })
		if answer := ours.produce(produceTo, -1, to{here, 0, b}); strings.Contains(answer, " ok ") {
			taken++
			if answer := theirs.produce(produceTo, -1, to{there, 0, b}); !strings.Contains(answer, " ok ") {
				t.Fatalf("GREGOR_SEED=%d: ours took what Kafka refuses with %s: %v\n%x", kit.Seed(), answer, codec, []byte(b))
			}
		}
	}
	if taken == 0 {
		t.Error("nothing was taken: what is sent is not what should be")
	}
}

// randomScene sends random requests generated from fixed seeds, so they are the same in every run.
func randomScene(s *script) {
	for seed := range uint64(4) {
		s.random(seed+1, 100)
	}
}

// random sends a sequence of random requests. It uses only requests to which any two brokers with
// the same records must give the same response.
func (s *script) random(seed uint64, steps int) {
	s.t.Helper()
	r := rand.New(rand.NewPCG(seed, 0))
	name := func(kind string) string { return fmt.Sprintf("%s%d", kind, seed) }
	topics := []string{
		s.topic(name("plain"), 2),
		s.topic(name("compacted"), 2, "cleanup.policy", "compact"),
		// Store the batches uncompressed, so that they have the same size in Kafka and in gregor.
		s.topic(name("opened"), 2, "compression.type", "uncompressed"),
		s.topic(name("small"), 2, "max.message.bytes", "300", "segment.bytes", "1048576"),
		"no-such-topic",
	}
	producers := []producer{s.newProducer(""), s.newProducer("")}
	sequence := map[string]int32{}
	pick := func(from, to int) int16 { return int16(from + r.IntN(to-from+1)) }
	near := func(n int64) int64 { return n + int64(r.IntN(40)) - 2 }
	for i := range steps {
		topic, partition := topics[min(r.IntN(3*len(topics)), len(topics)*3-3)/3], int32(min(r.IntN(20)/9, 2))
		switch kind := r.IntN(10); {
		case kind < 4:
			v := pick(produceFrom, produceTo)
			n := 1 + r.IntN(4)
			o := record.BuilderOptions{Codec: codecs[r.IntN(len(codecs))]}
			if r.IntN(3) == 0 {
				which := r.IntN(len(producers))
				p := producers[which]
				key := fmt.Sprint(which, topic, partition)
				next := sequence[key]
				if r.IntN(5) == 0 {
					next += 1 + int32(r.IntN(3))
				}
				o.Producer = &record.Producer{ID: p.id, Epoch: p.epoch, BaseSequence: next}
				sequence[key] = next + int32(n)
			}
			b := record.NewBuilder(o)
			for range n {
				key := []byte("key")
				if r.IntN(12) == 0 {
					key = nil
				}
				b.Append(made+int64(r.IntN(1000)), key, make([]byte, r.IntN(80)))
			}
			batch := b.Build()
			if r.IntN(10) == 0 {
				batch = changed(batch, put32([]int{atLastDelta, atCount}[r.IntN(2)], int32(r.IntN(5))))
			}
			s.say("v%d Produce %d: %s", v, i, s.produce(v, []int16{-1, 1}[r.IntN(2)], to{topic, partition, batch}))
		case kind < 7:
			v := pick(fetchFrom, fetchTo)
			// Use a small response size limit only when fetching a single partition. Kafka counts a
			// partial batch against the limit, so it would return less than gregor for the other
			// partitions.
			parts, limit := 1+r.IntN(3), int32(50<<20)
			if parts == 1 {
				limit = int32(1 + r.IntN(1000))
			}
			all := make([]from, parts)
			for i := range all {
				epoch := int32(r.IntN(12)/11 - r.IntN(2))
				all[i] = from{
					topic: topic, partition: int32(r.IntN(3)), offset: near(0),
					maxBytes: limit, more: func(p *kmsg.FetchRequestTopicPartition) {
						p.CurrentLeaderEpoch = epoch
					},
				}
			}
			req := s.fetchRequest(all...)
			req.MaxBytes, req.IsolationLevel = int32(1+r.IntN(1000)), int8(r.IntN(2))
			if parts > 1 {
				req.MaxBytes = limit
			}
			s.say("v%d Fetch %d: %s", v, i, s.fetchAs(v, req))
		case kind < 9:
			v := pick(listFrom, listTo)
			ts := []int64{-1, -2, -4, -5, -6, -7, 0, made, made + int64(r.IntN(1000)), made + int64(r.IntN(1000)), made + 1000}[r.IntN(11)]
			s.say("v%d ListOffsets %d: %s", v, i, s.list(v, topic, partition, ts))
		default:
			v := pick(deleteFrom, deleteTo)
			s.say("v%d DeleteRecords %d: %s", v, i, s.delete(v, topic, partition, near(-2)/3))
		}
	}
}
