package restore

import (
	"math"
	"slices"

	"gregor/internal/backup/archive"
	"gregor/internal/protocol/request"
	tieredrestore "gregor/internal/tiered/restore"
)

// Expired says what happens to restored records that their topic's retention would delete.
type Expired string

// Without a choice, a restore keeps the records.
const (
	KeepExpired   Expired = "keep"
	DeleteExpired Expired = "delete"
)

// liftRetention removes the limits of a topic that would delete restored records, unless the user
// has confirmed them.
func (p *Plan) liftRetention(t *Topic) {
	if p.o.Expired == DeleteExpired {
		return
	}
	c := tieredrestore.Contents{Topic: t.Name, SavedAt: p.At, OldestMs: math.MaxInt64}
	hasBatches := func(piece archive.Piece) bool { return piece.LastEpoch != request.NoEpoch || piece.NewestMs > 0 }
	for _, pieces := range t.pieces {
		c.LargestBytes = max(c.LargestBytes, pieces.SizeBytes())
		if first := slices.IndexFunc(pieces, hasBatches); first >= 0 {
			c.OldestMs = min(c.OldestMs, pieces[first].OldestMs)
		}
	}
	changes, note := c.LiftRetention(t.effective, p.o.Settings)
	for key, value := range changes {
		t.set(key, value)
	}
	if note != "" {
		p.note("%s", note)
	}
}
