package sharestate

import (
	"bytes"
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/coordinator"
	"gregor/internal/coordinator/records"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Op is the operation that an Event requests.
type Op int8

// The operations. The first five are Kafka's APIs 83 to 87.
const (
	Initialize Op = iota
	Read          // also fences leaders with an older epoch
	Write
	Delete
	Summarize
	snapshotAll
)

func (o Op) String() string {
	if o == Summarize {
		return "read share group state summary"
	}
	return [...]string{Initialize: "initialize", Read: "read", Write: "write", Delete: "delete", snapshotAll: "snapshot"}[o] +
		" share group state"
}

// Event is a request about one share partition.
type Event struct {
	Op Op
	Key
	State

	// KeepPosition makes Initialize do nothing if the share partition already has a start offset.
	// Such a request is harmless if it is repeated or arrives late.
	KeepPosition bool
	// CoordinatorEpoch is the leader epoch of the group coordinator that sent an Initialize or a
	// Delete. It is nil if the sender did not include it.
	CoordinatorEpoch *int32

	only []Key // limits snapshotAll to these share partitions; nil means all
}

// Result is the answer to an event.
type Result struct {
	Err  *kerr.Error
	Text string // the error message, in Kafka's wording
	State

	written int // number of records that snapshotAll has written
	// remaining is set if snapshotAll has found too many share partitions to snapshot in one step.
	// It lists all of them, unsorted. The caller must request their snapshots in smaller chunks.
	remaining []Key
}

// ProvesState reports whether the share partition certainly has stored state, judging by a result
// of Summarize. If it returns false, state may still exist: in Kafka's protocol, a missing state
// looks like one that was initialized in epoch 0 and never read.
func (r Result) ProvesState() bool { return r.StartOffset >= 0 || r.StateEpoch > 0 }

// Config has the settings of the coordinator.
type Config struct {
	UpdatesPerSnapshot int           // share.coordinator.snapshot.update.records.per.snapshot
	WriteTimeoutMs     int64         // share.coordinator.write.timeout.ms
	PruneInterval      time.Duration // share.coordinator.state.topic.prune.interval.ms
	MaxBatchBytes      int           // max.message.bytes of the topic

	// Exists reports whether a partition exists. Partitions of topics in the trash count as
	// existing.
	Exists func(topicID [16]byte, partition int32) bool
	// CoordinatorEpoch returns the leader epoch of a group's partition of __consumer_offsets in
	// this broker's metadata.
	CoordinatorEpoch func(group string) int32
}

// Machine is the share coordinator of one partition of __share_group_state. All its state is
// rebuilt from the log, and it has no timers.
type Machine struct {
	config    func() Config
	logger    *slog.Logger
	entries   map[Key]*entry
	spellings coordinator.Spellings
}

// entry is the current state of a share partition: its last snapshot with all later updates
// applied.
type entry struct {
	State
	snapshotEpoch int32
	updates       int
}

type effects = coordinator.Effects[Result]

// NewMachine returns the state machine for an empty partition of __share_group_state.
func NewMachine(config func() Config, logger *slog.Logger) *Machine {
	return &Machine{config, logger, map[Key]*entry{}, coordinator.Spellings{}}
}

// Apply implements [coordinator.Machine].
func (m *Machine) Apply(_ int64, stored coordinator.Record) {
	decoded, err := records.Decode(stored.Key, stored.Value)
	if err != nil {
		m.logger.Error("skipping an unreadable record of "+ident.ShareStateTopic+"; its share group may get records again", "error", err)
	}
	switch r := decoded.(type) {
	case *records.ShareSnapshot:
		k := Key{r.Group, r.TopicID, r.Partition}
		if e := m.entries[k]; isPartOf(r, e) {
			// The state was too large for one record, so this snapshot holds only a part of it.
			// Merge the snapshot into e. Replacing e would lose the other parts. Skipping the
			// snapshot would be wrong too, because e is incomplete if the previous snapshot has
			// been deleted from the log.
			e.Batches = mergeBatches(e.Batches, r.Batches, e.StartOffset)
			return
		}
		m.entries[k] = &entry{
			State:         State{r.StateEpoch, r.LeaderEpoch, r.StartOffset, r.Completed, combine(r.Batches, r.StartOffset)},
			snapshotEpoch: r.SnapshotEpoch,
		}
		if stored.Value == nil {
			delete(m.entries, k)
		}
	case *records.ShareUpdate:
		if stored.Value != nil {
			m.applyUpdate(r)
		}
	}
}

// applyUpdate applies an update as Apache Kafka does.
func (m *Machine) applyUpdate(r *records.ShareUpdate) {
	k := Key{r.Group, r.TopicID, r.Partition}
	e := m.entries[k]
	if e == nil {
		// The snapshot that this update builds on is no longer in the log, so start from an empty
		// state. Normally the snapshot was deleted because a newer snapshot or a tombstone follows,
		// which will replace this state. If none follows, the update at least provides the start
		// offset.
		e = &entry{State: State{StartOffset: Unknown}, snapshotEpoch: r.SnapshotEpoch}
		m.entries[k] = e
	}
	if r.StartOffset != Unknown {
		// Accept an update that lowers the start offset. Only Apache Kafka before 4.4 writes such
		// updates, and it then delivers records from the lower offset.
		e.StartOffset = min(e.StartOffset, r.StartOffset)
	}
	e.State = e.withPosition(State{LeaderEpoch: r.LeaderEpoch, StartOffset: r.StartOffset, Completed: r.Completed})
	e.Batches = mergeBatches(e.Batches, r.Batches, e.StartOffset)
	e.updates++
}

// Elected implements [coordinator.Machine].
func (m *Machine) Elected(clock.Time, *effects) {
	for k := range m.entries {
		m.spellings.Note(k.Group)
	}
}

// Decide implements [coordinator.Machine].
func (m *Machine) Decide(t coordinator.Token, ev Event, at clock.Time, out *effects) {
	now := at.WallMs
	ev.Group = m.spellings.Resolve(ev.Group, func(id string) bool { return m.entries[Key{id, ev.TopicID, ev.Partition}] != nil })
	e := m.entries[ev.Key]
	r := m.check(&ev, e)
	switch {
	case r.Err != nil:
	case ev.Op == snapshotAll:
		r = m.snapshotAll(ev.only, now, out)
	case ev.Op == Initialize:
		if !ev.keeps(e) {
			s := State{
				StateEpoch:  ev.StateEpoch,
				LeaderEpoch: Unknown,
				StartOffset: ev.StartOffset,
				Completed:   int32(min(ev.StartOffset, 0)),
			}
			out.Append(snapshot(ev.Key, s, e.nextSnapshotEpoch(), now))
		}
	case e == nil:
		r.State = State{StartOffset: Unknown, Completed: Unknown}
	case ev.Op == Delete:
		out.Append(tombstone(ev.Key))
	case ev.Op == Write:
		m.write(ev.Key, e, ev.State, now, out)
	case ev.Op == Read:
		r.State = e.read()
		// The Read comes from the partition's leader. Store its leader epoch, which fences the
		// previous leader. The reply waits until that record is committed. So once the new leader
		// has the state, the previous leader cannot change it, even across a failover of this
		// coordinator.
		m.write(ev.Key, e, State{LeaderEpoch: ev.LeaderEpoch, StartOffset: e.StartOffset, Completed: e.Completed}, now, out)
	default:
		r.State = e.read()
	}
	out.Reply(t, r)
}

// keeps reports whether the Initialize request ev must leave the existing share state e unchanged.
// For example, a repeated request must not reset a partition that is in use.
func (ev *Event) keeps(e *entry) bool {
	switch {
	case e == nil:
		return false
	case ev.KeepPosition:
		return e.StartOffset != Unknown || ev.StartOffset == Unknown
	}
	return ev.StateEpoch == e.StateEpoch && ev.StartOffset == Unknown
}

func (m *Machine) check(ev *Event, e *entry) Result {
	refuse := func(err *kerr.Error, text string) Result {
		return Result{Err: err, Text: text, State: State{Completed: Unknown}}
	}
	switch byLeader := ev.Op == Read || ev.Op == Write; {
	case ev.Op == snapshotAll:
	case ev.Partition < 0:
		return refuse(kerr.InvalidRequest, "The partition id cannot be a negative number.")
	case byLeader && ev.LeaderEpoch < 0:
		return refuse(kerr.InvalidRequest, "The leader epoch cannot be a negative number.")
	case ev.StateEpoch < 0:
		return refuse(kerr.InvalidRequest, "The state epoch cannot be a negative number.")
	// The next two cases fence former group coordinators. Otherwise a delayed offset reset from a
	// former coordinator could arrive after the new coordinator has deleted the group's state. The
	// next group with the same id would inherit the offset.
	//
	// The first case makes a new group coordinator wait until its epoch appears in this broker's
	// metadata. From then on, the second case refuses all requests with an older epoch. The fence
	// survives a failover of the share coordinator, because the broker that takes over has metadata
	// that is at least as new.
	case ev.CoordinatorEpoch != nil && *ev.CoordinatorEpoch > m.config().CoordinatorEpoch(ev.Group):
		return refuse(kerr.CoordinatorLoadInProgress, "The share coordinator does not know the new coordinator of the group yet.")
	case ev.CoordinatorEpoch != nil && *ev.CoordinatorEpoch < m.config().CoordinatorEpoch(ev.Group):
		return refuse(kerr.FencedLeaderEpoch, "The coordinator of the group has changed. Try again.")
	case e == nil && ev.Op == Read:
		return refuse(kerr.InvalidRequest, "Read operation on uninitialized share partition not allowed.")
	case e == nil && ev.Op == Write:
		return refuse(kerr.InvalidRequest, "Write operation on uninitialized share partition not allowed.")
	case byLeader && ev.LeaderEpoch < e.LeaderEpoch:
		return refuse(kerr.FencedLeaderEpoch, "The leader epoch in the request is older than the epoch on the broker.")
	case ev.Op == Initialize && e != nil && ev.StateEpoch < e.StateEpoch, ev.Op == Write && (ev.StateEpoch != e.StateEpoch || e.isUnread()):
		return refuse(kerr.FencedStateEpoch, "The coordinator rejected the request because the state epoch did not match.")
	case !m.config().Exists(ev.TopicID, ev.Partition):
		return refuse(kerr.UnknownTopicOrPartition, "This server does not host this topic-partition.")
	case ev.Op != Summarize && m.batchesPerRecord(ev.Key) <= 0:
		return refuse(kerr.MessageTooLarge, tooLargeText)
	}
	return Result{}
}

const tooLargeText = "Not even the smallest state fits into a record. Raise max.message.bytes of " + ident.ShareStateTopic + "."

// snapshotsPerStep is how many snapshots the event loop writes before it handles other events. That
// takes about a millisecond.
const snapshotsPerStep = 500

// snapshotAll writes a snapshot of each share partition in keys, or of all share partitions if keys
// is nil, so that their earlier records can be deleted. It writes tombstones for deleted topics.
func (m *Machine) snapshotAll(keys []Key, now int64, out *effects) Result {
	if keys == nil {
		keys = slices.Collect(maps.Keys(m.entries))
		if len(keys) > snapshotsPerStep {
			return Result{remaining: keys}
		}
		slices.SortFunc(keys, compareKeys)
	}
	out.Divisible = true
	for _, k := range keys {
		switch {
		case m.entries[k] == nil: // the state was deleted after the keys were listed
		case m.batchesPerRecord(k) <= 0:
			out.Records = nil
			return Result{Err: kerr.MessageTooLarge, Text: tooLargeText}
		case m.config().Exists(k.TopicID, k.Partition):
			m.rewrite(k, m.entries[k], now, out)
		default:
			out.Append(tombstone(k))
		}
	}
	return Result{written: len(out.Records)}
}

func compareKeys(a, b Key) int {
	return cmp.Or(cmp.Compare(a.Group, b.Group), bytes.Compare(a.TopicID[:], b.TopicID[:]), cmp.Compare(a.Partition, b.Partition))
}

// The remaining methods of [coordinator.Machine] do nothing, because the machine has no
// transactions, timers or soft state.

func (*Machine) Mark(int64, coordinator.Marker) {}
func (*Machine) Committed(int64)                {}
func (*Machine) Deadline() (int64, bool)        { return 0, false }
func (*Machine) Tick(clock.Time, *effects)      {}
