package controller

import (
	"slices"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// dirsOffline removes replicas in failed log directories from their ISRs (KIP-858).
func (m *machine) dirsOffline(e env, b *metadata.Broker, offline [][16]byte) []metadata.Record {
	if len(offline) == 0 || !m.hard.image.HasDirectories() {
		return nil
	}
	var failed, online []metadata.UUID
	for _, dir := range b.Dirs {
		if slices.Contains(offline, [16]byte(dir)) {
			failed = append(failed, dir)
		} else {
			online = append(online, dir)
		}
	}
	if len(failed) == 0 {
		return nil
	}
	var records []metadata.Record
	for at := range m.partitions(e, m.hard.replicasOn[b.ID]) {
		if at.p.InISR(b.ID) && slices.Contains(failed, at.p.Dir(b.ID)) {
			records = m.withoutReplica(e, at, b.ID).appendTo(records)
		}
	}
	return append(records, &metadata.BrokerRegistrationChangeRecord{BrokerID: b.ID, BrokerEpoch: b.Epoch, LogDirs: online})
}

// withDir returns a stricter version of the canLead predicate. It also requires that the broker's
// log directory for p is online and not hung.
func (m *machine) withDir(p *metadata.Partition, canLead func(broker int32) bool) func(broker int32) bool {
	return func(id int32) bool {
		return canLead(id) && m.hard.image.Broker(id).IsOnlineDir(p.Dir(id)) && !m.isHung(p, id)
	}
}

// cordon records which log directories get no new replicas (KIP-1066).
func (m *machine) cordon(b *metadata.Broker, cordoned [][16]byte) []metadata.Record {
	if cordoned == nil {
		return nil
	}
	dirs := make([]metadata.UUID, len(cordoned))
	for i, dir := range cordoned {
		dirs[i] = dir
	}
	slices.SortFunc(dirs, func(a, b metadata.UUID) int { return slices.Compare(a[:], b[:]) })
	if slices.Equal(dirs, b.CordonedDirs) {
		return nil
	}
	return []metadata.Record{&metadata.BrokerRegistrationChangeRecord{BrokerID: b.ID, BrokerEpoch: b.Epoch, CordonedLogDirs: dirs}}
}

// assignReplicasToDirs handles AssignReplicasToDirs: a broker reports which directories hold its
// replicas (KIP-858).
func (m *machine) assignReplicasToDirs(e env, req *kmsg.AssignReplicasToDirsRequest) decision {
	resp := req.ResponseKind().(*kmsg.AssignReplicasToDirsResponse)
	b, err := m.checkEpoch(req.BrokerID, req.BrokerEpoch)
	if err != nil {
		return decision{reply: failAll(req, err)}
	}
	var records []metadata.Record
	for _, dir := range req.Directories {
		d := kmsg.NewAssignReplicasToDirsResponseDirectory()
		d.ID = dir.ID
		for _, t := range dir.Topics {
			topic := kmsg.NewAssignReplicasToDirsResponseDirectoryTopic()
			topic.TopicID = t.TopicID
			for _, p := range t.Partitions {
				result := kmsg.NewAssignReplicasToDirsResponseDirectoryTopicPartition()
				result.Partition = p.Partition
				r, err := m.assignDir(e, b, dir.ID, t.TopicID, p.Partition)
				result.ErrorCode = err.errorCode()
				if r != nil {
					records = append(records, r)
				}
				topic.Partitions = append(topic.Partitions, result)
			}
			d.Topics = append(d.Topics, topic)
		}
		resp.Directories = append(resp.Directories, d)
	}
	return decision{records: records, splittable: true, reply: resp}
}

func (m *machine) assignDir(e env, b *metadata.Broker, dir, topicID metadata.UUID, id int32) (metadata.Record, *apiError) {
	topic := m.hard.image.TopicByID(topicID)
	if topic == nil {
		return nil, standardError(kerr.UnknownTopicID)
	}
	at, ok := m.at(e, topic, id)
	if !ok {
		return nil, standardError(kerr.UnknownTopicOrPartition)
	}
	if !at.p.IsReplica(b.ID) {
		return nil, standardError(kerr.NotLeaderForPartition)
	}
	c := m.changeOf(e, at)
	wasLost := metadata.IsLostDir(at.p.Dir(b.ID))
	// The directory id UNASSIGNED is treated like LOST, because a broker sends it only to report a
	// lost replica.
	online := b.IsOnlineDir(dir) && !metadata.IsLostDir(dir)
	switch {
	case !online && at.p.InISR(b.ID): // directory offline or lost: remove the replica from the ISR
		c = m.withoutReplica(e, at, b.ID)
	// The lost replica is back online, and may be the only replica that can lead.
	case wasLost && online:
		canLead := c.canLead
		c.canLead = func(id int32) bool { return canLead(id) || id == b.ID && m.hard.isActive(id) }
	}
	if old := at.p.Dir(b.ID); neverReports(b) && old != dir && !old.IsReserved() && !b.IsOnlineDir(old) {
		// The replica's old directory is gone, and its broker has created the replica anew. That
		// broker does not report log end offsets, so the controller cannot tell how many records
		// are missing. So do not fall back to this replica as the partition's last known leader.
		c.notLast = b.ID
	}
	c.dir = func(id int32) metadata.UUID {
		if id == b.ID {
			return dir
		}
		return at.p.Dir(id)
	}
	c.logReplaced = metadata.IsLostDir(dir) && !wasLost
	if c.logReplaced && len(c.isr) > 0 {
		// The replica's log is lost, so remove the replica from the eligible leader replicas (ELR)
		// too. It must not be electable when its broker starts over with an empty log.
		c.unclean = b.ID
	}
	if r := c.record(); r != nil {
		return r, nil
	}
	return nil, nil
}

// defaultDir returns the log directory of a new replica if the broker has only one usable
// directory. Otherwise it returns DirUnassigned, and the broker reports its choice later (KIP-858).
func (m *machine) defaultDir(id int32) metadata.UUID {
	b := m.hard.image.Broker(id)
	if b == nil {
		return metadata.DirUnassigned
	}
	if open := difference(b.Dirs, b.CordonedDirs); len(open) == 1 {
		return open[0]
	}
	return metadata.DirUnassigned
}

// cordonedBrokers returns the ids of the brokers whose directories are all cordoned, in order.
func (m *machine) cordonedBrokers() (ids []int32) {
	for b := range m.hard.image.Brokers() {
		if b.IsCordoned() {
			ids = append(ids, b.ID)
		}
	}
	slices.Sort(ids)
	return ids
}
