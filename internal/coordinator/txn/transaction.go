package txn

import (
	"fmt"
	"math"
	"slices"

	"gregor/internal/protocol/ident"
)

const (
	noProducerID    = -1
	noProducerEpoch = -1
	noTimestamp     = -1
)

// Producer is a producer id with its epoch.
type Producer struct {
	ID    int64
	Epoch int16
}

// transaction is the state of a transactional id.
type transaction struct {
	id string
	stored
	// lastEpoch is the previous epoch if the same producer instance held it, and otherwise -1. It
	// tells a retry from a request of a fenced producer. It is kept only in memory, because Kafka's
	// records have no field for it. So after a failover, a client that retries InitProducerId is
	// fenced and must start again.
	lastEpoch int16
	// sent contains the markers that are being delivered. It is kept only in memory, because a new
	// coordinator sends the markers again.
	sent *Markers
	// waiting lists the requests that wait until the markers are written, in the order of arrival.
	waiting []*waiter
	// startedMs and updatedMs are the stored startMs and updateMs, converted to the monotonic clock
	// for the timeouts.
	startedMs int64
	updatedMs int64
}

// stored is the persistent state of a transactional id: the contents of its record in
// __transaction_state.
type stored struct {
	state      State
	producerID int64
	previousID int64 // the producer id before the last state transition
	// nextID is the producer id to switch to after this transaction, if the producer epoch is
	// exhausted. Otherwise it is -1.
	nextID     int64
	epoch      int16
	timeoutMs  int32
	partitions []ident.TopicPartition // sorted
	// stints holds an encoded [Stint] for each partition, or is empty. If a partition's Stint
	// differs later, the partition was missing from the metadata for a while, and may have missed a
	// transaction marker.
	stints    []byte
	history   history
	startMs   int64 // start of the transaction, -1 if there is none
	updateMs  int64
	version   int16 // transaction version of the client
	nextEpoch int16 // only for two-phase commit (KIP-939), which is not supported; always -1
}

// exhausted reports whether no higher epoch can be given to a client. math.MaxInt16 is reserved for
// fencing.
func exhausted(epoch int16) bool { return epoch >= math.MaxInt16-1 }

// become returns a copy of t.stored with the given new state. It does not modify t.
func (t *transaction) become(next State, now int64) stored {
	if !t.state.mayBecome(next) {
		panic(fmt.Sprintf("txn: %q cannot become %s from %s", t.id, next, t.state))
	}
	s := t.stored
	s.state, s.previousID, s.updateMs = next, t.producerID, now
	return s
}

// union adds partitions to a sorted list. If all of them are already in it, it returns the list
// itself.
func union(sorted, added []ident.TopicPartition) []ident.TopicPartition {
	var missing []ident.TopicPartition
	for _, p := range added {
		if _, ok := slices.BinarySearchFunc(sorted, p, ident.TopicPartition.Compare); !ok {
			missing = append(missing, p)
		}
	}
	if len(missing) == 0 {
		return sorted
	}
	all := slices.Concat(sorted, missing)
	slices.SortFunc(all, ident.TopicPartition.Compare)
	return slices.Compact(all)
}

func (s *stored) contains(p ident.TopicPartition) bool {
	_, ok := slices.BinarySearchFunc(s.partitions, p, ident.TopicPartition.Compare)
	return ok
}
