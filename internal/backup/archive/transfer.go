package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/packed"
)

const (
	// PieceBytes is the usual size of a full piece. One large batch may make a piece larger.
	PieceBytes = 8 << 20
	// SmallPieceBytes is the size up to which a piece costs a wait for the store rather than
	// memory. SmallPerFull such pieces are on their way for each full one.
	SmallPieceBytes = 256 << 10
	SmallPerFull    = 4
	// maxPieceBytes limits the memory that a key can make a reader take.
	maxPieceBytes = 1 << 30
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Buffer is the memory for one piece. It is reused, and its zero value is ready.
type Buffer struct{ bytes []byte }

// NewBuffers returns a channel with n buffers, which so limits the pieces in memory.
func NewBuffers(n int) chan *Buffer {
	buffers := make(chan *Buffer, n)
	for range n {
		buffers <- &Buffer{}
	}
	return buffers
}

// take returns the memory, with the given length.
func (b *Buffer) take(sizeBytes int) []byte {
	if cap(b.bytes) < sizeBytes {
		b.bytes = make([]byte, sizeBytes+sizeBytes/16)
	}
	return b.bytes[:sizeBytes]
}

// purpose binds an encrypted piece to its place.
func purpose(c Chain, p Piece) string { return fmt.Sprintf("%s%d_%d", c.folder(), p.From, p.To) }

// Put stores the batches of a piece, and returns the size of the object. It fills in the fields of
// p that describe the stored bytes.
func (a *Archive) Put(ctx context.Context, c Chain, p Piece, batches []byte, scratch *Buffer) (sizeBytes int64, _ error) {
	stored := batches
	if a.Encrypts() {
		stored = a.keys.seal(scratch.take(len(batches) + sealRoom)[:0], batches, purpose(c, p))
	}
	p.Key = a.Fingerprint()
	p.SizeBytes = int64(len(stored))
	p.CRC = crc32.Checksum(stored, castagnoli)
	return p.SizeBytes, inventory.Retry(ctx, func() error {
		return a.store.Put(ctx, a.PieceKey(c, p), bytes.NewReader(stored), p.SizeBytes)
	})
}

// Get downloads a piece into a buffer, checks it, and returns its batches. An error names the
// object. If it wraps [ErrNoKey], the stored bytes are intact. A damaged piece becomes suspect.
func (a *Archive) Get(ctx context.Context, c Chain, p Piece, into *Buffer) (batches []byte, _ error) {
	key := a.PieceKey(c, p)
	stored := into.take(int(p.SizeBytes))
	damaged := 0
	err := inventory.Retry(ctx, func() error {
		err := a.download(ctx, key, stored, p.CRC)
		if errors.Is(err, ErrDamaged) {
			damaged++
		}
		if damaged == packed.ReadTries {
			return inventory.Final(err)
		}
		return err
	})
	batches = stored
	if err == nil && p.Key != "" {
		batches, err = a.keys.open(stored, purpose(c, p))
	}
	if err == nil {
		err = checkBatches(batches, p)
	}
	if errors.Is(err, ErrDamaged) {
		return nil, a.reportDamage(ctx, key, err)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	return batches, nil
}

func (a *Archive) download(ctx context.Context, key string, into []byte, crc uint32) error {
	body, err := a.store.Get(ctx, key, 0, -1)
	if err != nil {
		return err
	}
	defer body.Close()
	for rest := into; len(rest) > 0; {
		n, err := body.Read(rest)
		rest = rest[n:]
		// Only io.EOF comes from the end of the object. A broken transfer gives another error.
		if err == io.EOF && len(rest) > 0 {
			return fmt.Errorf("%w: it is shorter than its key states", ErrDamaged)
		}
		if err != nil && err != io.EOF {
			return err
		}
	}
	if crc32.Checksum(into, castagnoli) != crc {
		return fmt.Errorf("%w: it does not have the checksum that its key states", ErrDamaged)
	}
	return nil
}

// checkBatches checks that the batches fill the object, and lie in order within the piece's range.
func checkBatches(batches []byte, p Piece) error {
	reached := p.From
	for len(batches) > 0 {
		b, rest, err := record.Next(batches)
		if err != nil {
			return fmt.Errorf("%w: after offset %d: %v", ErrDamaged, reached, err)
		}
		if b.NextOffset() <= reached || b.BaseOffset() >= p.To {
			return fmt.Errorf("%w: it has a batch at offset %d, which does not belong there", ErrDamaged, b.BaseOffset())
		}
		reached = b.NextOffset()
		batches = rest
	}
	return nil
}

// IsLost reports whether an error says that an object is damaged or missing, and not that the store
// has failed.
func IsLost(err error) bool {
	return slices.ContainsFunc([]error{ErrDamaged, objstore.ErrNotFound}, func(lost error) bool { return errors.Is(err, lost) })
}
