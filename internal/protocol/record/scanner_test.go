package record

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"testing"

	"gregor/test/kit"
)

// naiveScanner is a simple reference implementation of Scanner that holds the whole file in memory.
type naiveScanner []byte

func (n naiveScanner) batch(pos int64) (Batch, error) {
	rest := n[pos:]
	if len(rest) <= magicAt {
		return nil, ErrTruncated
	}
	b, _, err := Next(rest)
	if errors.Is(err, ErrOldMagic) {
		if m, _, err := NextMessage(rest); err != nil || m.CheckCRC() != nil {
			return nil, ErrCorrupt
		}
	}
	return b, err
}

func (n naiveScanner) check(pos int64) (Batch, error) {
	b, err := n.batch(pos)
	if err == nil {
		err = b.CheckCRC()
	}
	return b, err
}

func (n naiveScanner) find(from int64, fits func(Batch) bool) (int64, bool) {
	for pos := from; pos+magicAt < int64(len(n)); pos++ {
		if n[pos+magicAt] != Magic {
			continue // skip the expensive check below
		}
		if b, err := n.check(pos); err == nil && fits(b) {
			return pos, true
		}
	}
	return 0, false
}

// kind returns the sentinel error that err wraps, or err itself if there is none.
func kind(err error) error {
	for _, k := range []error{ErrTruncated, ErrCorrupt, ErrOldMagic} {
		if errors.Is(err, k) {
			return k
		}
	}
	return err
}

// compareAt checks that the Scanner and the naive implementation return the same results at the
// file position pos.
func compareAt(t *testing.T, s *Scanner, n naiveScanner, pos int64) {
	t.Helper()
	limit := int64(len(n))
	want, wantErr := n.batch(pos)
	head, size, err := s.Header(pos, limit)
	if kind(err) != kind(wantErr) || err == nil && (size != int64(len(want)) || !bytes.Equal(head[:HeaderSize], want[:HeaderSize])) {
		t.Fatalf("header at %d of %d: size %d, %v; want %d, %v", pos, limit, size, err, len(want), wantErr)
	}
	whole, err := s.Batch(pos, limit)
	if kind(err) != kind(wantErr) || !bytes.Equal(whole, want) {
		t.Fatalf("batch at %d of %d: %d bytes, %v; want %d, %v", pos, limit, len(whole), err, len(want), wantErr)
	}
	want, wantErr = n.check(pos)
	head, size, err = s.Check(pos, limit)
	if kind(err) != kind(wantErr) || err == nil && (size != int64(len(want)) || !bytes.Equal(head, want[:HeaderSize])) {
		t.Fatalf("check at %d of %d: size %d, %v; want %d, %v", pos, limit, size, err, len(want), wantErr)
	}
}

// randomFile generates a segment file from random parts: record batches, legacy messages, zeros and
// garbage. Some parts are truncated or corrupted. It also returns the position of each part.
func randomFile(rnd *rand.Rand) (file []byte, starts []int64) {
	for range 1 + rnd.IntN(8) {
		starts = append(starts, int64(len(file)))
		value := make([]byte, rnd.IntN([]int{10, 1000, 30_000}[rnd.IntN(3)]))
		for i := range value {
			value[i] = byte(rnd.IntN(20)) // small values, so that some look like a magic byte
		}
		var part []byte
		switch rnd.IntN(8) {
		case 0:
			part = value // garbage
		case 1:
			part = make([]byte, len(value)) // zeros
		case 2:
			part = message(int8(rnd.IntN(2)), int64(len(starts)), 0, 5, nil, value)
		default:
			b := NewBuilder(BuilderOptions{BaseOffset: int64(len(starts)), LeaderEpoch: 1})
			b.Append(5, nil, value)
			part = b.Build()
		}
		switch rnd.IntN(6) {
		case 0:
			part = part[:rnd.IntN(len(part)+1)]
		case 1:
			if len(part) > 0 {
				part[rnd.IntN(min(len(part), 2*HeaderSize))] ^= 1 << rnd.IntN(8)
			}
		}
		file = append(file, part...)
	}
	return file, starts
}

// TestScannerIsTheNaiveOne compares Scanner with a naive implementation that has the whole file in
// memory. The file contents, the read positions and the buffer sizes are random.
func TestScannerIsTheNaiveOne(t *testing.T) {
	for seed := range kit.Seeds(kit.Size(15, 200)) {
		rnd := rand.New(rand.NewPCG(seed, 1))
		file, starts := randomFile(rnd)
		s := NewScanner(bytes.NewReader(file), 1+rnd.IntN(1000))
		s.piece = 1 + rnd.Int64N(200)
		for range 40 {
			pos := starts[rnd.IntN(len(starts))]
			if rnd.IntN(3) == 0 {
				pos = rnd.Int64N(int64(len(file)) + 1)
			}
			compareAt(t, s, file, pos)
		}
		for range 10 {
			from, least := rnd.Int64N(int64(len(file))+1), rnd.Int64N(12)
			fits := func(b Batch) bool { return b.BaseOffset() >= least }
			want, wantFound := naiveScanner(file).find(from, fits)
			pos, found, err := s.Find(from, int64(len(file)), fits)
			if pos != want || found != wantFound || err != nil {
				t.Fatalf("seed %d: a batch from offset %d on, behind position %d: %d, %v, %v; want %d, %v",
					seed, least, from, pos, found, err, want, wantFound)
			}
		}
		s.Close()
	}
}

func FuzzScanner(f *testing.F) {
	seeds(f)
	f.Fuzz(func(t *testing.T, in []byte) {
		s := NewScanner(bytes.NewReader(in), 1+len(in)/3)
		defer s.Close()
		s.piece = 100
		for pos := range int64(min(len(in), 200)) {
			compareAt(t, s, in, pos)
		}
		all := func(Batch) bool { return true }
		want, wantFound := naiveScanner(in).find(0, all)
		if pos, found, err := s.Find(0, int64(len(in)), all); pos != want || found != wantFound || err != nil {
			t.Fatalf("%d, %v, %v; want %d, %v", pos, found, err, want, wantFound)
		}
	})
}

// repeated simulates a large file that consists of one batch repeated many times. Only one copy of
// the batch is in memory.
type repeated struct {
	batch Batch
	size  int64
}

func (r repeated) ReadAt(p []byte, off int64) (n int, err error) {
	for n < len(p) && off < r.size {
		c := copy(p[n:min(int64(len(p)), int64(n)+r.size-off)], r.batch[off%int64(len(r.batch)):])
		n, off = n+c, off+int64(c)
	}
	if n < len(p) {
		err = io.EOF
	}
	return n, err
}

// TestTheScannerUsesBoundedMemory scans a 240 MB file of large batches. It then corrupts every
// checksum, and searches the whole file for a valid batch. It must allocate at most 1 MiB in total.
func TestTheScannerUsesBoundedMemory(t *testing.T) {
	skipUnderRace(t)
	b := NewBuilder(BuilderOptions{})
	b.Append(1, nil, make([]byte, 30<<20))
	file := repeated{batch: b.Build()}
	file.size = 8 * int64(len(file.batch))
	got := allocated(func() {
		s := NewScanner(file, 64<<10)
		defer s.Close()
		for pos := int64(0); pos < file.size; {
			_, size, err := s.Check(pos, file.size)
			if err != nil {
				t.Fatal(err)
			}
			pos += size
		}
		file.batch[crcAt]++
		defer func() { file.batch[crcAt]-- }()
		if pos, found, err := s.Find(0, file.size, func(Batch) bool { return true }); found || err != nil {
			t.Fatal(pos, err)
		}
	})
	if got > 1<<20 {
		t.Errorf("%d bytes allocated to read %d", got, file.size)
	}
}

// The Scanner must return an I/O error as such, and not mistake it for the end of the file or a
// corrupt batch.
func TestAReadErrorIsNotABadBatch(t *testing.T) {
	s := NewScanner(brokenDisk{}, 4096)
	defer s.Close()
	if _, _, err := s.Check(0, 1000); !errors.Is(err, errBrokenDisk) || IsBadBatch(err) {
		t.Error(err)
	}
	if _, found, err := s.Find(0, 1000, func(Batch) bool { return true }); found || !errors.Is(err, errBrokenDisk) {
		t.Error(found, err)
	}
}

var errBrokenDisk = errors.New("input/output error")

type brokenDisk struct{}

func (brokenDisk) ReadAt([]byte, int64) (int, error) { return 0, errBrokenDisk }
