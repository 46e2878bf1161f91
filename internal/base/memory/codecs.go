package memory

import (
	"sync"
	"sync/atomic"
)

// heapPerCodec is the heap for each batch that may be in a codec at once. The windows and tables of
// zstd take about a third of it.
const heapPerCodec = 32 << 20

// codecs has one lock for each batch that may be in a codec, or none without a heap limit. Like the
// heap, the locks belong to all nodes of the process.
var codecs = sync.OnceValue(func() []sync.Mutex {
	heap, limited := HeapLimit()
	if !limited {
		return nil
	}
	return make([]sync.Mutex, min(max(heap, tinyHeapBytes)/heapPerCodec, 1024))
})

var nextCodec atomic.Uint64

// WithCodec calls work as soon as the heap has room for one more compressor or decompressor. Go
// interrupts a goroutine that computes for long, so otherwise each connection could hold one. work
// must only compute, and must not call WithCodec.
func WithCodec(work func()) {
	if locks := codecs(); locks != nil {
		defer lockOne(locks).Unlock()
	}
	work()
}

// lockOne takes a free lock. If there is none, the callers queue at the locks in turn.
func lockOne(locks []sync.Mutex) *sync.Mutex {
	first := int(nextCodec.Add(1) % uint64(len(locks)))
	for i := range locks {
		if lock := &locks[(first+i)%len(locks)]; lock.TryLock() {
			return lock
		}
	}
	locks[first].Lock()
	return &locks[first]
}
