package controller

import (
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// brokerState is the state of a broker from the controller's view (KIP-631).
type brokerState int8

const (
	stateFenced brokerState = iota
	stateActive
	stateShuttingDown // controlled shutdown: its leaderships are being moved
	stateMayStop      // the broker may stop now
)

func stateOf(b *metadata.Broker) brokerState {
	switch {
	case b.Fenced:
		return stateFenced
	case b.ShuttingDown:
		return stateShuttingDown
	}
	return stateActive
}

// brokerHeartbeat handles BrokerHeartbeat. It renews the broker's session. It also fences or
// unfences the broker, or advances its controlled shutdown, as the request asks.
func (m *machine) brokerHeartbeat(e env, req *kmsg.BrokerHeartbeatRequest) decision {
	resp := req.ResponseKind().(*kmsg.BrokerHeartbeatResponse)
	// A delayed heartbeat of an earlier process must neither renew the session of its successor nor
	// unfence it. Each process has its own broker epoch.
	b, err := m.checkEpoch(req.BrokerID, req.BrokerEpoch)
	if err != nil {
		resp.ErrorCode = err.errorCode()
		return decision{reply: resp}
	}
	hungDirs := m.updateDiskFaults(b, req, resp)
	now := stateOf(b)
	next := m.nextState(b, now, req)
	var records []metadata.Record
	if next != now {
		switch next {
		case stateFenced:
			records = m.fence(e, b)
		case stateMayStop:
			if now != stateFenced {
				records = append(m.withoutBroker(e, b.ID, departureUpdate{planned: true}), fenceRecord(b))
			}
		case stateActive:
			records = m.unfence(e, b, dirsAmong(b, req.OfflineLogDirs))
		case stateShuttingDown:
			records = m.shutDown(e, b)
		}
	}
	if next == stateFenced || next == stateMayStop {
		delete(m.soft.sessions, b.ID)
	} else {
		it := m.soft.renew(b.ID, e.nowMs, req.CurrentMetadataOffset)
		it.noteBlock(logreport.ListenerBlocked(&req.UnknownTags), m.hard.image.Offset())
		it.unreached = logreport.UnreachedLeaders(&req.UnknownTags)
		if next == stateShuttingDown && (next != now || m.leads(b.ID)) {
			it.shutdownOffset = m.nextOffset() + int64(len(records)) - 1
		}
	}
	records = append(records, m.dirsOffline(e, b, req.OfflineLogDirs)...)
	// The next three steps may change partitions. They do not see the records collected so far, and
	// could overwrite an earlier change of the same partition. So each runs only if there are no
	// records yet. Otherwise a later heartbeat runs it.
	if hungDirs && len(records) == 0 {
		records = m.handleDiskFaults(e, b.ID)
	}
	if len(records) == 0 {
		records = m.replaceUnreachedLeaders(e, b.ID)
	}
	if len(records) == 0 {
		records = m.replaceBlockedLeader(e, b.ID)
	}
	if next != stateMayStop {
		records = append(records, m.cordon(b, req.CordonedLogDirs)...)
	}
	resp.IsCaughtUp = req.CurrentMetadataOffset >= b.Epoch
	resp.IsFenced = next == stateFenced || next == stateMayStop
	resp.ShouldShutdown = next == stateMayStop
	d := decision{records: records, splittable: true, reply: resp}
	// If the broker asks, tell it where the metadata log ends. This may append a no-op record,
	// whose commit proves that this controller is still the active one.
	//
	// If the metadata is in ZooKeeper, brokers ask ZooKeeper instead, because the no-op records
	// would pile up during a ZooKeeper outage.
	if !resp.IsFenced && logreport.AsksForMetadataEnd(&req.UnknownTags) && !e.config.OnZooKeeper() {
		logreport.SetMetadataEnd(&resp.UnknownTags, m.proveMetadataEnd(e, &d))
	}
	return d
}

// lost is called when a broker's process is known to have ended. It fences the broker, unless a new
// process has registered since.
func (m *machine) lost(e env, id int32, epoch int64) decision {
	b := m.hard.image.Broker(id)
	if b == nil || b.Epoch != epoch || b.Fenced {
		return decision{}
	}
	delete(m.soft.sessions, id)
	return decision{records: m.fence(e, b), splittable: true}
}

// nextState returns the state that a heartbeat leads to.
func (m *machine) nextState(b *metadata.Broker, now brokerState, req *kmsg.BrokerHeartbeatRequest) brokerState {
	switch now {
	case stateFenced:
		if req.WantShutdown {
			return stateMayStop
		}
		// Unfence the broker only once it has applied the metadata up to its own registration,
		// whose offset is the broker epoch. By then it knows that its previous process was removed
		// from the ISRs, so it cannot act on an old leadership.
		//
		// A broker that was shutting down stays fenced until it registers again.
		if !req.WantFence && !b.ShuttingDown && req.CurrentMetadataOffset >= b.Epoch {
			return stateActive
		}
	case stateActive:
		switch {
		case req.WantShutdown && (req.WantFence || !m.leads(b.ID)):
			return stateMayStop
		case req.WantShutdown:
			return stateShuttingDown
		case req.WantFence:
			return stateFenced
		}
	case stateShuttingDown:
		if m.leads(b.ID) {
			return now
		}
		// Wait until all active brokers know the new leaders. Otherwise they would keep fetching
		// from the stopped broker.
		if it := m.soft.sessions[b.ID]; it == nil || it.shutdownOffset <= m.soft.lowestOffset(m.hard) {
			return stateMayStop
		}
	}
	return now
}

// leads reports whether a broker leads any partition.
func (m *machine) leads(id int32) bool { return m.hard.leading[id] > 0 }

// fence returns the records that remove a broker from all ISRs and leaderships, and mark it as
// fenced.
//
// This is safe even if the broker still runs and believes that it leads. The new leader is in its
// ISR, so it can commit only messages that the new leader has fetched. It cannot shrink that ISR,
// because the controller refuses its stale leader epoch (see checkISR).
//
// The fencing record comes last, because the records may be committed in several batches. If the
// controller fails between two batches, the broker is still unfenced, so the next controller lets
// its session expire and finishes the work. In the opposite order, a fenced broker could stay
// leader forever.
func (m *machine) fence(e env, b *metadata.Broker) []metadata.Record {
	return append(m.withoutBroker(e, b.ID, departureUpdate{}), fenceRecord(b))
}

func fenceRecord(b *metadata.Broker) metadata.Record {
	return &metadata.BrokerRegistrationChangeRecord{BrokerID: b.ID, BrokerEpoch: b.Epoch, Fenced: 1}
}

// unfence returns the records that unfence a broker, and that elect it for leaderless partitions
// where it is eligible. failed lists the log directories that the same heartbeat reports as
// offline.
func (m *machine) unfence(e env, b *metadata.Broker, failed []metadata.UUID) []metadata.Record {
	records := []metadata.Record{&metadata.BrokerRegistrationChangeRecord{BrokerID: b.ID, BrokerEpoch: b.Epoch, Fenced: -1}}
	m.soft.reports.unfencedMs[b.ID] = e.nowMs
	isLive := func(id int32) bool { return id == b.ID || m.hard.isActive(id) }
	for at := range m.partitions(e, m.hard.leaderless.intersection(m.hard.replicasOn[b.ID])) {
		// Do not elect a replica in a directory that this heartbeat reports as failed. The image
		// still lists that directory as online. dirsOffline would not move the leadership away
		// either, because it handles each failure only once, and does not see this election.
		if slices.Contains(failed, at.p.Dir(b.ID)) {
			continue
		}
		c := m.changeOf(e, at)
		c.isLive, c.canLead = isLive, m.withDir(at.p, isLive)
		records = c.appendTo(records)
	}
	return records
}

func (m *machine) shutDown(e env, b *metadata.Broker) []metadata.Record {
	records := []metadata.Record{&metadata.BrokerRegistrationChangeRecord{BrokerID: b.ID, BrokerEpoch: b.Epoch, InControlledShutdown: 1}}
	return append(records, m.withoutBroker(e, b.ID, departureUpdate{planned: true})...)
}

// withoutBroker removes a broker from all its ISRs, and elects new leaders where it led.
func (m *machine) withoutBroker(e env, broker int32, news departureUpdate) []metadata.Record {
	var records []metadata.Record
	for at := range m.partitions(e, m.hard.replicasOn[broker]) {
		if at.p.InISR(broker) {
			c := m.withoutReplica(e, at, broker)
			c.news = news
			records = c.appendTo(records)
		}
	}
	return records
}

// withoutPrevious returns the records that remove a restarted broker from the ISRs and leaderships
// of its previous process. A replica that may have lost records is removed from the ELR as well
// (KIP-966). That applies to all replicas after an unclean shutdown, and to those whose log
// directory is missing.
func (m *machine) withoutPrevious(e env, start brokerStart) []metadata.Record {
	var records []metadata.Record
	id := start.broker
	for at := range m.partitions(e, m.hard.replicasOn[id]) {
		d, _ := at.p.Departure(id)
		if !at.p.InISR(id) && !slices.Contains(at.p.ELR, id) && lastLeader(at.p) != id && d.Incarnation.IsZero() {
			continue
		}
		c := m.withoutReplica(e, at, id)
		c.noteRestart(start)
		if !start.clean || !start.hasDir(at.p.Dir(id)) {
			m.markPossiblyIncomplete(c, start)
		}
		records = c.appendTo(records)
	}
	return records
}

// withoutReplica returns the change that removes a broker from the ISR of one partition.
func (m *machine) withoutReplica(e env, at partitionAt, broker int32) *partitionChange {
	c := m.changeOf(e, at)
	c.isLive = m.otherThan(broker)
	c.isr, c.canLead = without(at.p.ISR, broker), m.withDir(at.p, c.isLive)
	return c
}

func (m *machine) otherThan(broker int32) func(int32) bool {
	return func(id int32) bool { return id != broker && m.hard.isActive(id) }
}
