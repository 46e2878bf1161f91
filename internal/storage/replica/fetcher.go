package replica

import (
	"container/heap"
	"errors"
	"fmt"
	"math"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/storage/log"

	"github.com/twmb/franz-go/pkg/kerr"
)

// fetcher fetches from one broker for all partitions that it leads, or for a share of them. It is a state machine without
// goroutine, connection or clock. The caller takes requests from next, sends them in that order, and passes on the responses in
// the same order.
//
// It uses fetch sessions (KIP-227): a request names only partitions whose position changed, so hundreds of idle ones cost
// nothing. During a long poll, a change sends a second request; our leaders then end the first one at once. A partition that
// fails pauses alone.
type fetcher struct {
	manager *Manager
	broker  int32
	// startAfterTier has the log of a partition replaced as its tierStart says. The caller passes the result to continued.
	startAfterTier func(*followedPartition)
	// leaderLacksTiering says that the broker runs a version without tiered storage: see fetcher_old_leader.go.
	leaderLacksTiering bool

	parts   map[partitionKey]*followedPartition
	byName  map[log.Name]*followedPartition // for responses that name topics
	changed []*followedPartition            // for the next request
	forget  []*followedPartition            // to remove from the session
	paused  pauseHeap
	asking  []*followedPartition // the leader does not have their position: see fetcher_ask.go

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
	f   *follower
	key partitionKey

	state     fetchState
	position        // as the leader knows it, or will know it
	leaderHW  int64 // the leader's high watermark; MaxInt64 until it is known
	inSession bool
	queued    bool   // in changed
	sequence  uint64 // of the request with the position

	movedToTier bool      // the leader has said that the position is in the remote tier
	tierStart   tierStart // as far as the leader has answered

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

func newFetcher(m *Manager, broker int32) *fetcher {
	return &fetcher{manager: m, broker: broker, parts: make(map[partitionKey]*followedPartition), byName: make(map[log.Name]*followedPartition)}
}

// add starts to follow a partition. It replaces one of an older leader epoch.
func (m *fetcher) add(f *follower, now time.Time) {
	if f.p.role.Load().follower != f {
		return // its successor may have come first
	}
	key := f.p.key()
	if old := m.parts[key]; old != nil {
		if old.f == f {
			return
		}
		m.take(old)
	}
	d := &followedPartition{f: f, key: key, at: -1, leaderHW: math.MaxInt64}
	m.parts[key] = d
	m.byName[f.p.name()] = d
	m.locate(d, now)
}

// remove stops following a partition, if it is followed.
func (m *fetcher) remove(f *follower) {
	if d := m.parts[f.p.key()]; d != nil && d.f == f {
		m.take(d)
		delete(m.parts, d.key)
		if m.byName[f.p.name()] == d {
			delete(m.byName, f.p.name())
		}
	}
}

// keyOf returns the key of a partition in a response without topic ids; zero if the partition is not followed.
func (m *fetcher) keyOf(topic string, partition int32) partitionKey {
	if d := m.byName[log.Name{Topic: topic, Partition: partition}]; d != nil {
		return d.key
	}
	return partitionKey{}
}

// take removes a partition from the fetches.
func (m *fetcher) take(d *followedPartition) {
	m.forgetFailures(d)
	m.leave(d)
	d.state = fetchStopped
}

// leave removes a partition from the session and from the pauses.
func (m *fetcher) leave(d *followedPartition) {
	if d.at >= 0 {
		heap.Remove(&m.paused, d.at)
	}
	if d.inSession {
		d.inSession = false
		m.forget = append(m.forget, d)
	}
}

// locate reads the partition's position, and adds it to the next request.
func (m *fetcher) locate(d *followedPartition, now time.Time) {
	at, err := d.f.position()
	if err != nil {
		m.fail(d, err, now)
		return
	}
	d.position = at
	if d.f.awaitsDisk(at.offset, d.leaderHW) {
		m.pauseFor(d, now.Add(syncPoll))
		return
	}
	if pause := d.f.throttled(d.isLagging()); pause > 0 {
		m.pauseFor(d, now.Add(pause))
		return
	}
	d.state = fetchReady
	if !d.queued {
		d.queued = true
		m.changed = append(m.changed, d)
	}
}

// isLagging reports whether the follower lacks committed records. Until the leader of a new epoch has answered, the ISR tells that.
// A throttle must not pause a member of the ISR, because requests with acks=all wait for its fetch.
func (d *followedPartition) isLagging() bool {
	if d.leaderHW == math.MaxInt64 {
		return !d.f.p.inISR.Load()
	}
	return d.offset < d.leaderHW
}

// minFetchPause is the first pause of a partition that failed. It is short: usually the leader does not know yet that it leads,
// and requests with acks=all wait for this fetch.
const minFetchPause = 10 * time.Millisecond

// fail pauses a partition, longer after each failure in a row. The others continue.
func (m *fetcher) fail(d *followedPartition, err error, now time.Time) {
	if errors.Is(err, errRoleEnded) || errors.Is(err, log.ErrClosed) {
		m.stop(d)
		return
	}
	if errors.Is(err, errDiskHung) {
		m.pauseFor(d, now.Add(m.manager.fetching().Backoff))
		return
	}
	if errors.Is(err, ErrStorage) || errors.Is(err, log.ErrDirOffline) {
		m.stop(d)
		m.manager.logger.Error("stopped fetching for a replica: its log directory is offline", "topic", d.f.p.topic, "partition", d.f.p.index, "error", err.Error())
		return
	}
	pause := m.manager.fetching().Backoff
	if d.failures < 16 {
		pause = min(pause, minFetchPause<<d.failures)
	}
	d.failures++
	m.manager.failures.Note(health.ReplicationFailed, d.f.p.subject(), fmt.Sprintf("from broker %d at offset %d: %v", m.broker, d.offset, err))
	m.pauseFor(d, now.Add(pause))
	if errors.Is(err, log.ErrNoSpace) {
		return // a full disk is logged once for all its logs
	}
	if d.failures > quietFailures || !transient(err) {
		m.logFailure(d, err, now, pause)
	}
}

// forgetFailures is called when a partition was fetched, or is no longer fetched.
func (m *fetcher) forgetFailures(d *followedPartition) {
	if d.failures > 0 {
		d.failures = 0
		m.manager.failures.Clear(health.ReplicationFailed, d.f.p.subject())
	}
}

// pauseFor pauses a partition.
func (m *fetcher) pauseFor(d *followedPartition, until time.Time) {
	m.leave(d)
	d.state, d.until = fetchPaused, until
	heap.Push(&m.paused, d)
}

// quietFailures is how many failures in a row are not logged if a change of leaders can explain them. They take two and a half
// seconds.
const quietFailures = 8

// failureInterval is how often the same failure is logged. Many partitions often fail for the same reason.
const failureInterval = 30 * time.Second

func (m *fetcher) logFailure(d *followedPartition, err error, now time.Time, pause time.Duration) {
	if m.lastFailure == err.Error() && now.Sub(m.lastFailureAt) < failureInterval {
		return
	}
	m.lastFailure, m.lastFailureAt = err.Error(), now
	m.manager.logger.Warn("fetching for a replica failed; trying again", "topic", d.f.p.topic, "partition", d.f.p.index, "leader", m.broker, "offset", d.offset,
		"error", err.Error(), "retry_in", pause, "failing_partitions", len(m.paused))
}

// transient reports whether an error is likely to disappear soon.
func transient(err error) bool {
	for _, e := range []error{
		kerr.NotLeaderForPartition, kerr.UnknownLeaderEpoch, kerr.FencedLeaderEpoch, kerr.UnknownTopicID, kerr.UnknownTopicOrPartition,
		ErrTierUnavailable, // a broker that has just started does not know the remote segments yet
	} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// stop ends the fetches of a partition in this leader epoch.
func (m *fetcher) stop(d *followedPartition) {
	m.forgetFailures(d)
	m.leave(d)
	d.state = fetchStopped
}

// wanted reports whether there is anything to fetch, now or after a pause.
func (m *fetcher) wanted() bool {
	for _, d := range m.parts {
		if d.state != fetchStopped {
			return true
		}
	}
	return false
}

// deadline returns when the next pause ends; zero if nothing pauses.
func (m *fetcher) deadline() time.Time {
	if len(m.paused) == 0 {
		return time.Time{}
	}
	return m.paused[0].until
}

// connectionLost discards the requests in flight, because the connection has ended.
func (m *fetcher) connectionLost() {
	m.sent = m.sent[:0]
	m.asking = m.asking[:0]
	for _, d := range m.parts {
		if d.state.isAsking() {
			m.askNext(d, fetchAskEnd)
		}
	}
	if m.manager.o.Inline {
		sortFollowed(m.asking)
	}
	m.restart()
}

// restart ends the session: the next request names all partitions.
func (m *fetcher) restart() {
	m.session, m.epoch = 0, initialFetchEpoch
	m.forget = m.forget[:0]
	m.changed = m.changed[:0]
	for _, d := range m.parts {
		d.inSession, d.queued = false, false
		if d.state == fetchReady {
			d.queued = true
			m.changed = append(m.changed, d)
		}
	}
	if m.manager.o.Inline {
		sortFollowed(m.changed)
	}
}
