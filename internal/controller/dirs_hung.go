package controller

import (
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Replicas on a hung disk are treated like the replicas of a fenced broker: they leave their ISRs
// and cannot be elected. They have lost nothing, so they join the ELR by the usual rules.
//
// Brokers list their hung disks in every heartbeat, and the controller keeps the lists only in
// memory. This has two effects in a controller failover:
//   - The new controller may elect a replica on a hung disk before it gets a heartbeat. That stalls
//     the partition until the next heartbeat, but loses no records.
//   - If a disk recovers meanwhile, the new controller never sees the change. The broker's
//     ReportLogs requests then trigger the elections for its leaderless partitions.

// diskFaults contains the log directories that a broker's last heartbeat has reported as hung or
// full.
type diskFaults struct{ hung, full, exhausted []metadata.UUID }

// updateDiskFaults stores the hung and the full directories that a heartbeat reports. It returns
// true if this heartbeat or the previous heartbeat reported any.
func (m *machine) updateDiskFaults(b *metadata.Broker, req *kmsg.BrokerHeartbeatRequest, resp *kmsg.BrokerHeartbeatResponse) bool {
	hung := logreport.HungDirs(&req.UnknownTags)
	if len(b.Dirs) > 0 {
		logreport.SetHungDirs(&resp.UnknownTags, hung)
	}
	full, exhausted := logreport.FullDirs(&req.UnknownTags)
	now := diskFaults{hung: dirsAmong(b, hung), full: dirsAmong(b, full), exhausted: dirsAmong(b, exhausted)}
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

// blocksWrites reports whether a replica should leave the ISR because its disk is full. A full
// replica still serves reads, so it leaves only if both of these hold:
//   - The rest of the ISR could accept writes without it.
//   - No broker in the ISR runs Apache Kafka. As leader, that broker would add the replica back at
//     once.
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

// handleDiskFaults removes a broker's replicas on hung or full disks from their ISRs. It also
// attempts elections for the broker's leaderless partitions, because a disk may have recovered.
func (m *machine) handleDiskFaults(e env, broker int32) (records []metadata.Record) {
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
			// A follower is leaving the ISR. The leader would still hold back the high watermark
			// for it, for up to replica.lag.time.max.ms, because it is unfenced and has recently
			// caught up. So elect the same leader again: in the new leader epoch, it forgets the
			// follower's progress.
			r.Leader = at.p.Leader
		}
		records = append(records, r)
	}
	return records
}
