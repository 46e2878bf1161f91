package group

// scheduleExpiry schedules the next check for expired offsets. The check then repeats every
// offsets.retention.check.interval.ms.
func (m *Machine) scheduleExpiry(at int64) { m.timers.schedule(&m.expiry, at, m.expire) }

// expire deletes expired offsets, and empty groups without offsets. If there are many groups, it
// works in steps, with other events in between.
func (m *Machine) expire() {
	visit := func(id string) int {
		g, e := m.offsetsOf(id), m.epochGroups[id]
		if g == nil || e != nil && e.kind == Share { // share groups do not expire
			return 0
		}
		m.out.Divisible = true
		m.expireGroup(g)
		return m.offsets[id].count()
	}
	m.forEachGroup(visit, func() { m.scheduleExpiry(m.now + m.config().OffsetsRetentionCheckMs) })
}

func (m *Machine) expireGroup(g *group) {
	since, ok := g.retainedSince()
	if !ok {
		return
	}
	retentionMs := m.config().OffsetsRetentionMs
	kept, reads := false, m.reads(g)
	for topic, partitions := range m.offsets[g.id] {
		for p, s := range partitions {
			if s.latest == nil {
				continue
			}
			if !s.latest.expired(m.retentionNowMs(), retentionMs, since) || reads(topic) ||
				m.inOpenTxn(place{g.id, topic, p}) || m.isKeptByTrash(topic, s.latest) {
				kept = true
				continue
			}
			m.out.Append(offsetTombstone(g.id, topic, p))
		}
	}
	if !kept && m.isEmpty(g) && len(m.inTransactions[g.id]) == 0 && len(g.live.pendingIDs) == 0 {
		m.eraseEmptyGroup(g.id)
	}
}

// retentionNowMs returns the current time for the purpose of expiring offsets. It is the wall-clock
// time, capped at the time of this coordinator's election plus the monotonic time elapsed since. So
// a clock that is set forward by mistake deletes no offsets.
func (m *Machine) retentionNowMs() int64 {
	return min(m.wallMs, m.electedAt.WallMs+m.now+m.stalls.lostMs-m.electedAt.MonotonicMs)
}

// retainedSince returns when the retention period of the group's offsets started, which is normally
// when the group became empty (KIP-211). ok is false if no offset may expire.
//
// A result of -1 means that each offset's period starts at its commit. That applies to consumers
// that assign partitions themselves, to topics that the group no longer subscribes to, and to old
// group records without a timestamp.
func (g *group) retainedSince() (ms int64, ok bool) {
	l := g.live
	switch {
	case l.protocolType == "":
		return -1, true
	case l.state == Empty:
		return l.timestampMs, true
	case l.state == Stable && l.usesConsumerProtocol() && l.topics != nil:
		return -1, true
	}
	return 0, false
}

// expired reports whether an offset has expired. If the client committed it with its own retention
// time (OffsetCommit v2 to v4), that time applies instead of retentionMs.
func (o *offset) expired(now, retentionMs, since int64) bool {
	if o.expiresMs != -1 {
		return now >= o.expiresMs
	}
	if since == -1 {
		since = o.committedMs
	}
	return now-since >= retentionMs
}
