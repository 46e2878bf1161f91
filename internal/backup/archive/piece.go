package archive

import (
	"fmt"
	"strconv"
	"strings"
	"unique"
)

// Range has the offsets from From up to To, without To.
type Range struct{ From, To int64 }

// Overlaps reports whether two ranges share an offset.
func (r Range) Overlaps(other Range) bool { return max(r.From, other.From) < min(r.To, other.To) }

// Piece is an object with all batches that a log had in a range of offsets when it was read. The
// first batch may begin before the range. The key of the object has all but the last three fields.
type Piece struct {
	Range
	// OldestMs and NewestMs are the lowest and the highest timestamp by which retention judges one
	// of its batches.
	OldestMs, NewestMs int64
	// LastEpoch and LastCRC are the leader epoch and the checksum of the last batch. They show
	// whether a log still continues the piece.
	LastEpoch int32
	LastCRC   uint32
	// SizeBytes and CRC describe the stored bytes. The checksum of a batch does not cover its
	// offset.
	SizeBytes int64
	CRC       uint32
	// Key is the fingerprint of the key pair, or "" if the piece is not encrypted.
	Key string

	// IsDamaged is set if a listing has shown another size, or by [Archive.FindDamage].
	IsDamaged bool
	// IsSuspect is set if a download has once found the object damaged.
	IsSuspect bool
	// WrittenMs is by the clock of the store.
	WrittenMs int64
}

const plainSuffix, encryptedSuffix = ".batches", ".encrypted-"

// offsetText pads an offset, so that keys sort by it.
func offsetText(offset int64) string { return fmt.Sprintf("%020d", offset) }

func (p Piece) name() string {
	suffix := plainSuffix
	if p.Key != "" {
		suffix = encryptedSuffix + p.Key
	}
	return fmt.Sprintf("%s_%d_%d_%d_%d_%d_%d_%d%s",
		offsetText(p.From), p.To, p.OldestMs, p.NewestMs, p.LastEpoch, p.LastCRC, p.SizeBytes, p.CRC, suffix)
}

func parsePiece(name string) (p Piece, ok bool) {
	numbers, _, _ := strings.Cut(name, ".")
	parts := strings.Split(numbers, "_")
	var n [8]int64
	if len(parts) != len(n) {
		return p, false
	}
	for i, part := range parts {
		// Parse errors can be ignored, because the result is formatted again and compared with the
		// name.
		n[i], _ = strconv.ParseInt(part, 10, 64)
	}
	p = Piece{
		Range: Range{n[0], n[1]}, OldestMs: n[2], NewestMs: n[3], LastEpoch: int32(n[4]), LastCRC: uint32(n[5]),
		SizeBytes: n[6], CRC: uint32(n[7]),
	}
	if _, key, isEncrypted := strings.Cut(name, encryptedSuffix); isEncrypted && plainWord.MatchString(key) {
		p.Key = unique.Make(key).Value() // Millions of pieces share it.
	}
	return p, p.name() == name && 0 <= p.From && p.From < p.To && 0 <= p.SizeBytes && p.SizeBytes <= maxPieceBytes
}

// Pieces are pieces of one chain, sorted by their first offsets. They overlap if two runs have
// copied the same offsets.
type Pieces []Piece

// Cover returns the pieces from which a range is read, in order, and the parts of it that no intact
// piece has.
func (pieces Pieces) Cover(wanted Range) (cover Pieces, holes []Range) {
	at := wanted.From
	for at < wanted.To {
		for len(pieces) > 0 && (pieces[0].To <= at || pieces[0].IsDamaged) {
			pieces = pieces[1:]
		}
		if len(pieces) == 0 || pieces[0].From >= wanted.To {
			return cover, append(holes, Range{at, wanted.To})
		}
		best := pieces[0]
		if best.From > at {
			holes = append(holes, Range{at, best.From})
			at = best.From
		}
		for _, p := range pieces {
			if p.From > at {
				break
			}
			if p.To > at && !p.IsDamaged && p.isBetterThan(best) {
				best = p
			}
		}
		cover = append(cover, best)
		at = best.To
	}
	return cover, holes
}

// isBetterThan chooses between two pieces with the same offset. Unless just one is suspect, it
// takes the older one. That was the one which an older generation relied on, and compaction may
// have removed records from the newer one.
func (p Piece) isBetterThan(other Piece) bool {
	if p.IsSuspect != other.IsSuspect {
		return other.IsSuspect
	}
	return p.WrittenMs < other.WrittenMs
}

// SizeBytes adds up the sizes of the objects.
func (pieces Pieces) SizeBytes() (sum int64) {
	for _, p := range pieces {
		sum += p.SizeBytes
	}
	return sum
}
