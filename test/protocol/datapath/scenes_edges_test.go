package datapath

import "github.com/twmb/franz-go/pkg/kmsg"

// otherVersions sends requests with versions that Apache Kafka 4 does not support: the removed old
// versions, and one above the newest.
func otherVersions(s *script) {
	topic := s.topic("t", 1)
	both := func(what string, from, to int16, ask func(version int16) string) {
		s.t.Helper()
		if from > 0 {
			s.every(0, from-1, what, ask)
		}
		s.every(to+1, to+1, what, ask)
	}
	both("Produce", produceFrom, produceTo, func(v int16) string { return s.produce(v, -1, to{topic, 0, plain(1)}) })
	both("Fetch", fetchFrom, fetchTo, func(v int16) string { return s.fetch(v, from{topic: topic}) })
	both("ListOffsets", listFrom, listTo, func(v int16) string { return s.list(v, topic, 0, -1) })
	both("OffsetForLeaderEpoch", epochFrom, epochTo, func(v int16) string { return s.endOf(v, topic, 0, 0, -1) })
	both("DeleteRecords", deleteFrom, deleteTo, func(v int16) string { return s.delete(v, topic, 0, 0) })
	s.everyFetch("after all that", func(v int16) string { return s.fetch(v, from{topic: topic}) })
}

// manySessions begins fetch sessions until the broker has no room for another one.
func manySessions(s *script) {
	topic := s.topic("t", 2)
	begin := func(v int16, parts ...from) *kmsg.FetchResponse {
		s.t.Helper()
		req := s.fetchRequest(parts...)
		req.SessionEpoch = 0
		return s.Ask(v, req).(*kmsg.FetchResponse)
	}
	var open []int32
	refused := 0
	// Kafka spreads sessions round-robin over eight caches, which fill up at different times. So
	// one refusal does not mean that all caches are full.
	for refused < 20 {
		if id := begin(12, from{topic: topic}).SessionID; id != 0 {
			open, refused = append(open, id), 0
		} else {
			refused++
		}
		if len(open) > 2000 {
			s.t.Fatal("there is no limit of sessions")
		}
	}
	s.every(7, fetchTo, "Fetch begins a session when there is no room", func(v int16) string {
		return s.fetched(begin(v, from{topic: topic}))
	})
	s.every(7, fetchTo, "Fetch begins a larger session when there is no room", func(v int16) string {
		return s.fetched(begin(v, from{topic: topic}, from{topic: topic, partition: 1}))
	})
	for _, id := range open {
		req := s.fetchRequest()
		req.SessionID = id
		s.Ask(12, req)
	}
	s.every(7, fetchTo, "Fetch begins a session when there is room", func(v int16) string {
		clear(s.sessions)
		resp := begin(v, from{topic: topic})
		answer := s.fetched(resp)
		req := s.fetchRequest()
		req.SessionID = resp.SessionID
		return answer + ", and closes it: " + s.fetchAs(v, req)
	})
}
