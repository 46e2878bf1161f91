package layout

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"math"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/tiered"
)

// Upload stores the records, the indexes and the manifest of a segment, in this order. It returns
// the segment's custom metadata, or nil if Options.CustomFields is empty. After an error some of
// the objects may exist, and the caller must delete them. The caller must also close c.Records.
func (b *Bucket) Upload(ctx context.Context, s tiered.Segment, c *log.SegmentCopy) (custom []byte, err error) {
	if s.Size != c.Size || s.Size <= 0 || s.Size > math.MaxInt32 {
		return nil, fmt.Errorf("a segment of %d bytes cannot be stored as one of %d", c.Size, s.Size)
	}
	s.TxnIndexEmpty = len(c.Indexes.Transactions) == 0
	m := &Manifest{Segment: s, Described: true}
	m.chunks = chunkIndex{chunkSize: int64(b.o.ChunkSize), fileSize: s.Size}
	var sealer *sealer
	if b.o.Encrypt {
		m.chunks.overhead = sealOverhead
		sealer, err = b.newDataKey(m)
		if err != nil {
			return nil, err
		}
	}

	keys := b.configuredKeys(s)
	blocks, err := b.putRecords(ctx, keys.Log, m, sealer, c.Records)
	if err != nil {
		return nil, err
	}
	indexes, err := joinIndexes(m, sealer, c, blocks)
	if err != nil {
		return nil, err
	}
	manifest, err := m.encode(&b.zstd)
	if err != nil {
		return nil, err
	}
	if err := b.store.Put(ctx, keys.Indexes, bytes.NewReader(indexes), int64(len(indexes))); err != nil {
		return nil, err
	}
	// The manifest must be stored last. A restore works without __remote_log_metadata, and treats a
	// segment as complete if its records, indexes and manifest all exist. If the manifest came
	// earlier, records that failed a check during the upload could be restored.
	if err := b.store.Put(ctx, keys.Manifest, bytes.NewReader(manifest), int64(len(manifest))); err != nil {
		return nil, err
	}
	total := m.LogBytes() + int64(len(indexes)+len(manifest))
	return encodeCustom(b.o.CustomFields, total, b.o.Prefix, segmentPath(s)), nil
}

// putRecords stores the records, completes the manifest's chunk index, and returns the checksums of
// the blocks.
func (b *Bucket) putRecords(ctx context.Context, key string, m *Manifest, s *sealer, records io.Reader) ([]uint32, error) {
	var summer blockSummer
	source := bufio.NewReaderSize(io.TeeReader(records, &summer), record.HeaderSize)
	m.Compressed = b.o.Compress
	if b.o.Compress && b.o.CompressHeuristic {
		head, err := source.Peek(int(min(record.HeaderSize, m.Segment.Size)))
		if err != nil {
			return nil, fmt.Errorf("read the first batch for %s: %w", key, err)
		}
		m.Compressed = !beginsCompressed(head)
	}

	var body io.Reader = source
	size := m.LogBytes()
	if m.Compressed || s != nil {
		body = &chunkEncoder{source: source, manifest: m, zstd: &b.zstd, sealer: s}
	}
	if m.Compressed {
		size = -1
	}
	if err := b.store.Put(ctx, key, body, size); err != nil {
		return nil, err
	}
	// A store that knows the size may stop reading before EOF. Read to the end, where the source
	// may still report damaged records.
	if _, err := io.Copy(io.Discard, source); err != nil {
		return nil, fmt.Errorf("read the records for %s: %w", key, err)
	}
	if summer.total != m.Segment.Size {
		return nil, fmt.Errorf("the records for %s have %d bytes, not %d", key, summer.total, m.Segment.Size)
	}
	return summer.sums, nil
}

func beginsCompressed(head []byte) bool {
	if len(head) < record.HeaderSize || head[magicPosition] != record.Magic {
		return false
	}
	return record.Batch(head).Codec() != 0
}

// chunkEncoder is a reader that compresses or encrypts its source chunk by chunk. It records the
// end position of each compressed chunk in the manifest.
type chunkEncoder struct {
	source   io.Reader
	manifest *Manifest
	zstd     *zstdCodec
	sealer   *sealer

	next                      int64  // index of the next chunk to encode
	unread                    []byte // the rest of the last encoded chunk
	plain, compressed, sealed []byte // buffers that are reused for each chunk
}

func (e *chunkEncoder) Read(p []byte) (int, error) {
	if len(e.unread) == 0 {
		if e.next == e.manifest.chunks.count() {
			return 0, io.EOF
		}
		if err := e.encodeNext(); err != nil {
			return 0, err
		}
	}
	n := copy(p, e.unread)
	e.unread = e.unread[n:]
	return n, nil
}

func (e *chunkEncoder) encodeNext() error {
	chunks := &e.manifest.chunks
	if e.plain == nil {
		e.plain = make([]byte, chunks.plainSize(0))
	}
	chunk := e.plain[:chunks.plainSize(e.next)]
	_, err := io.ReadFull(e.source, chunk)
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		// Do not pass an EOF error on. The store would treat it as the regular end of an object of
		// unknown size.
		return fmt.Errorf("the records end before their size of %d bytes", chunks.fileSize)
	}
	if err != nil {
		return err
	}
	if e.manifest.Compressed {
		e.compressed, err = e.zstd.compress(e.compressed[:0], chunk)
		if err != nil {
			return err
		}
		chunk = e.compressed
	}
	if e.sealer != nil {
		e.sealed = e.sealer.seal(e.sealed[:0], chunk)
		chunk = e.sealed
	}
	if e.manifest.Compressed {
		chunks.ends = append(chunks.ends, chunks.storedStart(e.next)+int64(len(chunk)))
	}
	e.unread = chunk
	e.next++
	return nil
}

// joinIndexes concatenates a segment's indexes, followed by gregor's checksums, into one object for
// the remote store. It records the position of each index in the manifest.
func joinIndexes(m *Manifest, s *sealer, c *log.SegmentCopy, blocks []uint32) ([]byte, error) {
	t := trailer{facts: factsChecksum(m), blocks: blocks, committed: c.Committed[:min(len(c.Committed), maxCommitted)]}
	t.laterEpochs = c.LaterEpochs[:min(len(c.LaterEpochs), maxLaterEpochs)]
	var object []byte
	for i := range indexCount {
		index := *i.In(&c.Indexes)
		if i == Transactions && len(index) == 0 {
			continue
		}
		if len(index) > maxIndexBytes-sealOverhead {
			return nil, fmt.Errorf("the %s has %d bytes, and at most %d can be stored", i, len(index), maxIndexBytes-sealOverhead)
		}
		start := len(object)
		// Leave an empty index unencrypted, as Aiven's plugin does.
		if len(index) > 0 {
			object = s.seal(object, index)
		}
		m.indexes[i] = &indexRange{Position: int64(start), Size: int64(len(object) - start)}
		t.indexes[i] = checksum(index)
	}
	return t.appendTo(object, s), nil
}
