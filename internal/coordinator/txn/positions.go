package txn

import (
	"encoding/binary"
	"hash/crc32"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// Position identifies a record in a partition's log. With transaction version 1, consecutive
// transactions of a producer have the same producer epoch. Only their positions in the log tell
// them apart.
type Position struct {
	Topic       uint32 // a checksum of the topic's id
	Partition   int32
	LeaderEpoch int32
	Offset      int64
}

// NewPosition returns the position of an offset in the given topic and partition.
func NewPosition(topicID [16]byte, partition, leaderEpoch int32, offset int64) Position {
	return Position{checksumOf(topicID), partition, leaderEpoch, offset}
}

func checksumOf(topicID [16]byte) uint32 { return crc32.ChecksumIEEE(topicID[:]) }

func (p Position) sharesLogWith(q Position) bool {
	return p.Topic == q.Topic && p.Partition == q.Partition
}

// precedes reports whether p comes before q in the same log. It compares the leader epochs first,
// because offsets are reused after an unclean election.
func (p Position) precedes(q Position) bool {
	return p.sharesLogWith(q) && (p.LeaderEpoch < q.LeaderEpoch || p.LeaderEpoch == q.LeaderEpoch && p.Offset < q.Offset)
}

const (
	// positionTag is a gregor-specific tagged field in each partition of a WriteTxnMarkers
	// response. It contains the marker's Position. Apache Kafka ignores it.
	positionTag   = 26520
	positionBytes = 20
)

// positions is a list of Position in its stored encoding. It is kept encoded because it is usually
// just copied from one record to the next.
type positions []byte

func (all positions) with(p Position) positions {
	all = binary.BigEndian.AppendUint32(all, p.Topic)
	all = binary.BigEndian.AppendUint32(all, uint32(p.Partition))
	all = binary.BigEndian.AppendUint32(all, uint32(p.LeaderEpoch))
	return binary.BigEndian.AppendUint64(all, uint64(p.Offset))
}

func (all positions) decode() (decoded []Position) {
	for ; len(all) >= positionBytes; all = all[positionBytes:] {
		decoded = append(decoded, Position{
			Topic:       binary.BigEndian.Uint32(all),
			Partition:   int32(binary.BigEndian.Uint32(all[4:])),
			LeaderEpoch: int32(binary.BigEndian.Uint32(all[8:])),
			Offset:      int64(binary.BigEndian.Uint64(all[12:])),
		})
	}
	return decoded
}

// updatedBy returns the given newer positions, followed by the receiver's positions for other
// partitions. The result has at most limit entries.
func (all positions) updatedBy(newer []Position, limit int) (updated positions) {
	if len(newer) == 0 {
		return all
	}
	newer = newer[:min(len(newer), limit)]
	older := slices.DeleteFunc(all.decode(), func(p Position) bool { return slices.ContainsFunc(newer, p.sharesLogWith) })
	older = older[:min(len(older), limit-len(newer))]
	for _, p := range slices.Concat(newer, older) {
		updated = updated.with(p)
	}
	return updated
}

// ReportPosition adds the log position of a written marker to a WriteTxnMarkers response, as a
// tagged field. The coordinator uses the position to tell a producer's transactions apart. In
// transaction version 2 the producer epoch serves that purpose, so nothing is added.
func ReportPosition(m *kmsg.WriteTxnMarkersRequestMarker, answer *kmsg.WriteTxnMarkersResponseMarkerTopicPartition, at Position) {
	if m.TransactionVersion < epochBump {
		answer.UnknownTags.Set(positionTag, make(positions, 0, positionBytes).with(at))
	}
}

// positionIn returns the position that ReportPosition has added to a response, or an empty list.
func positionIn(answer *kmsg.WriteTxnMarkersResponseMarkerTopicPartition) []Position {
	encoded, _ := tagged.Value(&answer.UnknownTags, positionTag)
	return positions(encoded).decode()
}
