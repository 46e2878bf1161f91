package datapath

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/protocol/record"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var oldCodecs = []record.Codec{record.Gzip, record.Snappy, record.LZ4}

// messageSet returns uncompressed messages with the given offsets, and without keys.
func messageSet(magic int8, offsets ...int64) (set []byte) {
	for i, offset := range offsets {
		r := record.Record{Offset: offset, Timestamp: made + int64(i), Value: fmt.Append(nil, "value ", i)}
		set = record.MessageFormat{Magic: magic}.Append(set, &r)
	}
	return set
}

func wrapped(magic int8, codec record.Codec, set []byte) []byte {
	return kit.MustGet(record.MessageFormat{Magic: magic}.AppendWrapper(nil, codec, set, 0, made))
}

func withAttributes(m record.Message, attributes byte) []byte {
	m[17] = attributes
	binary.BigEndian.PutUint32(m[12:], m.ComputeCRC())
	return m
}

func damaged(set []byte) []byte {
	set[len(set)-1]++
	return set
}

// consume reads a partition as an old consumer does, until it gets no further. Kafka and gregor end
// their responses at different messages, so the text does not show where a response ends.
func (s *script) consume(version int16, at from) string {
	var all []string
	for {
		p := s.Ask(version, s.fetchRequest(at)).(*kmsg.FetchResponse).Topics[0].Partitions[0]
		before := at.offset
		for m, rest, err := record.NextMessage(p.RecordBatches); err == nil; m, rest, err = record.NextMessage(rest) {
			all = append(all, s.message(m))
			at.offset = m.Offset() + 1
		}
		if at.offset != before {
			continue
		}
		if len(p.RecordBatches) > 0 {
			all = append(all, "an incomplete message")
		}
		return fmt.Sprintf("[%s] %s high watermark %d", strings.Join(all, ", "), code(p.ErrorCode), p.HighWatermark)
	}
}

func (s *script) message(m record.Message) string {
	kit.Must(s.t, m.CheckCRC())
	when := func(ms int64) string {
		if time.Since(time.UnixMilli(ms)) < time.Hour {
			return "now"
		}
		return fmt.Sprint(ms % 1000)
	}
	out := fmt.Sprintf("%d magic %d attributes %d time %s", m.Offset(), m.Magic(), m.Attributes(), when(m.Timestamp()))
	if m.Codec() == record.LZ4 || m.Codec() == record.Snappy {
		out += fmt.Sprintf(" framing %x", m.Value()[:7])
	}
	for inner, err := range m.Messages() {
		kit.Must(s.t, err)
		r := inner.Record
		out += fmt.Sprintf(" (%d as %d attributes %d time %s %q=%.10q null %t)",
			r.Offset, inner.Message.Offset(), inner.Message.Attributes(), when(r.Timestamp), r.Key, r.Value, r.Value == nil)
	}
	return out
}

func oldProduce(s *script) {
	n := 0
	try := func(what string, set []byte, configs ...string) {
		n++
		topic := s.topic(fmt.Sprint("t.", n), 3, configs...)
		s.everyOwn(0, 2, "Produce "+what, func(v int16) string {
			at := from{topic: topic, partition: int32(v)}
			answer := s.produce(v, -1, to{topic, at.partition, set})
			stored := s.Ask(11, s.fetchRequest(at)).(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches
			if len(stored) == 0 {
				return answer
			}
			return answer + s.batches(stored) + " " + s.consume(3, at)
		})
	}
	for magic := range int8(2) {
		try(fmt.Sprint("format ", magic), messageSet(magic, 7, 7))
		try(fmt.Sprint("with append time, format ", magic), messageSet(magic, 0), "message.timestamp.type", "LogAppendTime")
		for _, codec := range oldCodecs {
			try(fmt.Sprint(codec, " in format ", magic), wrapped(magic, codec, messageSet(magic, 5, 0)))
		}
	}
	gzipped := wrapped(1, record.Gzip, messageSet(1, 0))
	try("to another codec", gzipped, "compression.type", "lz4")
	try("a batch", plain(1))
	try("a batch with zstd", records(1, record.BuilderOptions{Codec: record.Zstd}))
	try("an empty set", []byte{})
	try("only half a message", messageSet(1, 0)[:25])
	try("one and a half messages", messageSet(1, 0, 1)[:60])
	try("a wrong checksum", damaged(messageSet(1, 0, 1)))
	try("a wrong inner checksum", wrapped(1, record.Gzip, damaged(messageSet(1, 0))))
	try("two formats", slices.Concat(messageSet(0, 0), messageSet(1, 1)))
	try("another inner format", wrapped(1, record.Gzip, messageSet(0, 0)))
	try("two wrappers", slices.Concat(gzipped, gzipped))
	try("nested wrappers", wrapped(1, record.Gzip, gzipped))
	try("an empty wrapper", wrapped(1, record.Gzip, nil))
	try("a wrapper with zstd", wrapped(1, record.Zstd, messageSet(1, 0)))
	try("a value that is not gzip", withAttributes(messageSet(1, 0), 1))
	try("a claimed append time", withAttributes(messageSet(1, 0), 8))
	try("no key for compaction", messageSet(1, 0), "cleanup.policy", "compact")
	try("too early a time", messageSet(1, 0), "message.timestamp.before.max.ms", "1000")
	try("too large a set", messageSet(1, 0, 1, 2, 3, 4), "max.message.bytes", "100")
	topic := s.topic("t", 1)
	for _, acks := range []int16{0, 2} {
		s.every(0, 2, fmt.Sprint("Produce with acks ", acks), func(v int16) string { return s.produce(v, acks, to{topic, 0, gzipped}) })
	}
	s.every(0, 2, "Produce to no partition", func(v int16) string { return s.produce(v, 1, to{topic, 9, gzipped}) })
}

func oldFetch(s *script) {
	try := func(what string, at from) {
		s.every(0, 3, "Fetch "+what, func(v int16) string { return s.consume(v, at) })
	}
	with := func(name string, b record.Batch, configs ...string) string {
		topic := s.topic(name, 1, configs...)
		s.fill(topic, 0, plain(1), b)
		return topic
	}
	for codec := record.None; codec <= record.Zstd; codec++ {
		b := record.NewBuilder(record.BuilderOptions{Codec: codec})
		b.Append(made+5, []byte("a"), []byte{}, record.Header{Key: "header"})
		b.Append(made+3, []byte("b"), nil)
		topic := with(codec.String(), b.Build())
		try(codec.String(), from{topic: topic})
		if codec <= record.Gzip {
			try("the middle of a batch, "+codec.String(), from{topic: topic, offset: 2})
		}
	}
	gzipped := records(2, record.BuilderOptions{Codec: record.Gzip})
	try("append times", from{topic: with("times", gzipped, "message.timestamp.type", "LogAppendTime")})
	try("the end of a topic with zstd", from{topic: with("all-zstd", plain(1), "compression.type", "zstd"), offset: 2})
	try("without conversion", from{topic: with("off", plain(1), "message.downconversion.enable", "false")})
	topic := with("t", plain(1))
	try("beyond the end", from{topic: topic, offset: 9})
	try("no partition", from{topic: topic, partition: 9})
	try("a message above the limit", from{topic: topic, offset: 1, maxBytes: 30})
	try("a batch above the limit", from{topic: topic, offset: 1, maxBytes: 60})

	topic = s.topic("transactions", 1)
	p := s.newProducer("old")
	for i := range int32(2) {
		s.addToTxn(p, topic)
		s.produceBy(9, p, topic, p.batch(1, i))
		s.endTxn(p, i == 1, topic, int64(2*i+2))
	}
	try("transactions", from{topic: topic})
}

func oldListOffsets(s *script) {
	topic := s.topic("t", 2, "segment.bytes", "1048576")
	for range 3 {
		b := record.NewBuilder(record.BuilderOptions{})
		b.Append(made, nil, make([]byte, 600_000))
		b.Append(made, nil, nil)
		s.fill(topic, 0, b.Build())
	}
	look := func(when string, partition int32) {
		for _, timestamp := range []int64{-1, -2, -3, made, 1 << 50} {
			for _, n := range []int32{0, 1, 2, 100} {
				atMost := func(r *kmsg.ListOffsetsRequest) { r.Topics[0].Partitions[0].MaxNumOffsets = n }
				s.say("v0 ListOffsets %d at %d %s: %s", n, timestamp, when, s.list(0, topic, partition, timestamp, atMost))
			}
		}
	}
	look("of three segments", 0)
	look("of an empty log", 1)
	s.delete(1, topic, 0, 1)
	look("after a deletion", 0)
	s.say("v0 ListOffsets of no partition: %s", s.list(0, topic, 9, -1))
	for epoch := range int32(2) {
		s.every(0, 1, fmt.Sprint("OffsetForLeaderEpoch ", epoch), func(v int16) string { return s.endOf(v, topic, 0, epoch, -1) })
	}
}

func oldCommits(s *script) {
	topic := s.topic("t", 2)
	commit := func(v int16, group string, partition int32, offset int64, metadata string) string {
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Group = s.run + group
		req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{
			{Partition: partition, Offset: offset, Timestamp: -1, Metadata: &metadata},
		}}}
		return code(s.Ask(v, req).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
	}
	fetch := func(v int16, group string) string {
		req := kmsg.NewPtrOffsetFetchRequest()
		req.Group = s.run + group
		req.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: []int32{0, 1, 9}}}
		var all []string
		for _, p := range s.Ask(v, req).(*kmsg.OffsetFetchResponse).Topics[0].Partitions {
			all = append(all, fmt.Sprintf("%d %s at %d %s", p.Partition, code(p.ErrorCode), p.Offset, text(p.Metadata)))
		}
		return join(all)
	}
	kit.Until(s.t, "the coordinator takes commits", func() bool { return commit(2, "first", 0, 0, "") == "ok" })
	for i, group := range []string{"g", "g", "a/b"} {
		s.every(0, 1, "OffsetCommit of "+group, func(v int16) string { return commit(v, group, 0, int64(10*i)+int64(v), "note") })
		s.every(0, 1, "OffsetFetch of "+group, func(v int16) string { return fetch(v, group) })
	}
	s.every(0, 1, "OffsetCommit of a path", func(v int16) string { return commit(v, "/../../config", 0, 1, "") })
	s.every(0, 1, "OffsetCommit to no partition", func(v int16) string { return commit(v, "g", 9, 1, "") })
	s.every(0, 1, "OffsetCommit of a long note", func(v int16) string { return commit(v, "g", 0, 1, strings.Repeat("x", 5000)) })
}
