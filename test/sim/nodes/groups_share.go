package nodes

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The types of acknowledgements.
const (
	acceptRecord  int8 = 1
	releaseRecord int8 = 2
	rejectRecord  int8 = 3
)

// shareMember speaks ShareGroupHeartbeat, ShareFetch and ShareAcknowledge. It works on records for
// a while, at times longer than their lock lasts. It accepts most, releases or rejects some, and
// forgets a few.
type shareMember struct {
	*member
	epoch        int32
	subscribed   *subscription // the subscription last sent; nil after an error
	heartbeatDue time.Time
	inGroup      bool // the coordinator may consider this member joined
	assigned     []task
	sessions     map[string]*shareSession // by the address of the broker
	// fetcher holds the connections of the share sessions, so that a lost heartbeat does not end a
	// session.
	fetcher *groupClient
}

func newShareMember(m *member) *shareMember {
	fetcher := m.world.newGroupClient(m.port, m.random)
	fetcher.losesAnswer = m.client.losesAnswer
	return &shareMember{member: m, sessions: map[string]*shareSession{}, fetcher: fetcher}
}

// shareSession is a member's session at one broker. It ends with its connection.
type shareSession struct {
	broker     string
	epoch      int32
	partitions []task
	held       []*delivery
	accepted   *delivery // a record whose acceptance was confirmed; may be nil
}

func (m *shareMember) step() time.Duration {
	if m.paused.Load() {
		m.leaveGroup()
		m.idle.Store(true)
	} else if !time.Now().Before(m.heartbeatDue) {
		m.heartbeat()
	}
	wanted := map[string][]task{}
	for _, partition := range m.assigned {
		broker := m.world.metadata.Load().leaderOf(partition)
		wanted[broker] = append(wanted[broker], partition)
		if broker != "" && m.sessions[broker] == nil {
			m.sessions[broker] = &shareSession{broker: broker}
		}
	}
	for _, broker := range slices.Sorted(maps.Keys(m.sessions)) {
		s := m.sessions[broker]
		if m.running.Err() != nil {
			break
		}
		if len(wanted[broker]) > 0 {
			m.fetch(s, wanted[broker])
		} else {
			m.acknowledge(s)
		}
	}
	return 2 * retryPause
}

func (m *shareMember) heartbeat() {
	subscribed := m.subscription.Load()
	req := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: m.group.id, MemberID: m.name, MemberEpoch: m.epoch}
	if m.subscribed != subscribed {
		req.SubscribedTopicNames = subscribed.names
	}
	m.inGroup = true
	sent := time.Now()
	resp, err := askCoordinator[*kmsg.ShareGroupHeartbeatResponse](m.client, m.group.id, req)
	if err != nil {
		m.subscribed = nil
		if m.mustRejoin(err) {
			m.forgetGroup()
		}
		return
	}
	m.epoch = resp.MemberEpoch
	m.subscribed = subscribed
	m.heartbeatDue = sent.Add(time.Duration(resp.HeartbeatIntervalMillis) * time.Millisecond)
	if resp.Assignment != nil {
		m.assigned = nil
		for _, t := range resp.Assignment.TopicPartitions {
			m.assigned = append(m.assigned, tasksOf(t.TopicID, t.Partitions)...)
		}
	}
	m.own(m.assigned, sent)
}

func (m *shareMember) forgetGroup() {
	*m = shareMember{member: m.member, sessions: m.sessions, fetcher: m.fetcher}
	m.disown()
}

func (m *shareMember) leaveGroup() {
	if m.inGroup {
		m.forgetGroup()
		req := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: m.group.id, MemberID: m.name, MemberEpoch: leaveEpoch}
		_, _ = askCoordinator[*kmsg.ShareGroupHeartbeatResponse](m.client, m.group.id, req) // on failure, the session expires
	}
}

func (m *shareMember) leave() {
	for _, s := range m.sessions {
		m.endSession(s)
	}
	m.leaveGroup()
}

// endSession ends a share session by closing its connection. The member gives up its acquired
// records at once. The broker releases them only later, because the close takes at least minDelay
// to reach it.
func (m *shareMember) endSession(s *shareSession) {
	m.group.deliveries.drop(s.held)
	m.fetcher.client.disconnect(s.broker)
	delete(m.sessions, s.broker)
}

// fetch acquires more records with a ShareFetch request. The acknowledgements that are due go into
// the same request, or at random into a ShareAcknowledge request before it.
func (m *shareMember) fetch(s *shareSession, partitions []task) {
	if m.oneIn(2) && !m.acknowledge(s) {
		return
	}
	due := m.takeDue(s)
	req := m.fetchRequest(s, partitions, due)
	sent := time.Now()
	resp, err := askBroker[*kmsg.ShareFetchResponse](m.fetcher, s.broker, req)
	if !m.continues(s, err, resp.ErrorCode) {
		return
	}
	s.partitions = partitions
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			partition := task{topicID: t.TopicID, partition: p.Partition}
			m.acknowledged(s, due[partition], kerr.ErrorForCode(p.AcknowledgeErrorCode))
			m.receive(s, partition, &p, sent)
		}
	}
}

func (m *shareMember) fetchRequest(s *shareSession, partitions []task, due map[task][]*delivery) *kmsg.ShareFetchRequest {
	req := &kmsg.ShareFetchRequest{
		Version:           2,
		GroupID:           &m.group.id,
		MemberID:          &m.name,
		ShareSessionEpoch: s.epoch,
		MaxWaitMillis:     m.random.Int32N(2) * 200,
		MinBytes:          1,
		MaxBytes:          1 << 20,
		MaxRecords:        1 + m.random.Int32N(100),
		BatchSize:         10,
		ShareAcquireMode:  int8(m.random.IntN(2)),
	}
	named := slices.AppendSeq(slices.Clone(partitions), maps.Keys(due))
	slices.SortFunc(named, task.compare)
	for _, partition := range slices.Compact(named) {
		p := kmsg.ShareFetchRequestTopicPartition{Partition: partition.partition}
		for _, b := range acknowledgementBatches(due[partition]) {
			p.AcknowledgementBatches = append(p.AcknowledgementBatches, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch(b))
		}
		req.Topics = append(req.Topics, kmsg.ShareFetchRequestTopic{
			TopicID: partition.topicID, Partitions: []kmsg.ShareFetchRequestTopicPartition{p},
		})
	}
	for _, partition := range slices.Concat(s.partitions, slices.SortedFunc(maps.Keys(due), task.compare)) {
		if !slices.Contains(partitions, partition) {
			forgotten := kmsg.ShareFetchRequestForgottenTopicsData{TopicID: partition.topicID, Partitions: []int32{partition.partition}}
			req.ForgottenTopicsData = append(req.ForgottenTopicsData, forgotten)
		}
	}
	return req
}

// receive records the deliveries of a fetch. It ignores acquired offsets whose records are not in
// the response.
func (m *shareMember) receive(s *shareSession, partition task, p *kmsg.ShareFetchResponseTopicPartition, sent time.Time) {
	work := time.Duration(m.random.Int64N(int64(recordLock / 2)))
	if m.oneIn(15) {
		work += recordLock
	}
	records := maps.Collect(recordsOf(p.Records))
	for _, r := range p.AcquiredRecords {
		m.logf("acquires %d-%d of %v from %s, delivery %d", r.FirstOffset, r.LastOffset, partition, s.broker, r.DeliveryCount)
		for offset := r.FirstOffset; offset <= r.LastOffset; offset++ {
			if _, ok := records[offset]; !ok {
				m.world.violate("a record is skipped: %v acquires offset %d of %v, but does not get it", m, offset, partition)
			}
			d := &delivery{member: m.member, broker: s.broker, partition: partition, offset: offset, requested: sent}
			d.due = time.Now().Add(work)
			d.verdict = m.drawVerdict()
			m.group.deliveries.add(d)
			s.held = slices.DeleteFunc(s.held, d.isSameRecord)
			if s.accepted != nil && d.isSameRecord(s.accepted) { // redelivered after an offset reset
				s.accepted = nil
			}
			s.held = append(s.held, d)
		}
	}
}

// drawVerdict picks a random acknowledgement type for a record. It returns 0 if the member is never
// to acknowledge the record.
func (m *shareMember) drawVerdict() int8 {
	switch choice := m.random.IntN(40); {
	case choice == 0:
		return 0
	case choice < 3:
		return rejectRecord
	case choice < 7:
		return releaseRecord
	}
	return acceptRecord
}

// takeDue returns the records that are to be acknowledged now, in the order of their offsets. The
// member no longer holds them.
func (m *shareMember) takeDue(s *shareSession) map[task][]*delivery {
	due := map[task][]*delivery{}
	var kept []*delivery
	for _, d := range s.held {
		if d.verdict == 0 || time.Now().Before(d.due) {
			kept = append(kept, d)
		} else {
			due[d.partition] = append(due[d.partition], d)
		}
	}
	s.held = kept
	// Sometimes acknowledge an already accepted record a second time. The broker must still apply
	// the other acknowledgements in the request.
	if again := s.accepted; again != nil && len(due[again.partition]) > 0 && m.oneIn(3) {
		due[again.partition] = append(due[again.partition], again)
	}
	s.accepted = nil
	for _, partition := range slices.SortedFunc(maps.Keys(due), task.compare) {
		slices.SortFunc(due[partition], func(a, b *delivery) int { return cmp.Compare(a.offset, b.offset) })
		for _, b := range acknowledgementBatches(due[partition]) {
			m.logf("acknowledges %d-%d of %v as %v", b.FirstOffset, b.LastOffset, partition, b.AcknowledgeTypes)
		}
		m.group.deliveries.acknowledging(due[partition])
	}
	return due
}

func acknowledgementBatches(records []*delivery) (batches []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch) {
	for i, d := range records {
		if i == 0 || records[i-1].offset+1 != d.offset {
			batches = append(batches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{FirstOffset: d.offset})
		}
		b := &batches[len(batches)-1]
		b.LastOffset = d.offset
		b.AcknowledgeTypes = append(b.AcknowledgeTypes, d.verdict)
	}
	return batches
}

// acknowledge sends the acknowledgements that are due in a ShareAcknowledge request. It reports
// whether the share session is still valid.
func (m *shareMember) acknowledge(s *shareSession) bool {
	due := m.takeDue(s)
	if len(due) == 0 {
		return true
	}
	req := &kmsg.ShareAcknowledgeRequest{Version: 2, GroupID: &m.group.id, MemberID: &m.name, ShareSessionEpoch: s.epoch}
	for _, partition := range slices.SortedFunc(maps.Keys(due), task.compare) {
		p := kmsg.ShareAcknowledgeRequestTopicPartition{
			Partition: partition.partition, AcknowledgementBatches: acknowledgementBatches(due[partition]),
		}
		req.Topics = append(req.Topics, kmsg.ShareAcknowledgeRequestTopic{
			TopicID: partition.topicID, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{p},
		})
	}
	resp, err := askBroker[*kmsg.ShareAcknowledgeResponse](m.fetcher, s.broker, req)
	if !m.continues(s, err, resp.ErrorCode) {
		return false
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			m.acknowledged(s, due[task{topicID: t.TopicID, partition: p.Partition}], kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return true
}

// continues handles the outcome of a request, and reports whether its session is still valid.
// Errors of single partitions do not end a session.
func (m *shareMember) continues(s *shareSession, err error, sessionError int16) bool {
	if sessionError != 0 || err != nil && !isAnswer(err) {
		m.logf("ends its session: %v", err)
		m.endSession(s)
		return false
	}
	s.epoch++
	return true
}

func (m *shareMember) acknowledged(s *shareSession, records []*delivery, err error) {
	if len(records) == 0 {
		return
	}
	if err != nil {
		m.logf("cannot acknowledge records of %v: %v", records[0].partition, err)
	}
	m.group.deliveries.acknowledged(records, err)
	if last := records[len(records)-1]; err == nil && last.verdict == acceptRecord {
		s.accepted = last
	}
}
