package controller

import (
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The replicas on a hung disk are treated like those of a fenced broker: they leave their ISRs and cannot be elected, but they have lost
// nothing, and so become eligible leader replicas by the usual rules.
//
// Which disks hang is soft state, and each heartbeat repeats it. A controller that does not know it yet may elect such a replica. That
// costs time until the next heartbeat, but no records. If the disk returns during a failover, the reports of the replicas lead to the
// election.

// sickDisks are the directories that a broker's last heartbeat has named.
type sickDisks struct{ hung, full, exhausted []metadata.UUID }

// noteHungDirs stores the hung and the full directories of a heartbeat, and reports whether the broker has any or had any until now.
func (m *machine) noteHungDirs(b *metadata.Broker, req *kmsg.BrokerHeartbeatRequest, resp *kmsg.BrokerHeartbeatResponse) bool {
	hung := logreport.HungDirs(&req.UnknownTags)
	if len(b.Dirs) > 0 {
		logreport.SetHungDirs(&resp.UnknownTags, hung)
	}
	full, exhausted := logreport.FullDirs(&req.UnknownTags)
	now := sickDisks{hung: dirsAmong(b, hung), full: dirsAmong(b, full), exhausted: dirsAmong(b, exhausted)}
	if len(now.hung)+len(now.full) > 0 {
		m.soft.disks[b.ID] = now
		return true
	}
	_, had := m.soft.disks[b.ID]
	delete(m.soft.disks, b.ID)
	return had
}

func dirsAmong(b *metadata.Broker, named [][16]byte) (dirs []metadata.UUID) {
	for _, dir := range b.Dirs {
		if slices.Contains(named, [16]byte(dir)) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// isHung reports whether the disk of a broker's replica hangs.
func (m *machine) isHung(p *metadata.Partition, broker int32) bool {
	return slices.Contains(m.soft.disks[broker].hung, p.Dir(broker))
}

func (m *machine) isFull(p *metadata.Partition, broker int32) bool {
	return slices.Contains(m.soft.disks[broker].full, p.Dir(broker))
}

// blocksWrites reports whether a replica's disk is full, and the others in the ISR could take writes without it. Otherwise it stays,
// because it still serves reads. A leader of Apache Kafka would take it back at once.
func (m *machine) blocksWrites(at partitionAt, broker int32) bool {
	if !m.isFull(at.p, broker) {
		return false
	}
	canLead := m.withDir(at.p, m.hard.isActive)
	able := 0
	for _, id := range at.p.ISR {
		if neverReports(m.hard.image.Broker(id)) {
			return false
		}
		if canLead(id) && !m.isFull(at.p, id) {
			able++
		}
	}
	exhausted := slices.Contains(m.soft.disks[broker].exhausted, at.p.Dir(broker))
	return able >= logreport.NeededBesideFull(at.topic.Name, at.minISR, exhausted)
}

// followHungDirs takes a broker's replicas on hung or full disks out of their ISRs, and elects the others where there is no leader.
func (m *machine) followHungDirs(e env, broker int32) (records []metadata.Record) {
	for at := range m.partitions(e, m.hard.replicasOn[broker]) {
		if at.p.Leader == metadata.NoLeader {
			records = m.changeOf(e, at).appendTo(records)
			continue
		}
		if !at.p.InISR(broker) || !m.isHung(at.p, broker) && !m.blocksWrites(at, broker) {
			continue
		}
		r := m.withoutReplica(e, at, broker).record()
		if r.Leader == metadata.NoLeaderChange {
			// In a new epoch the leader forgets that the follower has caught up. Otherwise it would commit nothing without it for
			// replica.lag.time.max.ms, because the follower's broker is not fenced.
			r.Leader = at.p.Leader
		}
		records = append(records, r)
	}
	return records
}
