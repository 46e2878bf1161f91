package layout

import (
	"context"

	"gregor/internal/tiered"
)

// magicPosition is where a batch of any format has its version.
const magicPosition = 16

// Verify reads all objects of a segment, and returns ErrCorrupt if anything in them is wrong.
func (b *Bucket) Verify(ctx context.Context, s tiered.Segment) error {
	o, _, err := b.Open(ctx, s, Offsets, Times, Producers, Epochs, Transactions)
	if err != nil {
		return err
	}
	r, err := o.Records(ctx, 0, o.Segment.Size)
	if err != nil {
		return err
	}
	defer r.Close()
	block := make([]byte, BlockSize)
	for left := o.Segment.Size; left > 0; left -= BlockSize {
		if _, err := r.Fill(block[:min(left, BlockSize)]); err != nil {
			return err
		}
	}
	return nil
}
