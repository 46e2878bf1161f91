package controller

import (
	"slices"

	"gregor/internal/logreport"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The replicas on a hung disk are treated like those of a fenced broker: they leave their ISRs and cannot be elected, but they have lost
// nothing, and so become eligible leader replicas by the usual rules.
//
// Which disks hang is soft state, and each heartbeat repeats it. A controller that does not know it yet may elect such a replica. That
// costs time until the next heartbeat, but no records. If the disk returns during a failover, the reports of the replicas lead to the
// election.

// noteHungDirs stores the hung directories of a heartbeat, and reports whether the broker has any or had any until now.
func (m *machine) noteHungDirs(b *metadata.Broker, req *kmsg.BrokerHeartbeatRequest, resp *kmsg.BrokerHeartbeatResponse) bool {
	had := len(m.soft.hungDirs[b.ID]) > 0
	delete(m.soft.hungDirs, b.ID)
	named := logreport.HungDirs(&req.UnknownTags)
	for _, dir := range b.Dirs {
		if slices.Contains(named, [16]byte(dir)) {
			m.soft.hungDirs[b.ID] = append(m.soft.hungDirs[b.ID], dir)
		}
	}
	if len(b.Dirs) > 0 {
		logreport.SetHungDirs(&resp.UnknownTags, named)
	}
	return had || len(m.soft.hungDirs[b.ID]) > 0
}

// isHung reports whether the disk of a broker's replica hangs.
func (m *machine) isHung(p *metadata.Partition, broker int32) bool {
	dirs := m.soft.hungDirs[broker]
	return len(dirs) > 0 && slices.Contains(dirs, p.Dir(broker))
}

// followHungDirs takes a broker's replicas on hung disks out of their ISRs, and elects the others where there is no leader.
func (m *machine) followHungDirs(e env, broker int32) (records []metadata.Record) {
	for at := range m.partitions(e, m.hard.replicasOn[broker]) {
		if at.p.Leader == metadata.NoLeader {
			records = m.changeOf(e, at).appendTo(records)
			continue
		}
		if !at.p.InISR(broker) || !m.isHung(at.p, broker) {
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
