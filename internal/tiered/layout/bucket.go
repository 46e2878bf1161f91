package layout

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"gregor/internal/storage/objstore"
	"gregor/internal/tiered"
)

// DefaultChunkSize is the chunk size that the manual of Aiven's tiered storage plugin recommends.
const DefaultChunkSize = 4 << 20

// A Bucket returns these errors in addition to the errors of its store.
var (
	// ErrCorrupt means that downloaded data failed a check. The corruption may have happened in
	// transit, so a retry can succeed.
	ErrCorrupt = errors.New("the remote segment is damaged")
	// ErrNoKey means that the key pair needed to encrypt or decrypt a segment is not configured.
	ErrNoKey = errors.New("the key pair for the remote segment is missing")
)

// Options control how segments are written. Reads use only Prefix and Keys, and take everything
// else from the segment's manifest.
type Options struct {
	Prefix    string // prepended to every key; no '/' is added
	ChunkSize int    // bytes that are compressed and encrypted together; 0 is DefaultChunkSize

	Compress          bool
	CompressHeuristic bool // do not compress a segment whose first batch is already compressed

	Encrypt bool
	KeyID   string             // id of the key pair in Keys that encrypts new segments
	Keys    map[string]KeyPair // key pairs by id

	CustomFields []CustomField
}

// Bucket uploads, reads and deletes segments in an object store. It is safe for concurrent use.
type Bucket struct {
	store   objstore.Store
	o       Options
	zstd    zstdCodec
	buffers bufferPool
}

// New returns a Bucket backed by store. It sends no request. The caller must close the store.
func New(store objstore.Store, o Options) *Bucket {
	o.ChunkSize = cmp.Or(o.ChunkSize, DefaultChunkSize)
	return &Bucket{store: store, o: o}
}

// Store returns the underlying object store.
func (b *Bucket) Store() objstore.Store { return b.store }

// Prefix returns the common prefix of all keys.
func (b *Bucket) Prefix() string { return b.o.Prefix }

// Delete removes the objects of segments, and ignores missing objects. It deletes the manifests
// first, so that an interrupted deletion leaves nothing that looks complete.
//
// Like Aiven's plugin, it deletes only below the configured prefix, even if a segment's custom
// metadata names a different prefix. That prefix may belong to another cluster by now.
func (b *Bucket) Delete(ctx context.Context, segments ...tiered.Segment) error {
	if len(segments) == 0 {
		return nil
	}
	var manifests, others []string
	for _, s := range segments {
		keys := b.configuredKeys(s)
		manifests = append(manifests, keys.Manifest)
		others = append(others, keys.Log, keys.Indexes)
	}
	if err := b.store.Delete(ctx, manifests...); err != nil {
		return err
	}
	return b.store.Delete(ctx, others...)
}

// corrupt returns an ErrCorrupt that names the object and says what is wrong with it.
func corrupt(key, format string, args ...any) error {
	return fmt.Errorf("%w: %s: %s", ErrCorrupt, key, fmt.Sprintf(format, args...))
}
