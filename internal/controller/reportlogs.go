package controller

import (
	"math"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
)

// When the metadata is older than the logs, it has forgotten epochs and producer ids that appear in no log: clients and brokers that
// are down may know them. So the new values are far above the reported ones.
const (
	leaderEpochMargin = 1000
	producerIDMargin  = metadata.ProducerIDMargin

	// Higher values come only from damaged files. Following them would leave no room for later epochs and ids.
	maxReportedEpoch      = math.MaxInt32 - 1<<24
	maxReportedProducerID = 1 << 62
)

// reports are the logs that brokers have reported. They are soft state: after a failover the brokers send them again.
//
// A report counts only for the broker epoch and the leader epoch in which it was made. In that time the log cannot change: the
// process is the same, and there is no leader to append or to fetch from.
type reports struct {
	partitions partitionSet // the keys of logs, to visit them in order
	logs       map[partitionID]map[int32]report
	unfencedMs map[int32]int64 // when this controller has last unfenced each broker
}

type partitionID struct {
	topic metadata.UUID
	index int32
}

type report struct {
	logreport.Log
	brokerEpoch int64
	sinceMs     int64
}

func (r *reports) add(broker int32, next report) {
	key := partitionID{next.TopicID, next.Partition}
	if r.logs[key] == nil {
		r.logs[key] = map[int32]report{}
		r.partitions.add(key.topic, key.index)
	}
	if old, ok := r.logs[key][broker]; ok && old.Log == next.Log && old.brokerEpoch == next.brokerEpoch {
		return // a repetition does not begin the grace again
	}
	r.logs[key][broker] = next
}

func (r *reports) noteUnfenced(broker int32, nowMs int64) {
	if r.unfencedMs == nil {
		r.unfencedMs = map[int32]int64{}
	}
	r.unfencedMs[broker] = nowMs
}

// graceLeftMs returns how much longer a reported replica waits for brokers that the election does not need. These may have records that
// were not committed, or that the others have lost unnoticed. Brokers often start together, so they get one session timeout from the
// moment at which this one was unfenced. If another controller has done that, the time counts from the report.
func (r *reports) graceLeftMs(e env, broker int32, reported report) int64 {
	sinceMs, ok := r.unfencedMs[broker]
	if !ok {
		sinceMs = reported.sinceMs
	}
	return sinceMs + e.config.Int64("broker.session.timeout.ms") - e.nowMs
}

// forget removes the reports of a broker about its replicas. Those about former replicas end with its broker epoch.
func (r *reports) forget(broker int32, replicas partitionSet) {
	for topic, ids := range r.partitions.intersection(replicas) {
		for id := range ids.all() {
			delete(r.logs[partitionID{topic, id}], broker)
		}
	}
}

// prune removes the reports about partitions that have a leader or were deleted.
func (r *reports) prune(image *metadata.Image) {
	for key := range r.logs {
		topic := image.TopicByID(key.topic)
		if topic == nil || topic.Partitions[key.index].Leader != metadata.NoLeader {
			delete(r.logs, key)
			r.partitions.remove(key.topic, key.index)
		}
	}
}

// neverReports reports whether a broker is registered as one that sends no reports.
func neverReports(b *metadata.Broker) bool {
	return b != nil && b.Features[logreport.Feature].Max < 1
}

// validReport returns the report of a replica if it still counts.
func (m *machine) validReport(at partitionAt, broker int32) (report, bool) {
	r, ok := m.soft.reports.logs[partitionID{at.topic.ID, at.id}][broker]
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
		// A broker declares a damaged replica lost only while another one has all records, so nobody waits for it.
		l.state = logLost
	}
	return l
}

// reportLogs handles ReportLogs.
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
	resp.TookTrash = !req.Trash.IsEmpty()
	var older olderMetadata
	seen := make(map[partitionID]bool, len(req.Logs))
	for _, l := range req.Logs {
		at, ok := m.reportedPartition(e, b.ID, l)
		key := partitionID{l.TopicID, l.Partition}
		if !ok || seen[key] {
			continue
		}
		seen[key] = true
		if l.HighestEpoch > maxReportedEpoch {
			l.State, l.HighestEpoch = logreport.Unreadable, -1
		}
		switch {
		case l.HighestEpoch > at.p.LeaderEpoch:
			d.records = append(d.records, m.aboveEpoch(at, l.HighestEpoch))
			older.partitions.add(at)
		case l.LeaderEpoch == at.p.LeaderEpoch && at.p.Leader == metadata.NoLeader:
			m.soft.reports.add(b.ID, report{l, b.Epoch, e.nowMs})
			d.records = m.afterReport(e, at, b, l).appendTo(d.records)
		}
	}
	next := m.hard.image.NextProducerID()
	if req.NextProducerID > next || older.partitions.count > 0 {
		older.nextProducerID = max(next, min(req.NextProducerID, maxReportedProducerID)) + producerIDMargin
		if older.nextProducerID > next { // no overflow
			// This comes first: no partition may get a leader while producer ids can repeat.
			raise := &metadata.ProducerIdsRecord{BrokerID: b.ID, BrokerEpoch: b.Epoch, NextProducerID: older.nextProducerID}
			d.records = append([]metadata.Record{raise}, d.records...)
		}
		d.warnings = append(d.warnings, older.warning(b.ID))
	}
	return d
}

// reportedPartition returns the partition of a report, or false if the broker has no such replica.
func (m *machine) reportedPartition(e env, broker int32, l logreport.Log) (partitionAt, bool) {
	topic := m.hard.image.TopicByID(l.TopicID)
	if topic == nil {
		return partitionAt{}, false
	}
	at, ok := m.at(e, topic, l.Partition)
	return at, ok && at.p.IsReplica(broker)
}

// afterReport returns the change that a report leads to. That a log is lost goes into the records, because the next controller may
// unfence the broker before it has the report.
//
// So does the end of a complete log whose broker is stopping. If its disk never returns, that shows whether another replica has as much.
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

// aboveEpoch returns the record for a partition whose metadata is older than a log. What the metadata says about the ISR is outdated,
// so the partition goes into recovery. Only a PartitionRecord can raise the leader epoch by more than one.
func (m *machine) aboveEpoch(at partitionAt, epoch int32) *metadata.PartitionRecord {
	r := at.p.Record(at.topic.ID, at.id)
	ForRecovery(m.hard.image, r)
	r.LeaderEpoch = epoch + leaderEpochMargin
	r.PartitionEpoch++
	return r
}

// electReported elects the leaders that have become possible because time has passed, or a broker was fenced. It also returns in how
// many milliseconds the next grace ends.
func (m *machine) electReported(e env) (records []metadata.Record, nextMs int64) {
	m.soft.reports.prune(m.hard.image)
	nextMs = math.MaxInt64
	for at := range m.partitions(e, m.soft.reports.partitions) {
		records = m.changeOf(e, at).appendTo(records)
		for broker, r := range m.soft.reports.logs[partitionID{at.topic.ID, at.id}] {
			if left := m.soft.reports.graceLeftMs(e, broker, r); left > 0 {
				nextMs = min(nextMs, left)
			}
		}
	}
	return records, max(nextMs, int64(len(m.soft.reports.logs)/reportedPerMs))
}

// reportedPerMs limits how many partitions electReported visits for the sake of graces. The grace of each broker ends at another time, and
// each call visits all partitions that wait.
const reportedPerMs = 100

// errReportsMissing stops an unclean election for a moment. Clients never see it: see decision.awaitsReports.
var errReportsMissing = standardError(kerr.EligibleLeadersNotAvailable)
