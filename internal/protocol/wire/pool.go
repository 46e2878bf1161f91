package wire

import (
	"math/bits"
	"sync"
	"sync/atomic"
)

// Buffers are pooled in classes, four for each doubling of the size, so that at most a fifth of a
// buffer is unused. Buffers above the largest class are left to the garbage collector: the memory
// of a single 100 MB request must not stay allocated.
const (
	minClass    = 512
	maxClass    = 4 << 20
	minBits     = 9 // log2 of minClass
	classes     = 13*perDoubling + 1
	perDoubling = 4
)

// Pool provides byte slices for reuse. The zero value is ready to use. It is safe for concurrent
// use.
type Pool struct {
	classes [classes]sync.Pool
	boxes   sync.Pool    // boxes recycles the *[]byte wrappers, so that Put does not allocate.
	parts   sync.Pool    // parts holds values of the type *[pooledParts]Part.
	far     atomic.Int64 // far is the total size of the large read-ahead buffers in use.
}

// Get returns a slice of length n with undefined content.
func (p *Pool) Get(n int) []byte {
	c := class(n)
	if c < 0 {
		return make([]byte, n)
	}
	if box, ok := p.classes[c].Get().(*[]byte); ok {
		b := *box
		*box = nil
		p.boxes.Put(box)
		return b[:n]
	}
	return make([]byte, n, classSize(c))
}

// Put returns a slice to the pool. The caller must have the only reference to it.
func (p *Pool) Put(b []byte) {
	n := cap(b)
	if n < minClass || n > maxClass {
		return
	}
	// Round down to a size class, so that the buffer is large enough for every Get from that class.
	c := class(n)
	if classSize(c) > n {
		c--
	}
	box, ok := p.boxes.Get().(*[]byte)
	if !ok {
		box = new([]byte)
	}
	*box = b[:0]
	p.classes[c].Put(box)
}

// pooledParts is the capacity of the pooled lists of parts, which take 3 KB each.
const pooledParts = 64

// getParts returns an empty list with room for n parts.
func (p *Pool) getParts(n int) []Part {
	if n == 0 || n > pooledParts {
		return make([]Part, 0, n)
	}
	if parts, ok := p.parts.Get().(*[pooledParts]Part); ok {
		return parts[:0]
	}
	return make([]Part, 0, pooledParts)
}

// PutParts returns the parts of [FetchResponse.Encode] to the pool. It does not close their ranges.
func (p *Pool) PutParts(parts []Part) {
	if cap(parts) == pooledParts {
		clear(parts)
		p.parts.Put((*[pooledParts]Part)(parts[:pooledParts]))
	}
}

// class returns the index of the smallest size class that holds n bytes, or -1 if n is too large
// for the pool.
func class(n int) int {
	if n <= minClass {
		return 0
	}
	if n > maxClass {
		return -1
	}
	doubling := bits.Len(uint(n-1)) - 1 // n is in (1<<doubling, 2<<doubling]
	quarter := (n - 1 - 1<<doubling) >> (doubling - 2)
	return (doubling-minBits)*perDoubling + quarter + 1
}

func classSize(c int) int {
	return (perDoubling + c%perDoubling) << (c/perDoubling + minBits - 2)
}
