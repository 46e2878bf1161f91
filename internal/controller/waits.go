package controller

import (
	"maps"
	"slices"
	"strings"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

// warning is a message for the server log. The controller's state machine only returns it, and the
// event loop logs it.
type warning struct {
	message string
	attrs   []any // keys and values
}

// namedPartitions is the largest number of partitions that one warning lists by name.
const namedPartitions = 5

// partitionSample counts partitions for a warning, and stores the first few names.
type partitionSample struct {
	count int
	names []string
}

func (s *partitionSample) add(at partitionAt) {
	s.count++
	if len(s.names) < namedPartitions {
		s.names = append(s.names, ident.TopicPartition{Topic: at.topic.Name, Partition: at.id}.String())
	}
}

func (s *partitionSample) attrs() []any {
	return []any{"partitions", s.count, "such_as", strings.Join(s.names, ",")}
}

// olderMetadata collects evidence that the cluster metadata is older than a broker's logs, for a
// warning. The evidence comes from ReportLogs, gregor's request in which a broker describes its
// logs.
type olderMetadata struct {
	partitions     partitionSample
	nextProducerID int64
}

func (o *olderMetadata) warning(broker int32) warning {
	if o.partitions.count == 0 {
		return warning{"a broker knows producer ids that the metadata does not; skipping them, so that none is used twice",
			[]any{"broker", broker, "next_producer_id", o.nextProducerID}}
	}
	return warning{
		"the metadata is older than the logs of a broker; raising leader epochs and producer ids, and electing the most complete replicas when all have reported",
		append(o.partitions.attrs(), "broker", broker, "next_producer_id", o.nextProducerID),
	}
}

// The first warning about leaderless partitions is delayed, because a short wait is normal when a
// cluster restarts.
const (
	firstWarningMs = 4_000
	nextWarningMs  = 30_000
)

// waitWarnings returns warnings that explain why partitions have no leader although some of their
// brokers are running. It returns at most one warning for each cause every nextWarningMs. The
// caller must have called reports.prune.
func (m *machine) waitWarnings(e env) []warning {
	if e.nowMs < m.soft.warnAtMs {
		return nil
	}
	var waiting, lost, split, undecided partitionSample
	awaited, lostOn := map[int32]bool{}, map[int32]bool{}
	for at := range m.partitions(e, m.soft.reports.partitions) {
		if !m.hasWaited(e, at) {
			continue
		}
		if at.p.IsComingBack() && m.changeOf(e, at).completeAfterTrash() != none {
			undecided.add(at)
			continue
		}
		if inRecovery(at.p) && m.changeOf(e, at).recordsAreSplit() {
			split.add(at)
			continue
		}
		names, brokers, ids := &waiting, awaited, m.awaitedBrokers(e, at)
		if len(ids) == 0 {
			names, brokers, ids = &lost, lostOn, at.p.Replicas
		}
		names.add(at)
		for _, id := range ids {
			brokers[id] = true
		}
	}
	var warnings []warning
	if waiting.count > 0 {
		warnings = append(warnings, warning{
			"partitions have no leader, because they wait for replicas that may have more records; start these brokers with their disks. " +
				"If they are gone for good, `gregor recover --bootstrap-server HOST:PORT` shows what would be lost without them",
			append(waiting.attrs(), "brokers", slices.Sorted(maps.Keys(awaited)))})
	}
	if lost.count > 0 {
		warnings = append(warnings, warning{
			"partitions have no leader, because all their replicas have lost their logs; start these brokers with the disks that had them. " +
				"To begin anew without their records, run `gregor recover --bootstrap-server HOST:PORT --execute`",
			append(lost.attrs(), "brokers", slices.Sorted(maps.Keys(lostOn)))})
	}
	if split.count > 0 {
		warnings = append(warnings, warning{
			"partitions have no leader, because segments were removed from the replica with the latest records; stop its broker and put them back. " +
				"If they are gone for good, `gregor recover --bootstrap-server HOST:PORT` elects it without them",
			split.attrs()})
	}
	if undecided.count > 0 {
		warnings = append(warnings, warning{
			"restored partitions have no leader, because transactions from before the deletion have no known result; " +
				"`gregor trash restore` with --accept-loss aborts them, which may hide committed records",
			undecided.attrs()})
	}
	if len(warnings) > 0 {
		m.soft.warnAtMs = e.nowMs + nextWarningMs
	}
	return warnings
}

// hasWaited reports whether a leaderless partition has waited long enough for a warning. The wait
// begins when a running broker tells the controller the state of its replica, and lasts
// firstWarningMs.
func (m *machine) hasWaited(e env, at partitionAt) bool {
	return slices.ContainsFunc(at.p.Replicas, func(id int32) bool {
		r, ok := m.validReport(at, id)
		return ok && m.hard.isActive(id) && e.nowMs-r.sinceMs >= firstWarningMs
	})
}

// awaitedBrokers returns the brokers for which the election of a leaderless partition is waiting.
// The result is empty if all replicas have lost their logs.
func (m *machine) awaitedBrokers(e env, at partitionAt) []int32 {
	c := m.changeOf(e, at)
	if complete := c.registered(slices.Concat(at.p.ISR, at.p.ELR)); len(complete) > 0 && !inRecovery(at.p) {
		return complete
	}
	bestLog := c.logOf(c.mostComplete(anyReplica))
	var ids, lost []int32
	for _, id := range at.p.Replicas {
		switch state := c.logOf(id).state; {
		case state == logLost:
			lost = append(lost, id)
		case state != logPresent && c.coversMissingReplica(bestLog, id):
		case state != logPresent || !c.canLead(id):
			ids = append(ids, id)
		}
	}
	// If ids is empty, the surviving logs were all passed over, so they must be outdated or
	// incomplete. The election is then waiting for the brokers that lost their logs, whose disks
	// may return.
	if len(ids) == 0 && len(lost) < len(at.p.Replicas) {
		return lost
	}
	return ids
}

// electionWarnings searches the given metadata records for elections, and warns if a new leader may
// lack committed data. It omits partitions with a single replica, where there was no choice.
func (m *machine) electionWarnings(records []metadata.Record) []warning {
	var elected partitionSample
	for _, record := range records {
		r, ok := record.(*metadata.PartitionChangeRecord)
		if !ok || r.Leader < 0 || len(r.ISR) > 1 {
			continue
		}
		topic := m.hard.image.TopicByID(r.TopicID)
		if topic == nil || int(r.PartitionID) >= len(topic.Partitions) {
			continue
		}
		p := topic.Partitions[r.PartitionID]
		if p.ComesBackWith(r.Leader) {
			continue
		}
		// The replica that a reassignment adds can become the leader without being in the old ISR:
		// one record adds it to the ISR, completes the reassignment, and elects it. That election
		// is clean, because the old leader has found the replica in sync.
		if slices.Contains(p.Adding, r.Leader) && slices.Equal(r.Replicas, []int32{r.Leader}) {
			continue
		}
		if len(p.Replicas) > 1 && (inRecovery(p) || !p.InISR(r.Leader) && !slices.Contains(p.ELR, r.Leader)) {
			elected.add(partitionAt{topic: topic, id: r.PartitionID})
		}
	}
	if elected.count == 0 {
		return nil
	}
	return []warning{{"no replica that is known to be complete can lead; electing the most complete of the others", elected.attrs()}}
}
