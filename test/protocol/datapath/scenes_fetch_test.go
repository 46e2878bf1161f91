package datapath

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The versions of Fetch that Apache Kafka 4 serves.
const fetchFrom, fetchTo = 4, 18

func (s *script) everyFetch(what string, ask func(version int16) string) {
	s.t.Helper()
	s.every(fetchFrom, fetchTo, "Fetch "+what, ask)
}

func fetchScene(s *script) {
	topic := s.topic("t", 2)
	s.fill(topic, 0, plain(2), plain(2), plain(2), plain(2))
	s.delete(2, topic, 0, 3)
	at := func(what string, parts ...from) {
		s.t.Helper()
		s.everyFetch(what, func(v int16) string { return s.fetch(v, parts...) })
	}
	at("from the start", from{topic: topic, offset: 3})
	at("from the middle of a batch", from{topic: topic, offset: 5})
	at("from the end", from{topic: topic, offset: 8})
	at("from below the start", from{topic: topic, offset: 1})
	at("from above the end", from{topic: topic, offset: 9})
	at("from offset -1", from{topic: topic, offset: -1})
	at("an empty partition", from{topic: topic, partition: 1})
	at("a partition that is not there", from{topic: topic, partition: 2})
	at("a negative partition", from{topic: topic, partition: -1})
	at("an unknown topic", from{topic: "no-such-topic"})
	at("known and unknown", from{topic: topic, offset: 3}, from{topic: topic, partition: 9}, from{topic: "no-such-topic"})
	at("the same partition twice", from{topic: topic, offset: 3}, from{topic: topic, offset: 6})
	at("nothing")

	epoch := func(n int32) func(*kmsg.FetchRequestTopicPartition) {
		return func(p *kmsg.FetchRequestTopicPartition) { p.CurrentLeaderEpoch = n }
	}
	at("in the leader's epoch", from{topic: topic, offset: 7, more: epoch(0)})
	at("in a later epoch than the leader's", from{topic: topic, offset: 7, more: epoch(1)})
	at("in epoch -2", from{topic: topic, offset: 7, more: epoch(-2)})
	last := func(n int32) func(*kmsg.FetchRequestTopicPartition) {
		return func(p *kmsg.FetchRequestTopicPartition) { p.LastFetchedEpoch = n }
	}
	at("after a record of epoch 0", from{topic: topic, offset: 7, more: last(0)})
	at("after a record of epoch 0, above the end", from{topic: topic, offset: 9, more: last(0)})
	at("after a record of epoch 3", from{topic: topic, offset: 7, more: last(3)})

	with := func(what string, change func(*kmsg.FetchRequest)) {
		s.t.Helper()
		s.everyFetch(what, func(v int16) string {
			req := s.fetchRequest(from{topic: topic, offset: 7})
			change(req)
			return s.fetchAs(v, req)
		})
	}
	with("read committed", func(r *kmsg.FetchRequest) { r.IsolationLevel = 1 })
	with("read committed from the end", func(r *kmsg.FetchRequest) { r.IsolationLevel, r.Topics[0].Partitions[0].FetchOffset = 1, 8 })
	with("isolation level 2", func(r *kmsg.FetchRequest) { r.IsolationLevel = 2 })
	s.everyFetch("by a replica that is none", func(v int16) string {
		req := s.fetchRequest(from{topic: topic, offset: 7})
		req.ReplicaID = 5
		if v >= 15 {
			req.ReplicaState.ID = 5
		}
		return s.fetchAs(v, req)
	})
	with("with a rack", func(r *kmsg.FetchRequest) { r.Rack = "there" })
	with("with another cluster's id", func(r *kmsg.FetchRequest) { r.ClusterID = kmsg.StringPtr("another") })
}

// fetchLimits sends Fetch requests whose byte limits are smaller than the available data.
func fetchLimits(s *script) {
	topic := s.topic("t", 3)
	size := int32(len(plain(10)))
	for p := range int32(2) {
		s.fill(topic, p, plain(10), plain(10), plain(10))
	}
	with := func(what string, maxBytes int32, parts ...from) {
		s.t.Helper()
		s.everyFetch(what, func(v int16) string {
			req := s.fetchRequest(parts...)
			req.MaxBytes = maxBytes
			return s.fetchAs(v, req)
		})
	}
	both := func(partitionBytes int32) []from {
		return []from{{topic: topic, maxBytes: partitionBytes}, {topic: topic, partition: 1, maxBytes: partitionBytes}}
	}
	const all = 50 << 20
	with("a partition's limit of two batches", all, both(2*size)...)
	with("a partition's limit of one byte more", all, both(2*size+1)...)
	with("a partition's limit that is less than a batch", all, both(10)...)
	with("a partition's limit of 1", all, both(1)...)
	with("a partition's limit of 0", all, from{topic: topic, more: func(p *kmsg.FetchRequestTopicPartition) {
		p.PartitionMaxBytes = 0
	}}, from{topic: topic, partition: 1})
	with("a partition's limit of -1", all, both(-1)...)
	with("a limit of two batches", 2*size, both(all)...)
	with("a limit of four batches", 4*size, both(all)...)
	with("a limit that is less than a batch", 10, both(all)...)
	with("a limit of 0", 0, both(all)...)
	with("a limit of -1", -1, both(all)...)
	with("a limit that an empty partition does not use",
		10, from{topic: topic, partition: 2}, from{topic: topic, partition: 1}, from{topic: topic})
}

// fetchWaits tests long polling: when a Fetch waits for records, and what ends the wait.
func fetchWaits(s *script) {
	const short, long = 50 * time.Millisecond, time.Hour
	topic := s.topic("t", fetchTo+1)
	size := int32(len(plain(1)))
	with := func(what string, wait time.Duration, minBytes int32, parts ...from) {
		s.t.Helper()
		s.everyFetch(what, func(v int16) string {
			req := s.fetchRequest(parts...)
			req.MinBytes = minBytes
			if minBytes > 1<<20 {
				req.MaxBytes = size
			}
			return s.waits(v, wait, req)
		})
	}
	empty := from{topic: topic}
	with("nothing there", short, 1, empty)
	with("nothing there, min.bytes=0", long, 0, empty)
	with("nothing there and a partition that is not", short, 1, empty, from{topic: topic, partition: 99})
	with("nothing there and an unknown topic", short, 1, from{topic: "no-such-topic"}, empty)
	with("only a partition that is not there", long, 1, from{topic: topic, partition: 99})
	with("only an unknown topic", long, 1, from{topic: "no-such-topic"})
	with("no partition", long, 1)
	with("nothing there and an offset out of range", long, 1, empty, from{topic: topic, partition: 1, offset: 5})
	s.fill(topic, 1, plain(1))
	with("min.bytes as there are", long, size, from{topic: topic, partition: 1})
	with("min.bytes more than there are", short, size+1, from{topic: topic, partition: 1})
	with("min.bytes that only max.bytes makes enough", long, 60<<20, from{topic: topic, partition: 1})
	with("min.bytes more than the partition's limit", short, size, from{topic: topic, partition: 1, maxBytes: size - 1})

	// Records that arrive while a Fetch is waiting must end the wait. Finding them in the response
	// proves that the broker did not respond earlier.
	other := newScript(s.t, s.addr, s.scene, s.run)
	other.ids = s.ids
	arrives := func(what string, minBytes int32, parts []from, write func(v int32)) {
		s.t.Helper()
		s.everyOwn(fetchFrom, fetchTo, "Fetch "+what, func(v int16) string {
			req := s.fetchRequest(append([]from{{topic: topic, partition: int32(v), offset: 0}}, parts...)...)
			req.MinBytes, req.MaxWaitMillis = minBytes, int32(long.Milliseconds())
			s.send(v, req)
			// A round trip on another connection gives the first Fetch time to start waiting.
			other.fetch(v, from{topic: topic})
			write(int32(v))
			resp, err := s.receive(req)
			if err != nil {
				return err.Error()
			}
			return s.fetched(resp.(*kmsg.FetchResponse))
		})
	}
	arrives("a record arrives", 1, nil, func(v int32) { other.fill(topic, v, plain(1)) })
	topic = s.topic("more", fetchTo+1)
	arrives("records arrive until there are enough", 2*size, nil, func(v int32) { other.fill(topic, v, plain(1), plain(1)) })
	topic = s.topic("beside", fetchTo+1)
	arrives("a record arrives beside a partition that is not there", 1, []from{{topic: topic, partition: 99}}, func(v int32) {
		other.fill(topic, v, plain(1))
	})
	topic = s.topic("unknown", fetchTo+1)
	arrives("a record arrives beside an unknown topic", 1, []from{{topic: "no-such-topic"}}, func(v int32) {
		other.fill(topic, v, plain(1))
	})
}

// fetchSessions exercises fetch sessions with every version of Fetch that supports them.
func fetchSessions(s *script) {
	gone := s.topic("gone", 1)
	s.everyPlay(7, fetchTo, func(v int16) {
		topic := s.topic(fmt.Sprint("t.", v), 3)
		s.fill(topic, 0, plain(1))
		s.fill(topic, 1, plain(1))
		id, epoch := int32(0), int32(0)
		step := func(what string, change func(*kmsg.FetchRequest), parts ...from) {
			s.t.Helper()
			req := s.fetchRequest(parts...)
			req.SessionID, req.SessionEpoch = id, epoch
			if change != nil {
				change(req)
			}
			resp := s.Ask(v, req).(*kmsg.FetchResponse)
			s.say("Fetch %s: %s", what, s.fetched(resp))
			if resp.ErrorCode == 0 && req.SessionEpoch >= 0 && resp.SessionID != 0 {
				id, epoch = resp.SessionID, epoch+1
			}
		}
		forget := func(topic string, partitions ...int32) func(*kmsg.FetchRequest) {
			return func(r *kmsg.FetchRequest) {
				f := kmsg.NewFetchRequestForgottenTopic()
				f.Topic, f.TopicID, f.Partitions = topic, s.id(topic), partitions
				r.ForgottenTopics = append(r.ForgottenTopics, f)
			}
		}
		step("begins a session", nil, from{topic: topic}, from{topic: topic, partition: 1, offset: 1}, from{topic: topic, partition: 2})
		step("nothing new but what was not read", nil)
		step("reads on", nil, from{topic: topic, offset: 1})
		s.fill(topic, 2, plain(1))
		// The producer may get its answer a moment before the session learns of the record.
		step("a record arrived", func(r *kmsg.FetchRequest) { r.MinBytes, r.MaxWaitMillis = 1, 60_000 })
		s.delete(2, topic, 0, 1)
		step("records were deleted", nil)
		step("a partition more", nil, from{topic: gone}, from{topic: topic, partition: 2, offset: 1})
		step("a partition that is not there", nil, from{topic: topic, partition: 9})
		step("it is still not there", nil)
		step("an unknown topic", nil, from{topic: "no-such-topic"})
		step("forgets both", func(r *kmsg.FetchRequest) { forget(topic, 9)(r); forget("no-such-topic", 0)(r) })
		step("an offset out of range", nil, from{topic: topic, partition: 1, offset: 99})
		step("it still is", nil)
		step("back in range", nil, from{topic: topic, partition: 1, offset: 1})
		step("forgets what it does not have", forget(topic, 7))
		step("forgets and asks for the same", forget(topic, 1), from{topic: topic, partition: 1})
		step("after that", nil)
		step("a repeated epoch", func(r *kmsg.FetchRequest) { r.SessionEpoch-- })
		step("an epoch too high", func(r *kmsg.FetchRequest) { r.SessionEpoch++ })
		step("no such session", func(r *kmsg.FetchRequest) { r.SessionID++ })
		step("goes on after them", nil)
		other := s.fetchRequest()
		other.SessionID, other.SessionEpoch = id, epoch
		if v > 12 {
			s.say("Fetch of the session by names: %s", s.fetchAs(12, other))
		} else {
			s.say("Fetch of the session by ids: %s", s.fetchAs(13, other))
		}
		step("goes on after that", nil)
		step("forgets all", func(r *kmsg.FetchRequest) { forget(topic, 0, 1, 2)(r); forget(gone, 0)(r) })
		step("after it forgot all", nil)

		id, epoch = 0, 0
		step("begins another session", nil, from{topic: topic, offset: 1})
		first := id
		epoch = 0
		step("begins one in the place of the last", nil, from{topic: topic, offset: 1})
		last := id
		id, epoch = first, 1
		step("the one before", nil)
		id, epoch = last, -1
		step("closes it", nil)
		epoch = 1
		step("after it was closed", nil)
		id, epoch = 0, -1
		step("outside of a session", nil, from{topic: topic, offset: 1})
		epoch = 5
		step("session 0 in epoch 5", nil, from{topic: topic, offset: 1})
		epoch = 0
		step("begins a session of nothing", nil)
		id, epoch = 0, 0
		step("begins a session of what is not there", nil, from{topic: topic, partition: 9})
		step("goes on with it", nil)
		epoch = -1
		step("closes that", nil)
	})
}
