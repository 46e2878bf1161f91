package layout

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"gregor/internal/storage/log"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered"
)

// Manifest downloads the manifest of a segment. s needs only the fields that ParseKey sets. Unlike
// [Bucket.Open], Manifest needs no encryption keys, and does not verify the manifest's checksum.
func (b *Bucket) Manifest(ctx context.Context, s tiered.Segment) (*Manifest, error) {
	key := b.Keys(s).Manifest
	data, err := b.readManifest(ctx, key)
	// A segment's custom metadata can name a key prefix that differs from the configured prefix.
	// Aiven's plugin always uses the configured prefix for the manifest, so look there too.
	configured := b.configuredKeys(s).Manifest
	if errors.Is(err, objstore.ErrNotFound) && configured != key {
		key = configured
		data, err = b.readManifest(ctx, key)
	}
	if err != nil {
		return nil, err
	}
	m, err := decodeManifest(data, &b.zstd)
	if err != nil {
		return nil, corrupt(key, "%v", err)
	}
	if err := m.match(s); err != nil {
		return nil, corrupt(key, "%v", err)
	}
	return m, nil
}

func (b *Bucket) readManifest(ctx context.Context, key string) ([]byte, error) {
	body, err := b.store.Get(ctx, key, 0, -1)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return readRest(body, key, maxManifestBytes)
}

// Opened is a stored segment whose records can be read. It holds no connection, and may be used
// from any goroutine.
type Opened struct {
	*Manifest
	bucket  *Bucket
	keys    Keys
	sealer  *sealer
	trailer *trailer // gregor's checksums; nil if Aiven's plugin wrote the segment
}

// Open downloads a remote segment's manifest and the wanted indexes, in two requests. It verifies
// their checksums, unless the segment has none because Aiven's plugin uploaded it.
func (b *Bucket) Open(ctx context.Context, s tiered.Segment, wanted ...Index) (*Opened, log.SegmentIndexes, error) {
	m, err := b.Manifest(ctx, s)
	if err != nil {
		return nil, log.SegmentIndexes{}, err
	}
	o := &Opened{Manifest: m, bucket: b, keys: b.Keys(s)}
	o.sealer, err = b.dataKeyOf(m, o.keys.Manifest)
	if err != nil {
		return nil, log.SegmentIndexes{}, err
	}
	indexes, err := o.readIndexes(ctx, wanted)
	if err != nil {
		return nil, log.SegmentIndexes{}, err
	}
	if err := o.compareChecksums(indexes, wanted); err != nil {
		return nil, log.SegmentIndexes{}, err
	}
	return o, indexes, nil
}

// HasChecksums reports whether the segment has gregor's checksum trailer. If so, every byte read
// through Records is verified.
func (o *Opened) HasChecksums() bool { return o.trailer != nil }

// Committed considers the transactions that were still open at the end of the segment. It returns
// the producer ids of those that later committed. It returns nil for segments written by Aiven's
// plugin or by older releases.
func (o *Opened) Committed() []int64 {
	if o.trailer == nil {
		return nil
	}
	return o.trailer.committed
}

// LaterEpochs returns the leader epochs that came after this segment in the uploading broker's
// local log. It returns nil for segments written by Aiven's plugin or by older releases.
func (o *Opened) LaterEpochs() []int32 {
	if o.trailer == nil {
		return nil
	}
	return o.trailer.laterEpochs
}

// MemoryBytes returns about how much memory o takes.
func (o *Opened) MemoryBytes() int64 {
	size := 2048 + 8*len(o.chunks.ends) + 16*len(o.Segment.Epochs) + len(o.wrappedKey) + len(o.aad)
	if o.trailer != nil {
		size += 4*len(o.trailer.blocks) + 8*len(o.trailer.committed) + 4*len(o.trailer.laterEpochs)
	}
	return int64(size)
}

// readIndexes downloads the wanted indexes of a remote segment. All of a segment's indexes are in
// one object, at whose end gregor stores checksums. readIndexes also reads the checksums, if there
// are any, into o.trailer.
func (o *Opened) readIndexes(ctx context.Context, wanted []Index) (log.SegmentIndexes, error) {
	var indexes log.SegmentIndexes
	key := o.keys.Indexes
	order := slices.DeleteFunc(o.indexOrder(), func(i Index) bool { return !slices.Contains(wanted, i) })
	// Read at least the last byte of the indexes, even if no index is wanted. The object may end
	// there, and stores reject a range that begins at the end of an object.
	position := max(0, o.IndexBytes()-1)
	if len(order) > 0 {
		position = min(position, o.indexes[order[0]].Position)
	}
	body, err := o.bucket.store.Get(ctx, key, position, -1)
	if err != nil {
		return indexes, err
	}
	defer body.Close()

	for _, i := range order {
		r := o.indexes[i]
		if r.Size == 0 {
			continue
		}
		if err := skip(body, key, r.Position-position); err != nil {
			return indexes, err
		}
		stored, err := readGrowing(body, key, int(r.Size))
		if err != nil {
			return indexes, err
		}
		position = r.Position + r.Size
		*i.In(&indexes), err = o.sealer.open(stored)
		if err != nil {
			return indexes, corrupt(key, "its %s cannot be decrypted: %v", i, err)
		}
	}
	if err := skip(body, key, o.IndexBytes()-position); err != nil {
		return indexes, err
	}
	rest, err := readRest(body, key, maxTrailerBytes)
	if err != nil || len(rest) == 0 {
		return indexes, err
	}
	o.trailer, err = decodeTrailer(rest, o.sealer, o.Segment.Size)
	if err != nil {
		return indexes, corrupt(key, "%v", err)
	}
	return indexes, nil
}

func (o *Opened) compareChecksums(indexes log.SegmentIndexes, wanted []Index) error {
	if o.trailer == nil {
		return nil
	}
	if factsChecksum(o.Manifest) != o.trailer.facts {
		return corrupt(o.keys.Manifest, "it does not have the checksum that %s states", o.keys.Indexes)
	}
	for _, i := range wanted {
		if checksum(*i.In(&indexes)) != o.trailer.indexes[i] {
			return corrupt(o.keys.Indexes, "its %s has a wrong checksum", i)
		}
	}
	return nil
}

// fill reads len(p) bytes. Unlike io.ReadFull, it distinguishes an object that is too short
// (ErrCorrupt) from an interrupted download.
func fill(body io.Reader, key string, p []byte) error {
	for len(p) > 0 {
		n, err := body.Read(p)
		p = p[n:]
		if err != nil && len(p) > 0 {
			return readError(key, err)
		}
	}
	return nil
}

func skip(body io.Reader, key string, n int64) error {
	if _, err := io.CopyN(io.Discard, body, n); err != nil {
		return readError(key, err)
	}
	return nil
}

// readGrowing reads size bytes. It grows the buffer as data arrives, so that a corrupt size does
// not cause a huge allocation.
func readGrowing(body io.Reader, key string, size int) ([]byte, error) {
	var data []byte
	for len(data) < size {
		step := min(size-len(data), max(len(data), 4<<20))
		data = append(data, make([]byte, step)...)
		if err := fill(body, key, data[len(data)-step:]); err != nil {
			return nil, err
		}
	}
	return data, nil
}

func readRest(body io.Reader, key string, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(body, limit+1))
	if err != nil {
		return nil, readError(key, err)
	}
	if int64(len(data)) > limit {
		return nil, corrupt(key, "the object is too large")
	}
	return data, nil
}

func readError(key string, err error) error {
	if err == io.EOF {
		return corrupt(key, "the object is shorter than its manifest says")
	}
	return fmt.Errorf("read %s: %w", key, err)
}
