package server

import (
	"bufio"
	"io"
	"sync"
	"testing"
)

func TestFewClientsGetALargeCopyBuffer(t *testing.T) {
	var buffers copyBuffers
	for round := range 2 { // the second round reuses the buffers of the first
		held, bytes := map[*bufio.Writer]*sync.Pool{}, 0
		for range largeCopies + 5 {
			out, pool := buffers.get(io.Discard, 1<<20)
			held[out], bytes = pool, bytes+out.Size()
		}
		if want := largeCopies*largeCopy + 5*smallCopy; bytes != want {
			t.Errorf("round %d: the buffers have %d bytes, want %d", round, bytes, want)
		}
		for out, pool := range held {
			buffers.put(out, pool)
		}
	}
}

func TestSmallWriteGetsASmallCopyBuffer(t *testing.T) {
	if out, _ := new(copyBuffers).get(io.Discard, smallCopy); out.Size() != smallCopy {
		t.Errorf("the buffer has %d bytes, want %d", out.Size(), smallCopy)
	}
}
