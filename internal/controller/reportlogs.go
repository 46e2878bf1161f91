package controller

import (
	"math"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
)

// If the cluster metadata is older than the brokers' logs, the controller does not know all leader
// epochs and producer ids that are in use. Running brokers report the highest values in their logs,
// but clients and stopped brokers may know even higher ones. So the controller assigns new epochs
// and ids from far above the reported values.
const (
	leaderEpochMargin = 1000

	// Reported values above these limits can come only from damaged files. Accepting them would
	// leave no room for later epochs and ids.
	maxReportedEpoch      = math.MaxInt32 - 1<<24
	maxReportedProducerID = 1 << 62
)

// reports holds what brokers have reported about their logs of leaderless partitions. It is kept
// only in memory: after a failover the brokers report again.
//
// A report counts only for the broker epoch and the leader epoch in which it was made. In that time
// the log cannot change: the process is the same, and there is no leader to append or to fetch
// from.
type reports struct {
	partitions partitionSet // the keys of the map logs, for iterating in order
	logs       map[ident.TopicIDPartition]map[int32]report
	unfencedMs map[int32]int64 // when this controller last unfenced each broker
}

type report struct {
	logreport.Log
	brokerEpoch int64
	sinceMs     int64
}

func (r *reports) add(broker int32, next report) {
	key := ident.TopicIDPartition{TopicID: next.TopicID, Partition: next.Partition}
	if r.logs[key] == nil {
		r.logs[key] = map[int32]report{}
		r.partitions.add(key.TopicID, key.Partition)
	}
	if old, ok := r.logs[key][broker]; ok && old.Log == next.Log && old.brokerEpoch == next.brokerEpoch {
		// The report is a repeat, so keep the first one with its timestamp. An election may measure
		// its wait for the other replicas from that timestamp, and a repeat must not restart the
		// wait.
		return
	}
	r.logs[key][broker] = next
}

// graceLeftMs returns how much longer the controller waits before it elects the given broker's
// replica. The wait gives other brokers time to start and report their logs. Their logs may be
// longer, with uncommitted records, or with records that this replica has lost unnoticed.
//
// The wait lasts one session timeout, counted from when the given broker was unfenced. If this
// controller does not know that time, it counts from when the broker reported its log.
func (r *reports) graceLeftMs(e env, broker int32, reported report) int64 {
	sinceMs, ok := r.unfencedMs[broker]
	if !ok {
		sinceMs = reported.sinceMs
	}
	return sinceMs + e.config.Int64("broker.session.timeout.ms") - e.nowMs
}

// forget discards a broker's log reports for the given replicas, which are its current ones.
// Reports about its former replicas stay in memory, but are ignored once its broker epoch changes.
func (r *reports) forget(broker int32, replicas partitionSet) {
	for topic, ids := range r.partitions.intersection(replicas) {
		for id := range ids.all() {
			delete(r.logs[ident.TopicIDPartition{TopicID: topic, Partition: id}], broker)
		}
	}
}

// prune forgets what brokers have reported about their logs of partitions that now have a leader,
// or were deleted.
func (r *reports) prune(image *metadata.Image) {
	for key := range r.logs {
		topic := image.TopicByID(key.TopicID)
		if topic == nil || topic.Partitions[key.Partition].Leader != metadata.NoLeader {
			delete(r.logs, key)
			r.partitions.remove(key.TopicID, key.Partition)
		}
	}
}

// neverReports reports whether b is a registered broker that does not support ReportLogs, such as a
// broker of Apache Kafka.
func neverReports(b *metadata.Broker) bool {
	return b != nil && b.Features[logreport.Feature].Max < 1
}

// validReport returns a broker's report about its replica. It returns false unless the report is
// from the current broker epoch and leader epoch, and the partition has no leader.
func (m *machine) validReport(at partitionAt, broker int32) (report, bool) {
	r, ok := m.soft.reports.logs[ident.TopicIDPartition{TopicID: at.topic.ID, Partition: at.id}][broker]
	b := m.hard.image.Broker(broker)
	return r, ok && b != nil && b.Epoch == r.brokerEpoch && at.p.Leader == metadata.NoLeader && at.p.LeaderEpoch == r.LeaderEpoch
}

// logOf returns what is known about the log of a replica.
func (m *machine) logOf(e env, at partitionAt, broker int32) replicaLog {
	if neverReports(m.hard.image.Broker(broker)) {
		return replicaLog{state: logNeverReported}
	}
	if isUnregistered(m.hard.image, at.p, broker) {
		return replicaLog{state: logLost}
	}
	r, ok := m.validReport(at, broker)
	if !ok {
		return replicaLog{state: logNotReported}
	}
	l := replicaLog{state: logUnreadable, graceOver: m.soft.reports.graceLeftMs(e, broker, r) <= 0}
	switch {
	case r.State == logreport.Present, r.State == logreport.Filling:
		l.filling = r.State == logreport.Filling || slices.Contains(at.p.Adding, broker)
		l.state, l.lastEpoch, l.endOffset = logPresent, r.LastEpoch, r.EndOffset
		l.holeEnd = r.HoleEnd
		l.epochs = r.Epochs
	case r.State == logreport.Lost, metadata.IsLostDir(at.p.Dir(broker)):
		// The replica has lost its log, or its broker has given up the log as damaged. Elections
		// need not wait for it. A broker gives up a damaged log only while another replica has all
		// records.
		l.state = logLost
	}
	return l
}

// reportLogs handles ReportLogs, gregor's own request in which a broker describes its logs. It
// elects the leaders that the reports make possible, and detects metadata that is older than the
// logs.
func (m *machine) reportLogs(e env, req *logreport.Request) decision {
	resp := req.ResponseKind().(*logreport.Response)
	resp.Tenure = m.tenure
	b, err := m.checkEpoch(req.BrokerID, req.BrokerEpoch)
	if err != nil {
		resp.ErrorCode = err.errorCode()
		return decision{reply: resp}
	}
	d := decision{splittable: true, reply: resp}
	d.records = m.noteTrashNews(b, req.Trash)
	var older olderMetadata
	seen := make(map[ident.TopicIDPartition]bool, len(req.Logs))
	for _, l := range req.Logs {
		at, ok := m.reportedPartition(e, b.ID, l)
		key := ident.TopicIDPartition{TopicID: l.TopicID, Partition: l.Partition}
		if !ok || seen[key] {
			continue
		}
		seen[key] = true
		if l.HighestEpoch > maxReportedEpoch {
			l.State, l.HighestEpoch = logreport.Unreadable, -1
		}
		switch {
		case l.HighestEpoch > at.p.LeaderEpoch:
			d.records = append(d.records, m.recoverAboveEpoch(at, l.HighestEpoch))
			older.partitions.add(at)
		case l.LeaderEpoch == at.p.LeaderEpoch && at.p.Leader == metadata.NoLeader:
			m.soft.reports.add(b.ID, report{l, b.Epoch, e.nowMs})
			d.records = m.afterReport(e, at, b, l).appendTo(d.records)
		}
	}
	next := m.hard.image.NextProducerID()
	if req.NextProducerID > next || older.partitions.count > 0 {
		older.nextProducerID = max(next, min(req.NextProducerID, maxReportedProducerID)) + metadata.ProducerIDMargin
		if older.nextProducerID > next { // false only if the addition has overflowed
			// Raise the next producer id before the other records can elect leaders. Otherwise a
			// new producer could write to those leaders with an id that is already in use.
			raise := &metadata.ProducerIdsRecord{BrokerID: b.ID, BrokerEpoch: b.Epoch, NextProducerID: older.nextProducerID}
			d.records = append([]metadata.Record{raise}, d.records...)
		}
		d.warnings = append(d.warnings, older.warning(b.ID))
	}
	return d
}

// reportedPartition looks up the partition to which a broker's reported log l belongs. It returns
// false if the metadata assigns no such replica to the broker.
func (m *machine) reportedPartition(e env, broker int32, l logreport.Log) (partitionAt, bool) {
	topic := m.hard.image.TopicByID(l.TopicID)
	if topic == nil {
		return partitionAt{}, false
	}
	at, ok := m.at(e, topic, l.Partition)
	return at, ok && at.p.IsReplica(broker)
}

// afterReport returns the change to a partition after a broker has reported the state of its
// replica. The controller normally keeps such reports only in memory. It writes to the metadata in
// two cases:
//   - The replica's log is lost. After a failover, the next controller must know of the loss before
//     it unfences the broker.
//   - The replica has all records, and its broker is shutting down. The controller stores the
//     replica's end offset. If the broker's disk never returns, that offset shows whether another
//     replica has all records.
func (m *machine) afterReport(e env, at partitionAt, b *metadata.Broker, l logreport.Log) *partitionChange {
	if l.State == logreport.Lost {
		c := m.withoutReplica(e, at, b.ID)
		c.unclean, c.notLast = b.ID, b.ID
		return c
	}
	c := m.changeOf(e, at)
	if b.ShuttingDown && l.State == logreport.Present && isKnownComplete(at.p, b.ID) {
		c.editDeparture(b.ID, func(d *metadata.Departure) {
			if !d.HasEnd() {
				d.EndOffset, d.LastEpoch, d.LeaderEpoch = l.EndOffset, l.LastEpoch, l.LeaderEpoch
			}
		})
	}
	return c
}

// recoverAboveEpoch is called when a replica's log contains a leader epoch that the metadata has
// not reached, so the metadata must be outdated. It returns a record with two effects:
//   - The partition's leader epoch jumps above the log's. Only a PartitionRecord can raise the
//     epoch by more than one.
//   - The ISR is no longer trusted. The next leader is elected by comparing the replicas' logs.
func (m *machine) recoverAboveEpoch(at partitionAt, epoch int32) *metadata.PartitionRecord {
	r := at.p.Record(at.topic.ID, at.id)
	ForRecovery(m.hard.image, r)
	r.LeaderEpoch = epoch + leaderEpochMargin
	r.PartitionEpoch++
	return r
}

// electReported retries the elections of the leaderless partitions whose replicas have reported
// their logs. Such an election can become possible when a broker is fenced, or when the grace
// period for absent brokers ends. nextMs is the time until the next grace period ends.
func (m *machine) electReported(e env) (records []metadata.Record, nextMs int64) {
	m.soft.reports.prune(m.hard.image)
	nextMs = math.MaxInt64
	for at := range m.partitions(e, m.soft.reports.partitions) {
		records = m.changeOf(e, at).appendTo(records)
		for broker, r := range m.soft.reports.logs[ident.TopicIDPartition{TopicID: at.topic.ID, Partition: at.id}] {
			if left := m.soft.reports.graceLeftMs(e, broker, r); left > 0 {
				nextMs = min(nextMs, left)
			}
		}
	}
	return records, max(nextMs, int64(len(m.soft.reports.logs)/reportedPerMs))
}

// reportedPerMs limits how often the controller scans all leaderless partitions to retry their
// elections. Between two scans it pauses for at least one millisecond per reportedPerMs partitions.
// Retries that become due during the pause share one scan.
const reportedPerMs = 100

// errReportsMissing postpones an unclean election until running brokers have reported their logs.
// It is never sent to clients.
var errReportsMissing = standardError(kerr.EligibleLeadersNotAvailable)
