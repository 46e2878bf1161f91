package wire

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"
)

// socket is a PooledReader whose bytes arrive in pieces.
type socket struct {
	rest  []byte
	piece func() int
	reads int
}

func (s *socket) Read(p []byte) (int, error) {
	s.reads++
	if len(s.rest) == 0 {
		return 0, io.EOF
	}
	n := copy(p[:min(len(p), s.piece())], s.rest)
	s.rest = s.rest[n:]
	return n, nil
}

func (s *socket) ReadPooled(from Buffers) ([]byte, int, error) {
	b := from.Take()
	n, err := s.Read(b)
	if n == 0 {
		from.Return(b)
		b = nil
	}
	return b, n, err
}

func farReader(s *socket, pool *Pool) *FrameReader {
	fr := NewFrameReader(s, pool, nil)
	fr.Far = true
	return fr
}

func wantFrame(t *testing.T, fr *FrameReader, want []byte) {
	t.Helper()
	var f Frame
	if err := fr.Next(&f, 2<<20); err != nil || !bytes.Equal(f.Bytes, want[4:]) {
		t.Fatalf("a frame of %d bytes was read as another of %d: %v", len(want)-4, len(f.Bytes), err)
	}
	f.Release()
}

func TestFarReaderTakesAnySizesInAnyPieces(t *testing.T) {
	var pool Pool
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		size := func() int { return 1 + random.IntN(1<<random.IntN(22)) }
		frames := make([][]byte, 8)
		for i := range frames {
			frames[i] = frame(size())
		}
		fr := farReader(&socket{rest: bytes.Join(frames, nil), piece: size}, &pool)
		for _, want := range frames {
			wantFrame(t, fr, want)
		}
		if err := fr.Wait(); err != io.EOF || pool.far.Load() != 0 {
			t.Fatalf("seed %d: at the end %v, and %d bytes of far buffers", seed, err, pool.far.Load())
		}
	}
}

func TestFarBuffersAreLimited(t *testing.T) {
	var pool Pool
	one := frame(128_000)
	in := bytes.Repeat(one, 6)
	var readers []*FrameReader
	for i := range allFarAhead/farAhead + 2 {
		s := &socket{rest: in, piece: func() int { return len(in) }}
		fr := farReader(s, &pool)
		readers = append(readers, fr)
		wantFrame(t, fr, one)
		s.reads = 0
		for range 5 {
			wantFrame(t, fr, one)
		}
		if far := i < allFarAhead/farAhead; (s.reads == 1) != far {
			t.Errorf("reader %d took five frames with %d reads", i, s.reads)
		}
	}
	for _, fr := range readers {
		fr.Close()
	}
	if n := pool.far.Load(); n != 0 {
		t.Errorf("closed readers have %d bytes", n)
	}
}
