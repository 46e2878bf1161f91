package fetcher

import (
	"container/heap"
	"errors"
	"fmt"
	"runtime"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/health"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Machine is the state machine that fetches a set of partitions from one leader. It has no
// connection and reads no clock. The caller gets requests from Next, sends them in that order, and
// passes the responses to Received in the same order.
//
// It uses fetch sessions (KIP-227), so a request lists only the partitions whose position has
// changed. If something changes during a long poll, the Machine sends a second request, which makes
// a gregor leader answer the first request at once. If the session is a stream, more requests wait.
type Machine struct {
	o      *Options
	broker int32
	cores  int
	// diskDone reports the end of a partition's work in the background, from any goroutine. The
	// fetch loop then calls Machine.continued.
	diskDone func(*followedPartition, error)

	parts map[ident.TopicIDPartition]*followedPartition
	// byName holds the same partitions by topic name, for responses without topic ids.
	byName map[ident.TopicPartition]*followedPartition
	// changed lists the partitions whose positions the next fetch must carry.
	changed []*followedPartition
	// forget lists the partitions that the next fetch removes from the session.
	forget []*followedPartition
	paused pauseHeap
	// asking lists the partitions that wait to send an offset or epoch lookup.
	asking []*followedPartition
	// working counts the partitions whose work in the background has not been reported yet.
	working int
	// workingWait limits the next long poll while there is such work; see limitLongPoll.
	workingWait time.Duration

	session     int32 // session is the id of the fetch session, or 0.
	epoch       int32 // epoch is the session epoch of the next fetch.
	brokerEpoch int64 // brokerEpoch is the broker epoch that the last fetch carried.
	sequence    uint64
	sent        []sentRequest
	stream      stream
	writes      []write // memory for the appends of one response
	// listedTopics and listed are the memory for the topics and partitions of one request.
	listedTopics []kmsg.FetchRequestTopic
	listed       []kmsg.FetchRequestTopicPartition

	lastFailure   string // lastFailure is the error that was logged last, at lastFailureAt.
	lastFailureAt time.Time
}

// sentRequest is a request without a response yet.
type sentRequest struct {
	sequence uint64
	at       time.Time
	full     bool  // full is set for a fetch that opens a session.
	session  int32 // session is the session id that the fetch carried.
	// asked lists the partitions of a ListOffsets or OffsetForLeaderEpoch request. It is nil for a
	// fetch.
	asked    []*followedPartition
	question fetchState // question identifies the offset or epoch that was asked for.
}

// followedPartition is the fetch state of one Follower.
type followedPartition struct {
	f           Follower
	key         ident.TopicIDPartition
	name        ident.TopicPartition
	leaderEpoch int32

	state fetchState
	// Position is the fetch position that was last sent to the leader, or that the next fetch will
	// send.
	Position
	leaderHW    int64 // leaderHW is the leader's high watermark, or UnknownHighWatermark.
	leaderStart int64
	inSession   bool
	queued      bool // queued is set while the partition is in Machine.changed.
	// sequence identifies the request that carried Position, or that opened a flowing partition.
	sequence uint64
	// flowing is set from the request that opens the partition in a stream, for as long as the
	// follower appends every answer. Later positions only confirm.
	flowing bool
	// isPrefix is set once an answer since the opening has shown that the log is a prefix of the
	// leader's log. Before that, the log may yet be truncated.
	isPrefix bool
	opened   int64 // opened is the offset at which a flowing partition was opened.
	// answeredIn is the sequence number of the last request whose response was applied.
	answeredIn uint64

	movedToTier bool // movedToTier is set after OFFSET_MOVED_TO_TIERED_STORAGE.
	// tierStart collects the leader's answers after OFFSET_MOVED_TO_TIERED_STORAGE. They tell the
	// follower at which offset to restart its local log.
	tierStart TierStart

	failures int
	until    time.Time // until is the end of the current pause.
	at       int       // at is the index in Machine.paused, or -1.
}

type fetchState int8

const (
	fetchReady      fetchState = iota
	fetchPaused                // waits for the end of a backoff, throttle or sync
	fetchAskEnd                // waits for the leader's log end
	fetchAskStart              // waits for the leader's log start
	fetchAskPending            // waits for the leader's first offset that is not copied to the remote tier
	// fetchAskLocal waits for the leader's local log start offset.
	fetchAskLocal
	fetchAskEpoch // waits for the epoch of the record before the new position
	// fetchAwaitsDisk waits for work in the background, such as a truncation.
	fetchAwaitsDisk
	fetchStopped // not fetched in this leader epoch any more
)

// initialFetchEpoch is the session epoch of a full fetch, which asks the leader for a new session.
const initialFetchEpoch int32 = 0

func newMachine(o *Options, broker int32) *Machine {
	return &Machine{
		o:      o,
		broker: broker,
		cores:  runtime.GOMAXPROCS(0),
		parts:  make(map[ident.TopicIDPartition]*followedPartition),
		byName: make(map[ident.TopicPartition]*followedPartition),
	}
}

// add starts to fetch for a follower. It replaces an earlier follower of the same partition.
func (m *Machine) add(f Follower, now time.Time) {
	if !f.IsCurrent() {
		return // The replica's role has changed again; f must not replace a newer follower.
	}
	a := f.Assignment()
	if old := m.parts[a.ID]; old != nil {
		if old.f == f {
			return
		}
		m.stop(old)
	}
	fp := &followedPartition{f: f, key: a.ID, name: a.Name, leaderEpoch: a.LeaderEpoch, at: -1, leaderHW: UnknownHighWatermark}
	m.parts[fp.key] = fp
	m.byName[fp.name] = fp
	m.queuePosition(fp, now)
}

// remove stops following a partition, if it is followed.
func (m *Machine) remove(f Follower) {
	if fp := m.parts[f.Assignment().ID]; fp != nil && fp.f == f {
		m.stop(fp)
		delete(m.parts, fp.key)
		if m.byName[fp.name] == fp {
			delete(m.byName, fp.name)
		}
	}
}

// keyOf looks up a followed partition by name, for responses that have no topic ids. It returns the
// zero value if the partition is not followed.
func (m *Machine) keyOf(topic string, partition int32) ident.TopicIDPartition {
	if fp := m.byName[ident.TopicPartition{Topic: topic, Partition: partition}]; fp != nil {
		return fp.key
	}
	return ident.TopicIDPartition{}
}

// leave removes a partition from the fetch session and from the heap of paused partitions.
func (m *Machine) leave(fp *followedPartition) {
	fp.flowing = false
	if fp.at >= 0 {
		heap.Remove(&m.paused, fp.at)
	}
	if fp.inSession {
		fp.inSession = false
		m.forget = append(m.forget, fp)
	}
}

// queuePosition reads the follower's position, and queues it for the next fetch, so that the leader
// starts anew from there. It pauses the partition instead if the follower asks for a delay.
func (m *Machine) queuePosition(fp *followedPartition, now time.Time) {
	fp.flowing = false
	if !m.readPosition(fp, now) {
		return
	}
	if fp.Next > fp.Offset {
		m.awaitSettled(fp)
		return
	}
	m.queueUnlessDelayed(fp, now)
}

// confirm reads the position of a flowing partition, and queues it for the next fetch if it is new.
func (m *Machine) confirm(fp *followedPartition, now time.Time) {
	before := fp.Position
	switch {
	case !m.readPosition(fp, now), fp.state == fetchPaused:
	case fp.Steps:
		m.queuePosition(fp, now)
	case fp.Offset != before.Offset || fp.Start != before.Start:
		m.queueUnlessDelayed(fp, now)
		// The records that are on their way are appended even during a pause. To drop them would
		// waste the link, and hide their bytes from the throttle.
		fp.flowing = true
	}
}

// readPosition updates fp.Position, and reports whether it could. Otherwise the partition waits.
func (m *Machine) readPosition(fp *followedPartition, now time.Time) bool {
	at, err := fp.f.Position()
	switch {
	case errors.Is(err, ErrMustWait):
		m.awaitSettled(fp)
	case err != nil:
		m.fail(fp, err, now)
	default:
		fp.Position = at
	}
	return err == nil
}

func (m *Machine) queueUnlessDelayed(fp *followedPartition, now time.Time) {
	if pause := fp.f.FetchDelay(fp.Offset, fp.leaderHW); pause > 0 {
		// To open the partition again sooner would drop the records that are still on their way.
		if fp.flowing && fp.Offset < fp.leaderHW {
			pause = max(pause, m.stream.roundTrip.estimate()*5/4)
		}
		m.pauseUntil(fp, now.Add(pause))
		return
	}
	if fp.at >= 0 {
		heap.Remove(&m.paused, fp.at)
	}
	fp.state = fetchReady
	if !fp.queued {
		fp.queued = true
		m.changed = append(m.changed, fp)
	}
}

// endDelay resumes a partition that is paused, unless the pause follows a failure.
func (m *Machine) endDelay(f Follower, now time.Time) {
	if fp := m.parts[f.Assignment().ID]; fp != nil && fp.f == f && fp.state == fetchPaused && fp.failures == 0 {
		m.queuePosition(fp, now)
	}
}

// flushed confirms the records of a flowing partition that have reached the disk.
func (m *Machine) flushed(f Follower, now time.Time) {
	fp := m.parts[f.Assignment().ID]
	// The flush may belong to the replica's previous role, and come before the leader's first
	// answer. The follower must not adopt a high watermark then.
	if fp == nil || fp.f != f || !fp.flowing || !fp.isPrefix {
		return
	}
	// The log has adopted the leader's offsets only as far as its records were on the disk.
	if err := f.AppendFetched(Fetched{HighWatermark: fp.leaderHW, LogStart: fp.leaderStart}, WaitForNothing); err != nil {
		m.fail(fp, err, now)
		return
	}
	m.confirm(fp, now)
}

// minFetchPause is the pause after a partition's first failed fetch. It is short, because producers
// with acks=all wait meanwhile, and the cause is usually brief: the new leader has not yet learned
// of its election.
const minFetchPause = 10 * time.Millisecond

// fail pauses a failed partition with exponential backoff, or stops it if a retry cannot help.
func (m *Machine) fail(fp *followedPartition, err error, now time.Time) {
	cause := m.o.Classify(err)
	switch cause {
	case RoleEnded:
		m.stop(fp)
		return
	case DiskHung:
		m.pauseUntil(fp, now.Add(m.o.Config().Backoff))
		return
	case DirOffline:
		m.stop(fp)
		m.o.Logger.Error("stopped fetching for a replica: its log directory is offline",
			"topic", fp.name.Topic, "partition", fp.name.Partition, "error", err.Error())
		return
	}
	pause := backoff.Doubled(minFetchPause, m.o.Config().Backoff, fp.failures)
	fp.failures++
	m.o.Failures.Note(health.ReplicationFailed, fp.name.String(), fmt.Sprintf("from broker %d at offset %d: %v", m.broker, fp.Offset, err))
	m.pauseUntil(fp, now.Add(pause))
	if cause == DiskFull {
		return // A full disk is logged once for the directory, and not for each replica.
	}
	if fp.failures > quietFailures || cause != Transient && !isLeaderChange(err) {
		m.logFailure(fp, err, now, pause)
	}
}

// forgetFailures resets a partition's backoff, and clears its health problem.
func (m *Machine) forgetFailures(fp *followedPartition) {
	if fp.failures > 0 {
		fp.failures = 0
		m.o.Failures.Clear(health.ReplicationFailed, fp.name.String())
	}
}

// pauseUntil takes a partition out of the fetch session until the given time.
func (m *Machine) pauseUntil(fp *followedPartition, until time.Time) {
	m.leave(fp)
	fp.state, fp.until = fetchPaused, until
	heap.Push(&m.paused, fp)
}

// quietFailures is the number of consecutive fetch errors of a partition that are not logged. It
// applies only to errors that are normal during a leader change. With the backoff, it covers about
// 2.5 seconds.
const quietFailures = 8

// failureInterval is the minimum time between two log messages about the same failure. Many
// partitions often fail for the same reason.
const failureInterval = 30 * time.Second

func (m *Machine) logFailure(fp *followedPartition, err error, now time.Time, pause time.Duration) {
	if m.lastFailure == err.Error() && now.Sub(m.lastFailureAt) < failureInterval {
		return
	}
	m.lastFailure, m.lastFailureAt = err.Error(), now
	m.o.Logger.Warn("fetching for a replica failed; trying again",
		"topic", fp.name.Topic, "partition", fp.name.Partition, "leader", m.broker, "offset", fp.Offset,
		"error", err.Error(), "retry_in", pause, "failing_partitions", len(m.paused))
}

// isLeaderChange reports whether a fetch error may just mean that the partition has a new leader.
func isLeaderChange(err error) bool {
	code, _ := errors.AsType[*kerr.Error](err)
	return code == kerr.NotLeaderForPartition || code == kerr.UnknownLeaderEpoch || code == kerr.FencedLeaderEpoch ||
		code == kerr.UnknownTopicID || code == kerr.UnknownTopicOrPartition
}

// stop ends the fetches of a partition in this leader epoch.
func (m *Machine) stop(fp *followedPartition) {
	m.forgetFailures(fp)
	m.leave(fp)
	fp.state = fetchStopped
}

// HasWork reports whether there is anything to fetch, now or after a pause.
func (m *Machine) HasWork() bool {
	for _, fp := range m.parts {
		if fp.state != fetchStopped {
			return true
		}
	}
	return false
}

// deadline returns when the next pause ends; zero if nothing pauses.
func (m *Machine) deadline() time.Time {
	if len(m.paused) == 0 {
		return time.Time{}
	}
	return m.paused[0].until
}

// ConnectionLost discards the requests in flight, because the connection has ended.
func (m *Machine) ConnectionLost() {
	m.sent = m.sent[:0]
	m.stream.roundTrip = roundTrip{}
	m.asking = m.asking[:0]
	for _, fp := range m.parts {
		if fp.state.isAsking() {
			m.askNext(fp, fetchAskEnd)
		}
	}
	if m.o.Inline {
		sortFollowed(m.asking)
	}
	m.restart()
}

// restart drops the fetch session, so that the next request is a full fetch.
func (m *Machine) restart() {
	m.session, m.epoch = 0, initialFetchEpoch
	m.stream.isOn = false
	m.forget = m.forget[:0]
	m.changed = m.changed[:0]
	var ready []*followedPartition
	for _, fp := range m.parts {
		fp.inSession, fp.queued, fp.flowing = false, false, false
		if fp.state == fetchReady {
			ready = append(ready, fp)
		}
	}
	if m.o.Inline {
		sortFollowed(ready)
	}
	for _, fp := range ready {
		if fp.Next > fp.Offset {
			m.awaitSettled(fp)
			continue
		}
		fp.queued = true
		m.changed = append(m.changed, fp)
	}
}
