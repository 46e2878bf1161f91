package txn

import (
	"encoding/binary"
	"slices"
)

// history records whether a producer's earlier transactions committed or aborted. If a partition
// has lost the markers of these transactions, its leader can ask the coordinator for the outcomes
// (docs/decisions/0044). Which fields are used depends on transaction.version (KIP-890).
type history struct {
	committed epochRange // transaction version 2: the latest consecutive epochs that committed
	commits   positions  // transaction version 1: the last commit marker in each log
	aborts    positions  // transaction version 1: the last abort marker in each log
}

// The coordinator remembers where in the partitions' logs a producer's commit and abort markers
// were written. These constants limit the number of positions, because every __transaction_state
// record of the producer repeats them all. Aborts get more room: they are rare, and forgetting one
// can expose aborted records to consumers.
const (
	maxCommits = 100
	maxAborts  = 1000
)

// inNextEpoch returns the part of h that stays valid when the producer's epoch is bumped. It keeps
// the range of epochs that committed, and drops the log positions of commit and abort markers.
func (h history) inNextEpoch() history { return history{committed: h.committed} }

// withCommitOf returns h with epoch added to the committed epochs. It is used for transaction
// version 2, in which each transaction has its own epoch.
func (h history) withCommitOf(epoch int16) history {
	if h.committed.to != epoch {
		h.committed.from = epoch
	}
	h.committed.to = epoch + 1
	return h
}

// withMarkersOf returns h updated with the positions at which the markers of transaction s were
// written. With transaction version 2, no positions are kept.
func (h history) withMarkersOf(s *stored, written []Position) history {
	switch {
	case s.version >= epochBump:
		return h.inNextEpoch()
	case s.state == PrepareCommit:
		h.commits = h.commits.updatedBy(written, maxCommits)
	default:
		h.aborts = h.aborts.updatedBy(written, maxAborts)
	}
	return h
}

func (h history) hasAbortAfter(p Position) bool {
	return slices.ContainsFunc(h.aborts.decode(), p.precedes)
}

// hasOnlyCommitsAfter reports whether the producer is known to have a commit marker after position
// p, and no abort marker. Only markers in the same partition as p count.
func (h history) hasOnlyCommitsAfter(p Position) bool {
	return slices.ContainsFunc(h.commits.decode(), p.precedes) && !h.hasAbortAfter(p)
}

// epochRange is the half-open range [from, to) of producer epochs.
type epochRange struct{ from, to int16 }

func (r epochRange) contains(epoch int16) bool { return r.from <= epoch && epoch < r.to }

func (r epochRange) encode() []byte {
	if r.from == r.to {
		return nil
	}
	return binary.BigEndian.AppendUint32(nil, uint32(r.from)<<16|uint32(r.to))
}

func decodeEpochRange(encoded []byte) epochRange {
	if len(encoded) != 4 {
		return epochRange{}
	}
	return epochRange{int16(binary.BigEndian.Uint16(encoded)), int16(binary.BigEndian.Uint16(encoded[2:]))}
}
