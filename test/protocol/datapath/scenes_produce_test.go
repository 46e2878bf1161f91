package datapath

import (
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The versions of Produce that Apache Kafka 4 serves.
const produceFrom, produceTo = 3, 13

func (s *script) everyProduce(what string, ask func(version int16) string) {
	s.t.Helper()
	s.everyOwn(produceFrom, produceTo, "Produce "+what, ask)
}

var codecs = []record.Codec{record.None, record.Gzip, record.Snappy, record.LZ4, record.Zstd}

func produceScene(s *script) {
	for _, codec := range codecs {
		topic := s.topic(codec.String(), produceTo+1)
		s.everyProduce("records as "+codec.String(), func(v int16) string {
			return s.produce(v, -1, to{topic, int32(v), records(3, record.BuilderOptions{Codec: codec})})
		})
		s.everyFetch("records as "+codec.String(), func(v int16) string { return s.fetch(v, from{topic: topic, partition: 13}) })
	}
	topic := s.topic("acks", produceTo+1)
	for _, acks := range []struct {
		n    int16
		what string
	}{{0, "acks=0"}, {1, "acks=1"}, {-1, "acks=-1"}, {2, "acks=2"}, {-2, "acks=-2"}} {
		s.everyProduce(acks.what, func(v int16) string { return s.produce(v, acks.n, to{topic, int32(v), plain(1)}) })
	}
	s.everyProduce("acks=0 to an unknown topic", func(v int16) string { return s.produce(v, 0, to{"no-such-topic", 0, plain(1)}) })
	s.everyProduce("several partitions, one unknown", func(v int16) string {
		return s.produce(v, -1, to{topic, int32(v), plain(2)}, to{topic, 0, plain(2)},
			to{topic, 99, plain(1)}, to{"no-such-topic", 0, plain(1)})
	})
	s.everyProduce("no topic", func(v int16) string { return s.produce(v, -1) })
	s.everyProduce("no topic and acks=2", func(v int16) string { return s.produce(v, 2) })

	stamped := s.topic("append-time", produceTo+1, "message.timestamp.type", "LogAppendTime")
	s.everyProduce("to a topic of append time", func(v int16) string { return s.produce(v, -1, to{stamped, int32(v), plain(2)}) })
	s.everyFetch("of append time", func(v int16) string { return s.fetch(v, from{topic: stamped, partition: 13}) })

	for _, codec := range codecs {
		topic := s.topic("as-"+codec.String(), produceTo+1, "compression.type",
			map[bool]string{true: "uncompressed", false: codec.String()}[codec == record.None])
		for _, from := range []record.Codec{record.None, record.Gzip, record.Zstd} {
			s.everyProduce(from.String()+" to a topic of "+codec.String(), func(v int16) string {
				return s.produce(v, -1, to{topic, int32(v), records(3, record.BuilderOptions{Codec: from})})
			})
		}
		s.everyFetch("from a topic of "+codec.String(), func(v int16) string { return s.fetch(v, from{topic: topic, partition: 13}) })
	}
}

func produceErrors(s *script) {
	small := s.topic("small", produceTo+1, "max.message.bytes", "200")
	s.everyProduce("too large a batch", func(v int16) string { return s.produce(v, -1, to{small, int32(v), plain(20)}) })
	s.everyProduce("too large, and valid beside it", func(v int16) string {
		return s.produce(v, -1, to{small, int32(v), plain(20)}, to{small, 0, plain(1)})
	})
	segment := s.topic("segment", produceTo+1, "segment.bytes", "1048576", "max.message.bytes", "9000000")
	large := record.NewBuilder(record.BuilderOptions{})
	large.Append(made, nil, make([]byte, 1<<20))
	largest := large.Build()
	s.everyProduce("larger than a segment", func(v int16) string { return s.produce(v, -1, to{segment, int32(v), largest}) })

	compacted := s.topic("compacted", produceTo+1, "cleanup.policy", "compact")
	keyless := func(codec record.Codec) record.Batch {
		b := record.NewBuilder(record.BuilderOptions{Codec: codec})
		b.Append(made, []byte("k"), []byte("v"))
		for range 4 {
			b.Append(made, nil, []byte("v"))
		}
		return b.Build()
	}
	for _, codec := range []record.Codec{record.None, record.Gzip, record.LZ4} {
		s.everyProduce("without keys to a compacted topic, "+codec.String(), func(v int16) string {
			return s.produce(v, -1, to{compacted, int32(v), keyless(codec)})
		})
	}
	s.everyProduce("a tombstone to a compacted topic", func(v int16) string {
		b := record.NewBuilder(record.BuilderOptions{})
		b.Append(made, []byte("k"), nil)
		return s.produce(v, -1, to{compacted, int32(v), b.Build()})
	})

	old := s.topic("old", produceTo+1, "message.timestamp.before.max.ms", "1000")
	s.everyProduce("records too old", func(v int16) string { return s.produce(v, -1, to{old, int32(v), plain(2)}) })
	late := s.topic("late", produceTo+1, "message.timestamp.after.max.ms", "1000")
	s.everyProduce("records of the future", func(v int16) string {
		b := record.NewBuilder(record.BuilderOptions{Codec: record.Gzip})
		b.Append(made, nil, nil)
		b.Append(9_000_000_000_000, nil, nil)
		return s.produce(v, -1, to{late, int32(v), b.Build()})
	})

	replicas := s.topic("replicas", produceTo+1, "min.insync.replicas", "2")
	for _, acks := range []int16{-1, 1} {
		s.everyProduce(map[int16]string{-1: "acks=-1", 1: "acks=1"}[acks]+" with too few replicas", func(v int16) string {
			return s.produce(v, acks, to{replicas, int32(v), plain(1)})
		})
	}
	s.ids["__consumer_offsets"] = s.idOf("__consumer_offsets")
	s.everyProduce("to an internal topic", func(v int16) string { return s.produce(v, -1, to{"__consumer_offsets", 0, plain(1)}) })
	s.everyProduce("the same partition twice", func(v int16) string {
		req := s.produceRequest(v, -1, to{replicas, int32(v), plain(1)}, to{replicas, int32(v), plain(2)})
		req.Acks = 1
		return s.produceAs(v, req)
	})
	wrong := func(v int16) string { return s.produce(v, -1, to{"", 0, plain(1)}) }
	s.everyProduce("a topic without a name", wrong)
}

// idOf asks for a topic's id.
func (s *script) idOf(topic string) [16]byte {
	s.t.Helper()
	req := kmsg.NewPtrMetadataRequest()
	t := kmsg.NewMetadataRequestTopic()
	t.Topic = &topic
	req.Topics = append(req.Topics, t)
	return s.Ask(12, req).(*kmsg.MetadataResponse).Topics[0].TopicID
}
