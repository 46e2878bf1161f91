package reader

import (
	"math/bits"
	"sync"
)

// Buffers between these sizes are reused.
const (
	minPooledBytes = 16 << 10
	maxPooledBytes = 16 << 20
)

// bufferPool reuses buffers, so that fast reads make no garbage. Buffers are pooled by size, with
// four size classes from one power of two to the next.
type bufferPool struct {
	bySize [4 * 25]sync.Pool
}

type buffer struct {
	bytes []byte
}

// sizeClass returns the capacity of a buffer for n bytes, and the index of its pool. The index is
// -1 if such buffers are not pooled.
func sizeClass(n int) (capacity, class int) {
	if n < minPooledBytes || n > maxPooledBytes {
		return n, -1
	}
	shift := bits.Len(uint(n-1)) - 3
	steps := (n-1)>>shift + 1 // n in units of 1<<shift, rounded up; always 5 to 8
	return steps << shift, 4*shift + steps - 5
}

// get returns a buffer of n bytes, which is not zeroed.
func (p *bufferPool) get(n int) *buffer {
	capacity, class := sizeClass(n)
	if class >= 0 {
		if b, ok := p.bySize[class].Get().(*buffer); ok {
			b.bytes = b.bytes[:n]
			return b
		}
	}
	return &buffer{bytes: make([]byte, n, capacity)}
}

func (p *bufferPool) put(b *buffer) {
	if _, class := sizeClass(cap(b.bytes)); class >= 0 {
		p.bySize[class].Put(b)
	}
}
