package fetcher

import (
	"container/heap"
	"errors"
	"fmt"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/health"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Machine fetches from one broker for all partitions that it leads, or for a share of them. It is a state machine without
// goroutine, connection or clock. The caller takes requests from next, sends them in that order, and passes on the responses in
// the same order.
//
// It uses fetch sessions (KIP-227): a request names only partitions whose position changed, so hundreds of idle ones cost
// nothing. During a long poll, a change sends a second request; our leaders then end the first one at once. A partition that
// fails pauses alone.
type Machine struct {
	o      *Options
	broker int32
	// startAfterTier has the log of a partition replaced as its tierStart says. The caller passes the result to continued.
	startAfterTier func(*followedPartition)
	// leaderLacksTiering says that the broker runs a version without tiered storage: see old_leader.go.
	leaderLacksTiering bool

	parts   map[ident.TopicIDPartition]*followedPartition
	byName  map[ident.TopicPartition]*followedPartition // for responses that name topics
	changed []*followedPartition                        // for the next request
	forget  []*followedPartition                        // to remove from the session
	paused  pauseHeap
	asking  []*followedPartition // the leader does not have their position: see ask.go

	session     int32 // 0: none
	epoch       int32 // of the next request
	brokerEpoch int64 // in the last fetch
	sequence    uint64
	sent        []sentRequest

	lastFailure   string // what was logged last, and when
	lastFailureAt time.Time
}

// sentRequest is a request without a response yet.
type sentRequest struct {
	sequence uint64
	full     bool                 // began a session
	session  int32                // that it belongs to
	asked    []*followedPartition // of a request of ask
	question fetchState           // what they have asked
}

// followedPartition is a partition of a fetcher. Each leader epoch has a new one.
type followedPartition struct {
	f           Follower
	key         ident.TopicIDPartition
	name        ident.TopicPartition
	leaderEpoch int32

	state     fetchState
	Position        // as the leader knows it, or will know it
	leaderHW  int64 // the leader's high watermark; MaxInt64 until it is known
	inSession bool
	queued    bool   // in changed
	sequence  uint64 // of the request with the position

	movedToTier bool      // the leader has said that the position is in the remote tier
	tierStart   TierStart // as far as the leader has answered

	failures int
	until    time.Time // of a pause
	at       int       // in the heap of pauses
}

type fetchState int8

const (
	fetchReady      fetchState = iota
	fetchPaused                // not fetched until a time
	fetchAskEnd                // waits for the leader's log end
	fetchAskStart              // waits for the leader's log start
	fetchAskPending            // waits for the leader's first offset that is not copied to the remote tier
	fetchAskLocal              // waits for the leader's local start
	fetchAskEpoch              // waits for the leader epoch of the record before one of these two
	fetchAwaitsTier            // waits for the state after a remote segment
	fetchStopped               // not fetched in this leader epoch any more
)

// initialFetchEpoch begins a session, and stands for a request outside of one.
const initialFetchEpoch int32 = 0

func newMachine(o *Options, broker int32) *Machine {
	return &Machine{
		o:      o,
		broker: broker,
		parts:  make(map[ident.TopicIDPartition]*followedPartition),
		byName: make(map[ident.TopicPartition]*followedPartition),
	}
}

// add starts to follow a partition. It replaces one of an older leader epoch.
func (m *Machine) add(f Follower, now time.Time) {
	if !f.IsCurrent() {
		return // its successor may have come first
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
	m.locate(fp, now)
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

// keyOf returns the key of a partition in a response without topic ids; zero if the partition is not followed.
func (m *Machine) keyOf(topic string, partition int32) ident.TopicIDPartition {
	if fp := m.byName[ident.TopicPartition{Topic: topic, Partition: partition}]; fp != nil {
		return fp.key
	}
	return ident.TopicIDPartition{}
}

// leave removes a partition from the session and from the pauses.
func (m *Machine) leave(fp *followedPartition) {
	if fp.at >= 0 {
		heap.Remove(&m.paused, fp.at)
	}
	if fp.inSession {
		fp.inSession = false
		m.forget = append(m.forget, fp)
	}
}

// locate reads the partition's position, and adds it to the next request.
func (m *Machine) locate(fp *followedPartition, now time.Time) {
	at, err := fp.f.Position()
	if err != nil {
		m.fail(fp, err, now)
		return
	}
	fp.Position = at
	if pause := fp.f.FetchDelay(at.Offset, fp.leaderHW); pause > 0 {
		m.pauseFor(fp, now.Add(pause))
		return
	}
	fp.state = fetchReady
	if !fp.queued {
		fp.queued = true
		m.changed = append(m.changed, fp)
	}
}

// minFetchPause is the first pause of a partition that failed. It is short: usually the leader does not know yet that it leads,
// and requests with acks=all wait for this fetch.
const minFetchPause = 10 * time.Millisecond

// fail pauses a partition, longer after each failure in a row. The others continue.
func (m *Machine) fail(fp *followedPartition, err error, now time.Time) {
	cause := m.o.Classify(err)
	switch cause {
	case RoleEnded:
		m.stop(fp)
		return
	case DiskHung:
		m.pauseFor(fp, now.Add(m.o.Config().Backoff))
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
	m.pauseFor(fp, now.Add(pause))
	if cause == DiskFull {
		return // a full disk is logged once for all its logs
	}
	if fp.failures > quietFailures || cause != Transient && !isLeaderChange(err) {
		m.logFailure(fp, err, now, pause)
	}
}

// forgetFailures is called when a partition was fetched, or is no longer fetched.
func (m *Machine) forgetFailures(fp *followedPartition) {
	if fp.failures > 0 {
		fp.failures = 0
		m.o.Failures.Clear(health.ReplicationFailed, fp.name.String())
	}
}

// pauseFor pauses a partition.
func (m *Machine) pauseFor(fp *followedPartition, until time.Time) {
	m.leave(fp)
	fp.state, fp.until = fetchPaused, until
	heap.Push(&m.paused, fp)
}

// quietFailures is how many failures in a row are not logged if a change of leaders can explain them. They take two and a half
// seconds.
const quietFailures = 8

// failureInterval is how often the same failure is logged. Many partitions often fail for the same reason.
const failureInterval = 30 * time.Second

func (m *Machine) logFailure(fp *followedPartition, err error, now time.Time, pause time.Duration) {
	if m.lastFailure == err.Error() && now.Sub(m.lastFailureAt) < failureInterval {
		return
	}
	m.lastFailure, m.lastFailureAt = err.Error(), now
	m.o.Logger.Warn("fetching for a replica failed; trying again", "topic", fp.name.Topic, "partition", fp.name.Partition, "leader", m.broker, "offset", fp.Offset,
		"error", err.Error(), "retry_in", pause, "failing_partitions", len(m.paused))
}

// isLeaderChange reports whether a change of leaders can explain an error from the leader.
func isLeaderChange(err error) bool {
	for _, e := range []error{
		kerr.NotLeaderForPartition, kerr.UnknownLeaderEpoch, kerr.FencedLeaderEpoch, kerr.UnknownTopicID, kerr.UnknownTopicOrPartition,
	} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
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

// restart ends the session: the next request names all partitions.
func (m *Machine) restart() {
	m.session, m.epoch = 0, initialFetchEpoch
	m.forget = m.forget[:0]
	m.changed = m.changed[:0]
	for _, fp := range m.parts {
		fp.inSession, fp.queued = false, false
		if fp.state == fetchReady {
			fp.queued = true
			m.changed = append(m.changed, fp)
		}
	}
	if m.o.Inline {
		sortFollowed(m.changed)
	}
}
