package metalog

import (
	"encoding/binary"
	"fmt"
	"slices"

	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
)

// indexTag is gregor's tagged field in SnapshotHeaderRecord: the Raft index of the last batch in
// the snapshot, as an unsigned varint. Kafka skips unknown tags. See
// docs/decisions/0002-raft-index-and-offset.md.
const indexTag = 0x6772

// LeaderChangeBatch builds a batch with a version 0 LeaderChange record (KIP-595). It is stored in
// place of the empty entry that a Raft leader appends at the start of its term.
func LeaderChangeBatch(offset int64, epoch int32, timestampMs int64, leader int32, voters []int32) record.Batch {
	m := record.LeaderChangeMessage{LeaderID: leader, GrantingVoters: []record.Voter{{ID: leader}}}
	for _, id := range voters {
		m.Voters = append(m.Voters, record.Voter{ID: id})
	}
	b := record.NewBuilder(record.BuilderOptions{BaseOffset: offset, LeaderEpoch: epoch, Control: true})
	b.Append(timestampMs, record.AppendControlKey(nil, record.ControlLeaderChange), m.AppendTo(nil))
	return b.Build()
}

// VotersBatch builds the control batch that installs a new voter set (KIP-853). If withVersion is
// true, the batch starts with a KRaftVersion record.
func VotersBatch(offset int64, epoch int32, timestampMs int64, set VoterSet, withVersion bool) record.Batch {
	b := record.NewBuilder(record.BuilderOptions{BaseOffset: offset, LeaderEpoch: epoch, Control: true})
	set.appendRecords(b, timestampMs, withVersion)
	return b.Build()
}

// appendRecords adds the voter set to b as a control record. If withVersion is true, a KRaftVersion
// record precedes it.
func (s VoterSet) appendRecords(b *record.Builder, timestampMs int64, withVersion bool) {
	if withVersion {
		version := record.KRaftVersion{KRaftVersion: s.Version}
		b.Append(timestampMs, record.AppendControlKey(nil, record.ControlKRaftVersion), version.AppendTo(nil))
	}
	b.Append(timestampMs, record.AppendControlKey(nil, record.ControlKRaftVoters), s.record().AppendTo(nil))
}

// VotersAfter applies the batch b to the given voter set, and returns the new set. The ok result is
// false if the batch contains neither voters nor a kraft.version.
func VotersAfter(b record.Batch, before VoterSet) (set VoterSet, ok bool, err error) {
	if !b.IsControl() {
		return before, false, nil
	}
	set = before
	withVersion := false
	for r, err := range b.RecordsWithin(journal.MaxBatchBytes) {
		if err != nil {
			return before, false, err
		}
		_, kind, err := record.ParseControlKey(r.Key)
		if err != nil {
			return before, false, err
		}
		var changed bool
		if set, changed, err = set.with(kind, r.Value); err != nil {
			return before, false, err
		}
		ok = ok || changed
		withVersion = withVersion || kind == record.ControlKRaftVersion
	}
	if ok {
		set.withVersion = withVersion
		set.Removed = slices.DeleteFunc(slices.Clone(before.Voters), func(v journal.Voter) bool { return set.Find(v.ID) != nil })
	}
	return set, ok, nil
}

// snapshotHeader is the content of a snapshot's first batch.
type snapshotHeader struct {
	// lastContainedMs is the timestamp of the last log record that the snapshot includes.
	lastContainedMs int64
	// raftIndex is the Raft index of the last included batch, or 0 if Apache Kafka wrote the
	// snapshot.
	raftIndex uint64
	// voters is the voter set at the snapshot's end. It is empty with kraft.version 0.
	voters VoterSet
	// epoch is the epoch of the batch that contains the header. Only readCheckpointHeader sets it.
	epoch int32
}

func (h snapshotHeader) append(b []byte) []byte {
	b = binary.BigEndian.AppendUint16(b, 0)
	b = binary.BigEndian.AppendUint64(b, uint64(h.lastContainedMs))
	index := binary.AppendUvarint(nil, h.raftIndex)
	b = binary.AppendUvarint(b, 1)
	b = binary.AppendUvarint(b, indexTag)
	b = binary.AppendUvarint(b, uint64(len(index)))
	return append(b, index...)
}

func parseSnapshotHeader(b []byte) (h snapshotHeader, err error) {
	if len(b) < 10 {
		return h, fmt.Errorf("%w: snapshot header of %d bytes", journal.ErrCorrupt, len(b))
	}
	h.lastContainedMs = int64(binary.BigEndian.Uint64(b[2:]))
	b = b[10:]
	bad := false
	next := func() uint64 {
		v, n := binary.Uvarint(b)
		if n <= 0 {
			bad = true
			return 0
		}
		b = b[n:]
		return v
	}
	for tags := next(); tags > 0 && !bad; tags-- {
		tag, size := next(), next()
		if bad || size > uint64(len(b)) {
			break
		}
		if tag == indexTag {
			h.raftIndex, _ = binary.Uvarint(b[:size])
		}
		b = b[size:]
	}
	if bad {
		return h, fmt.Errorf("%w: tagged fields of the snapshot header are cut off", journal.ErrCorrupt)
	}
	return h, nil
}
