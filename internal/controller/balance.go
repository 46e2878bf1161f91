package controller

import (
	"gregor/internal/config"
	"gregor/internal/metadata"
)

// maxElections is the largest number of automatic leader elections in one batch. The limit lets the
// controller serve requests between the batches.
const maxElections = 1000

// balanceState is the progress of one round of automatic elections. It is lost in a failover; the
// new controller starts over.
type balanceState struct {
	// dueMs is when the next round of elections starts, or 0 before the first round is scheduled.
	dueMs int64
	kind  election
	// remaining lists the topics that the current round of elections has not visited yet.
	remaining []metadata.UUID
	// from is the next partition to visit in the topic remaining[0].
	from int32
}

// balance runs two kinds of automatic elections. It gives leadership back to preferred leaders that
// are in the ISR again (auto.leader.rebalance.enable, leader.imbalance.check.interval.seconds). And
// it elects unclean leaders where the topic now allows it (unclean.leader.election.interval.ms).
func (m *machine) balance(e env) decision {
	var d decision
	if e.config.Bool("auto.leader.rebalance.enable") {
		d.records = m.round(e, &m.soft.preferred, m.hard.imbalanced, e.config.Int64("leader.imbalance.check.interval.seconds")*1000)
	}
	d.records = append(d.records, m.round(e, &m.soft.unclean, m.hard.leaderless, e.config.Int64("unclean.leader.election.interval.ms"))...)
	d.splittable = true
	return d
}

// uncleanElectionsNow schedules unclean elections immediately if one of the changes turns on
// unclean.leader.election.enable. Apache Kafka waits for the next periodic check, which leaves the
// partitions unavailable for longer.
func (m *machine) uncleanElectionsNow(e env, changes []metadata.Record) {
	for _, r := range changes {
		if c, ok := r.(*metadata.ConfigRecord); ok && c.Name == keyUnclean && c.Value != nil && config.IsTrue(*c.Value) {
			m.soft.unclean.dueMs = e.nowMs
		}
	}
}

// untilNextRoundMs returns the milliseconds until the next tick: periodMs, or less if automatic
// leader elections are due sooner.
func (m *machine) untilNextRoundMs(e env, periodMs int64) int64 {
	for _, s := range []*balanceState{&m.soft.preferred, &m.soft.unclean} {
		if len(s.remaining) > 0 {
			return 1
		}
		if s.dueMs > 0 {
			periodMs = max(min(periodMs, s.dueMs-e.nowMs), 1)
		}
	}
	return periodMs
}

// round continues a round of elections, or starts the next one if it is due.
func (m *machine) round(e env, s *balanceState, set partitionSet, intervalMs int64) []metadata.Record {
	if s.dueMs == 0 {
		s.dueMs = e.nowMs + intervalMs
	}
	if len(s.remaining) == 0 && e.nowMs >= s.dueMs {
		s.dueMs, s.from = e.nowMs+intervalMs, 0
		for _, topic := range m.sortedTopics(set) {
			s.remaining = append(s.remaining, topic.ID)
		}
	}
	var records []metadata.Record
	for ; len(s.remaining) > 0; s.remaining, s.from = s.remaining[1:], 0 {
		topic := m.hard.image.TopicByID(s.remaining[0])
		if topic == nil {
			continue // the topic was deleted during this round of elections
		}
		rules := m.rules(e, topic)
		if s.kind == electUnclean && !rules.unclean {
			continue
		}
		for id := range set[topic.ID].all() {
			if id < s.from {
				continue
			}
			if len(records) == maxElections {
				s.from = id
				return records
			}
			c := m.changeOf(e, partitionAt{topic, id, topic.Partitions[id], rules})
			c.election = s.kind
			records = c.appendTo(records)
		}
	}
	s.remaining = nil
	return records
}
