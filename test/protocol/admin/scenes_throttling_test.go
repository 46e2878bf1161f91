package admin

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// withLongQuotaWindows starts a broker whose quota windows last 100 seconds instead of one. A stall
// of a few seconds between two test steps then does not affect the responses.
//
// The script divides its quota rates and the returned throttle times by 100, so that the responses
// match those recorded from Apache Kafka.
func withLongQuotaWindows(t *testing.T) *script {
	broker := kit.Start(t, kit.Options{
		Ours: true, Extra: []string{"quota.window.size.seconds=100", "controller.quota.window.size.seconds=100"},
	})
	s := newScript(t, broker.Addr, map[string]string{})
	s.stretch = 100
	return s
}

// throttling exceeds this client's quotas. Each step uses a new connection, because the broker
// mutes a throttled one. Throttle times are rounded up to whole seconds, because elapsed time makes
// them slightly shorter than calculated.
func throttling(s *script) {
	const rate = 100_000
	s.have(newTopic("th-a", 2, 1))
	s.limit("producer_byte_rate", rate, "consumer_byte_rate", rate, "controller_mutation_rate", 1)
	defer s.limit("producer_byte_rate", 0, "consumer_byte_rate", 0, "controller_mutation_rate", 0)

	batch := func(size int) []byte {
		b := record.NewBuilder(record.BuilderOptions{})
		b.Append(0, nil, []byte(strings.Repeat("x", size)))
		return b.Build()
	}
	produce := func(size int) *kmsg.ProduceRequest {
		req := kmsg.NewPtrProduceRequest()
		req.Acks, req.TimeoutMillis = -1, 10000
		t := kmsg.NewProduceRequestTopic()
		t.Topic = "th-a"
		for i := range int32(2) {
			t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: i, Records: batch(size / 2)})
		}
		req.Topics = append(req.Topics, t)
		return req
	}
	fetch := func(partition int32) *kmsg.FetchRequest {
		req := kmsg.NewPtrFetchRequest()
		req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.SessionEpoch = 5000, 1, 10*rate, -1
		t := kmsg.NewFetchRequestTopic()
		t.Topic = "th-a"
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.PartitionMaxBytes = partition, 10*rate
		t.Partitions = append(t.Partitions, p)
		req.Topics = append(req.Topics, t)
		return req
	}
	s.wait("as much as in ten seconds", 9, produce(9.9*rate))
	s.wait("three seconds more", 9, produce(3*rate))
	s.wait("and one more", 9, produce(rate))
	s.wait("seven seconds' worth", 11, fetch(0))
	s.wait("as much again", 11, fetch(1))
	s.wait("all tokens, and one more", 7, create(newTopic("th-b", 12, 1)))
	s.wait("too many", 7, create(newTopic("th-c", 1, 1)))
	s.wait("too many for an old client", 5, create(newTopic("th-d", 1, 1)))
}

// limit sets this client's quotas. The arguments are pairs of a name and a value. A value of 0
// removes the quota.
func (s *script) limit(quotas ...any) {
	s.t.Helper()
	req := kmsg.NewPtrAlterClientQuotasRequest()
	entry := kmsg.AlterClientQuotasRequestEntry{Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: p("test")}}}
	want := 0
	for i := 0; i < len(quotas); i += 2 {
		value := quotas[i+1].(int)
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{
			Key: quotas[i].(string), Value: float64(value) / float64(s.stretch), Remove: value == 0,
		})
		if value > 0 {
			want++
		}
	}
	req.Entries = append(req.Entries, entry)
	s.Conn = kit.Dial(s.t, s.addr)
	if e := s.Ask(1, req).(*kmsg.AlterClientQuotasResponse).Entries[0]; e.ErrorCode != 0 {
		s.t.Fatalf("error %d", e.ErrorCode)
	}
	// Apache Kafka's brokers learn the new quotas a moment after the controller has answered.
	describe := kmsg.NewPtrDescribeClientQuotasRequest()
	describe.Strict = true
	describe.Components = []kmsg.DescribeClientQuotasRequestComponent{
		{EntityType: "client-id", MatchType: kmsg.QuotasMatchTypeExact, Match: p("test")},
	}
	kit.Until(s.t, "the broker knows the quotas", func() bool {
		have := 0
		for _, e := range s.Ask(1, describe).(*kmsg.DescribeClientQuotasResponse).Entries {
			have += len(e.Values)
		}
		return have == want
	})
}

// wait sends a request on a new connection, and records the throttle time and a summary of the
// response in the transcript.
func (s *script) wait(what string, version int16, req kmsg.Request) {
	s.t.Helper()
	s.Conn = kit.Dial(s.t, s.addr)
	resp := s.Ask(version, req)
	ms, _ := resp.(kmsg.ThrottleResponse).Throttle()
	fmt.Fprintf(&s.text, "%s v%d %s\n  wait %d s\n", kmsg.NameForKey(req.Key()), version, what, (int(ms)/s.stretch+999)/1000)
	switch resp := resp.(type) {
	case *kmsg.FetchResponse:
		fmt.Fprintf(&s.text, "  %d topics\n", len(resp.Topics))
	case *kmsg.CreateTopicsResponse:
		for _, t := range resp.Topics {
			fmt.Fprintf(&s.text, "  error %d\n", t.ErrorCode)
		}
	}
}
