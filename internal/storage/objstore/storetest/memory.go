package storetest

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/storage/objstore"
)

// Memory is an in-memory objstore.Store with fault injection. It has the limits of S3, and counts a
// request wherever S3 would need one. It waits only on timers and channels, so it works with a
// simulated clock.
type Memory struct {
	bucket *memoryBucket

	mu      sync.Mutex
	faults  func(Request) Fault
	down    error
	latency time.Duration
}

// memoryBucket is what the clients of one Memory share.
type memoryBucket struct {
	mu       sync.Mutex
	objects  map[string]memoryObject
	uploads  []objstore.Object // uploads lists the interrupted uploads.
	pageSize int
	counts   map[Op]int
	read     int64
}

type memoryObject struct {
	content  []byte // content is never modified in place.
	modified time.Time
}

// NewMemory returns an empty store without faults.
func NewMemory() *Memory {
	return &Memory{bucket: &memoryBucket{objects: map[string]memoryObject{}, counts: map[Op]int{}, pageSize: 1000}}
}

// Client returns another Memory that shares the objects and request counts, but has its own faults
// and latency.
func (m *Memory) Client() *Memory { return &Memory{bucket: m.bucket} }

// Keys returns the sorted keys that begin with prefix. Like Bytes, SetBytes and Remove, it ignores
// injected faults, and does not count as a request.
func (m *Memory) Keys(prefix string) []string {
	var keys []string
	for _, object := range m.bucket.after(prefix, "") {
		keys = append(keys, object.Key)
	}
	return keys
}

// Bytes returns a copy of an object, and whether it exists.
func (m *Memory) Bytes(key string) ([]byte, bool) {
	object, ok := m.bucket.get(key)
	return bytes.Clone(object.content), ok
}

// SetBytes stores a copy of content.
func (m *Memory) SetBytes(key string, content []byte) { m.bucket.put(key, bytes.Clone(content)) }

// Remove deletes objects.
func (m *Memory) Remove(keys ...string) {
	m.bucket.mu.Lock()
	defer m.bucket.mu.Unlock()
	for _, key := range keys {
		delete(m.bucket.objects, key)
	}
}

// Put implements objstore.Store.
func (m *Memory) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	if err := objstore.CheckKey(key); err != nil {
		return err
	}
	fault, err := m.begin(ctx, Request{Op: OpPut, Key: key, Length: size})
	if err != nil {
		return err
	}
	var content bytes.Buffer
	content.Grow(int(max(size, 0)) + bytes.MinRead)
	if _, err := content.ReadFrom(objstore.Sized(body, size)); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if fault.Cut {
		m.bucket.leaveUpload(key)
		return ErrCut
	}
	return fault.apply(func() error {
		m.bucket.put(key, content.Bytes())
		return nil
	})
}

// Get implements objstore.Store.
func (m *Memory) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	if err := objstore.CheckRange(offset, length); err != nil {
		return nil, err
	}
	return m.open(ctx, Request{Op: OpGet, Key: key, Offset: offset, Length: length})
}

func (m *Memory) open(ctx context.Context, request Request) (*memoryBody, error) {
	if err := objstore.CheckKey(request.Key); err != nil {
		return nil, err
	}
	fault, err := m.begin(ctx, request)
	if err != nil {
		return nil, err
	}
	if fault.LoseAnswer {
		return nil, ErrAnswerLost
	}
	object, ok := m.bucket.get(request.Key)
	if !ok {
		return nil, fmt.Errorf("%s in %s: %w", request.Key, m, objstore.ErrNotFound)
	}
	content := object.content[min(request.Offset, int64(len(object.content))):]
	if request.Length >= 0 && request.Length < int64(len(content)) {
		content = content[:request.Length]
	}
	body := &memoryBody{ctx: ctx, bucket: m.bucket}
	body.rest, body.end = fault.damage(content)
	return body, nil
}

type memoryBody struct {
	ctx    context.Context
	bucket *memoryBucket
	rest   []byte
	end    error
}

func (b *memoryBody) Read(p []byte) (int, error) {
	if b.ctx.Err() != nil {
		return 0, context.Cause(b.ctx)
	}
	if len(b.rest) == 0 {
		return 0, b.end
	}
	n := copy(p, b.rest)
	b.rest = b.rest[n:]
	b.bucket.mu.Lock()
	defer b.bucket.mu.Unlock()
	b.bucket.read += int64(n)
	return n, nil
}

func (b *memoryBody) Close() error { return nil }

// ListAfter implements objstore.Store. Each page is a request, and shows the objects as they are at
// that time.
func (m *Memory) ListAfter(ctx context.Context, prefix, after string) iter.Seq2[objstore.Object, error] {
	return func(yield func(objstore.Object, error) bool) {
		last := after
		for {
			fault, err := m.begin(ctx, Request{Op: OpList, Key: prefix})
			if err == nil && (fault.LoseAnswer || fault.Cut) {
				err = ErrAnswerLost
			}
			if err != nil {
				yield(objstore.Object{}, err)
				return
			}
			rest := m.bucket.after(prefix, last)
			page := rest[:min(len(rest), m.bucket.keysPerRequest())]
			for _, object := range page {
				if !yield(object, nil) {
					return
				}
				last = object.Key
			}
			if len(page) == len(rest) {
				return
			}
		}
	}
}

// Delete implements objstore.Store.
func (m *Memory) Delete(ctx context.Context, keys ...string) error {
	for _, key := range keys {
		if err := objstore.CheckKey(key); err != nil {
			return err
		}
	}
	for batch := range slices.Chunk(slices.Clone(keys), m.bucket.keysPerRequest()) {
		fault, err := m.begin(ctx, Request{Op: OpDelete, Key: batch[0], Keys: batch})
		if err != nil {
			return err
		}
		if fault.Cut {
			m.Remove(batch[len(batch)/2:]...)
			return ErrCut
		}
		err = fault.apply(func() error {
			m.Remove(batch...)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Load implements objstore.Store.
func (m *Memory) Load(ctx context.Context, key string) ([]byte, string, error) {
	body, err := m.open(ctx, Request{Op: OpLoad, Key: key, Length: -1})
	if err != nil {
		return nil, "", err
	}
	content, err := objstore.ReadSmall(body)
	if err != nil {
		return nil, "", err
	}
	return content, objstore.VersionOf(content), nil
}

// Swap implements objstore.Store.
func (m *Memory) Swap(ctx context.Context, key string, content []byte, version string) error {
	if err := objstore.CheckKey(key); err != nil {
		return err
	}
	fault, err := m.begin(ctx, Request{Op: OpSwap, Key: key, Length: int64(len(content))})
	if err != nil {
		return err
	}
	if fault.Cut {
		return ErrCut
	}
	content = bytes.Clone(content)
	return fault.apply(func() error { return m.bucket.swap(key, content, version) })
}

// AbortUploads implements objstore.Store.
func (m *Memory) AbortUploads(ctx context.Context, prefix string, before time.Time) (int, error) {
	if _, err := m.begin(ctx, Request{Op: OpAbortUploads, Key: prefix}); err != nil {
		return 0, err
	}
	b := m.bucket
	b.mu.Lock()
	defer b.mu.Unlock()
	all := len(b.uploads)
	b.uploads = slices.DeleteFunc(b.uploads, func(upload objstore.Object) bool {
		return strings.HasPrefix(upload.Key, prefix) && upload.Modified.Before(before)
	})
	return all - len(b.uploads), nil
}

func (m *Memory) String() string { return "the store in memory" }

// Close does nothing. The store stays usable, so that a test can restart a node with it.
func (m *Memory) Close() error { return nil }

func (b *memoryBucket) get(key string) (memoryObject, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	object, ok := b.objects[key]
	return object, ok
}

func (b *memoryBucket) put(key string, content []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.objects[key] = memoryObject{content: content, modified: time.Now()}
}

func (b *memoryBucket) swap(key string, content []byte, version string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	current := ""
	if object, ok := b.objects[key]; ok {
		current = objstore.VersionOf(object.content)
	}
	if current != version {
		return fmt.Errorf("%s: %w", key, objstore.ErrChanged)
	}
	b.objects[key] = memoryObject{content: content, modified: time.Now()}
	return nil
}

func (b *memoryBucket) leaveUpload(key string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.uploads = append(b.uploads, objstore.Object{Key: key, Modified: time.Now()})
}

func (b *memoryBucket) keysPerRequest() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.pageSize
}

// after returns the objects whose keys begin with prefix and come after last, in order.
func (b *memoryBucket) after(prefix, last string) []objstore.Object {
	b.mu.Lock()
	defer b.mu.Unlock()
	var objects []objstore.Object
	for key, object := range b.objects {
		if key > last && strings.HasPrefix(key, prefix) {
			objects = append(objects, objstore.Object{Key: key, Size: int64(len(object.content)), Modified: object.modified})
		}
	}
	slices.SortFunc(objects, func(a, b objstore.Object) int { return strings.Compare(a.Key, b.Key) })
	return objects
}
