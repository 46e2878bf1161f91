package controller

import (
	"testing"

	"gregor/internal/config"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A preferred leader election for very many partitions is split into several batches, so that the
// controller can handle requests in between.
func TestLargeElectionRoundIsSplit(t *testing.T) {
	s := newScenario(t, map[string]string{"leader.imbalance.check.interval.seconds": "1", "broker.session.timeout.ms": "1000000"})
	s.withBroker(t)
	s.decide(t, decision{records: []metadata.Record{&metadata.RegisterBrokerRecord{BrokerID: 2, BrokerEpoch: 7}}})
	const topics, partitions = 5, 500
	for i := range topics {
		topic := metadata.UUID{byte(i), 15: 100}
		records := []metadata.Record{&metadata.TopicRecord{Name: string(rune('a' + i)), TopicID: topic}}
		for id := range int32(partitions) {
			p := &metadata.Partition{Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Leader: 2}
			records = append(records, p.Record(topic, id))
		}
		s.decide(t, decision{records: records})
	}
	tick := func() (elected int, next int64) {
		d, next := s.m.tick(s.e)
		s.decide(t, d)
		return len(d.records), next
	}
	if n, next := tick(); n != 0 || next > 1000 {
		t.Fatalf("%d elections before the round is due, next tick in %d ms", n, next)
	}
	s.e.nowMs += 1000
	for _, want := range []int{1000, 1000, 500} {
		n, next := tick()
		if n != want || want == maxElections && next != 1 {
			t.Fatalf("%d elections, want %d; next tick in %d ms", n, want, next)
		}
	}
	if n, _ := tick(); n != 0 || len(s.m.hard.imbalanced) != 0 {
		t.Fatalf("%d elections after the round, %d topics still imbalanced", n, len(s.m.hard.imbalanced))
	}
}

// A periodic preferred leader election takes several ticks. It skips a topic that is deleted in the
// meantime.
func TestElectionRoundSkipsDeletedTopics(t *testing.T) {
	s := newScenario(t, map[string]string{"leader.imbalance.check.interval.seconds": "1", "broker.session.timeout.ms": "1000000"})
	s.withBroker(t)
	s.decide(t, decision{records: []metadata.Record{&metadata.RegisterBrokerRecord{BrokerID: 2, BrokerEpoch: 7}}})
	for i := range 3 {
		topic := metadata.UUID{byte(i), 15: 100}
		records := []metadata.Record{&metadata.TopicRecord{Name: string(rune('a' + i)), TopicID: topic}}
		for id := range int32(900) {
			p := &metadata.Partition{Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Leader: 2}
			records = append(records, p.Record(topic, id))
		}
		s.decide(t, decision{records: records})
	}
	s.m.tick(s.e)
	s.e.nowMs += 1000
	elected := 0
	for i := range 3 {
		d, _ := s.m.tick(s.e)
		elected += len(d.records)
		s.decide(t, d)
		// Delete the second topic when only some of its leaders have been elected.
		if i == 0 {
			req := kmsg.NewPtrDeleteTopicsRequest()
			req.Version, req.TopicNames = 5, []string{"b"}
			s.decide(t, s.m.request(s.e, Caller{}, req))
		}
	}
	if elected != 900+100+900 || len(s.m.hard.imbalanced) != 0 {
		t.Fatalf("%d elections, %d topics still imbalanced", elected, len(s.m.hard.imbalanced))
	}
}

func TestBrokersGetTheBalancingSettingsOfASeparateController(t *testing.T) {
	s := newScenario(t, nil)
	file := func(roles, enable string) map[string]string {
		props := map[string]string{
			"process.roles": roles, "controller.listener.names": "CONTROLLER", "controller.quorum.voters": "1@localhost:9093",
			"listeners": "CONTROLLER://localhost:9093",
		}
		if roles != "controller" {
			props["listeners"] += ",PLAINTEXT://localhost:9092"
		}
		if enable != "" {
			props["balance.auto.enable"] = enable
			props["balance.auto.throttle"] = "5"
		}
		return props
	}
	const both = "balance.auto.enable=true,balance.auto.throttle=5"
	for _, c := range []struct{ roles, enable, want string }{
		{"controller", "TRUE", both},
		{"controller", "", ""},
		{"controller", "true", both},
		{"broker,controller", "true", ""},
	} {
		s.configure(t, file(c.roles, c.enable))
		d, _ := s.m.tick(s.e)
		s.decide(t, d)
		got := s.m.hard.image.Config(metadata.BrokerConfig, "")[config.ControllerBalancingKey]
		again, _ := s.m.tick(s.e)
		if got != c.want || len(again.records) > 0 {
			t.Errorf("%+v: got %q, and then %d more records", c, got, len(again.records))
		}
	}
}
