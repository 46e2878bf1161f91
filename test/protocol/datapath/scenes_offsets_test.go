package datapath

import (
	"fmt"

	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The versions of ListOffsets, OffsetForLeaderEpoch and DeleteRecords that Apache Kafka 4 serves.
const (
	listFrom, listTo     = 1, 11
	epochFrom, epochTo   = 2, 4
	deleteFrom, deleteTo = 0, 2
)

func (s *script) everyList(what string, ask func(version int16) string) {
	s.t.Helper()
	s.every(listFrom, listTo, "ListOffsets "+what, ask)
}

// timed returns a batch with one record for each timestamp.
func timed(codec record.Codec, times ...int64) record.Batch {
	b := record.NewBuilder(record.BuilderOptions{Codec: codec})
	for _, t := range times {
		b.Append(t, []byte("k"), []byte("v"))
	}
	return b.Build()
}

func listOffsets(s *script) {
	topic := s.topic("t", 3)
	s.fill(topic, 0, timed(record.None, 100, 200, 300), timed(record.Gzip, 250, 500, 400),
		timed(record.LZ4, 500, 600, 600), timed(record.None, -1, 50))
	s.fill(topic, 1, timed(record.None, -1, -1))
	for partition, what := range []string{"records", "records without a time", "an empty partition"} {
		for _, ts := range []int64{-1, -2, -3, -4, -5, -6, -7, 0, 1, 100, 101, 300, 301, 450, 500, 501, 600, 601, 1 << 60} {
			s.everyList(fmt.Sprintf("%d of %s", ts, what), func(v int16) string { return s.list(v, topic, int32(partition), ts) })
		}
	}
	s.delete(2, topic, 0, 4)
	for _, ts := range []int64{-1, -2, -3, -4, -5, -6, 0, 100, 450} {
		s.everyList(fmt.Sprintf("%d after records were deleted", ts), func(v int16) string { return s.list(v, topic, 0, ts) })
	}
	s.delete(2, topic, 0, -1)
	for _, ts := range []int64{-1, -2, -3, 0} {
		s.everyList(fmt.Sprintf("%d after all records were deleted", ts), func(v int16) string { return s.list(v, topic, 0, ts) })
	}

	stamped := s.topic("append-time", 1, "message.timestamp.type", "LogAppendTime")
	s.fill(stamped, 0, timed(record.None, 100, 200), timed(record.Gzip, 100, 200))
	s.everyList("0 of append time", func(v int16) string { return stamps.ReplaceAllString(s.list(v, stamped, 0, 0), "T") })

	s.everyList("of a partition that is not there", func(v int16) string { return s.list(v, topic, 9, -1) })
	s.everyList("of an unknown topic", func(v int16) string { return s.list(v, "no-such-topic", 0, -1) })
	epoch := func(n int32) func(*kmsg.ListOffsetsRequest) {
		return func(r *kmsg.ListOffsetsRequest) { r.Topics[0].Partitions[0].CurrentLeaderEpoch = n }
	}
	s.everyList("in the leader's epoch", func(v int16) string { return s.list(v, topic, 1, -1, epoch(0)) })
	s.everyList("in a later epoch than the leader's", func(v int16) string { return s.list(v, topic, 1, -1, epoch(1)) })
	s.everyList("read committed", func(v int16) string {
		return s.list(v, topic, 1, -1, func(r *kmsg.ListOffsetsRequest) { r.IsolationLevel = 1 })
	})
	s.everyList("isolation level 2", func(v int16) string {
		return s.list(v, topic, 1, -1, func(r *kmsg.ListOffsetsRequest) { r.IsolationLevel = 2 })
	})
	s.everyList("by a replica", func(v int16) string {
		return s.list(v, topic, 1, -1, func(r *kmsg.ListOffsetsRequest) { r.ReplicaID = 1 })
	})
	s.everyList("by a debugging replica", func(v int16) string {
		return s.list(v, topic, 1, -1, func(r *kmsg.ListOffsetsRequest) { r.ReplicaID = -2 })
	})
	s.everyList("of a partition twice", func(v int16) string {
		return s.list(v, topic, 1, -1, func(r *kmsg.ListOffsetsRequest) {
			r.Topics[0].Partitions = append(r.Topics[0].Partitions, r.Topics[0].Partitions[0])
		})
	})
	s.everyList("of nothing", func(v int16) string {
		return s.list(v, topic, 1, -1, func(r *kmsg.ListOffsetsRequest) { r.Topics = nil })
	})
}

func leaderEpochs(s *script) {
	topic := s.topic("t", 2)
	s.fill(topic, 0, plain(3))
	for _, c := range []struct{ partition, epoch, current int32 }{
		{0, 0, -1}, {0, 0, 0}, {0, 0, 1}, {0, 1, -1}, {0, 5, 0}, {0, -1, -1}, {0, -2, -1}, {1, 0, -1}, {1, 1, -1}, {9, 0, -1},
	} {
		s.every(epochFrom, epochTo, fmt.Sprintf("OffsetForLeaderEpoch %d of partition %d in epoch %d",
			c.epoch, c.partition, c.current), func(v int16) string {
			return s.endOf(v, topic, c.partition, c.epoch, c.current)
		})
	}
	s.every(epochFrom, epochTo, "OffsetForLeaderEpoch of an unknown topic", func(v int16) string {
		return s.endOf(v, "no-such-topic", 0, 0, -1)
	})
}

func deleteRecords(s *script) {
	topic := s.topic("t", 3)
	compacted := s.topic("compacted", 1, "cleanup.policy", "compact")
	both := s.topic("both", 1, "cleanup.policy", "compact,delete")
	s.fill(topic, 0, plain(5), plain(5))
	s.fill(compacted, 0, plain(5))
	s.fill(both, 0, plain(5))
	try := func(what, topic string, partition int32, offset int64) {
		s.t.Helper()
		s.every(deleteFrom, deleteTo, "DeleteRecords "+what, func(v int16) string { return s.delete(v, topic, partition, offset) })
	}
	try("up to 3", topic, 0, 3)
	try("up to 2, which are gone", topic, 0, 2)
	try("up to 0", topic, 0, 0)
	try("beyond the end", topic, 0, 11)
	try("up to -2", topic, 0, -2)
	try("up to the end", topic, 0, 10)
	try("up to -1 again", topic, 0, -1)
	try("up to -1 of an empty partition", topic, 1, -1)
	try("of a partition that is not there", topic, 9, 0)
	try("of an unknown topic", "no-such-topic", 0, 0)
	try("of a compacted topic", compacted, 0, 2)
	try("of a topic of both policies", both, 0, 2)
	try("of an internal topic", "__consumer_offsets", 0, 0)
	s.everyFetch("what is left", func(v int16) string { return s.fetch(v, from{topic: both, offset: 2}, from{topic: topic, offset: 10}) })
}
