package txn

import (
	"encoding/binary"
	"slices"
)

// history records the outcomes of a producer's earlier transactions, so that the coordinator can
// repeat them to a partition leader whose log has lost their markers (docs/decisions, number 44).
// Which fields are used depends on the transaction version.
type history struct {
	committed epochRange // version 2: the latest unbroken range of epochs that committed
	commits   positions  // version 1: the last commit marker in each log
	aborts    positions  // version 1: the last abort marker in each log
}

// These limit the number of marker positions in a history, because every record of the
// transactional id contains the whole history. Aborts get more room: they are rare, and forgetting
// an abort can expose aborted records to consumers.
const (
	maxCommits = 100
	maxAborts  = 1000
)

// inNextEpoch returns the history without its marker positions, which are valid only within one
// producer epoch.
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

// hasOnlyCommitsAfter reports whether the history has a commit marker, but no abort marker, after p
// in the same log.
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
