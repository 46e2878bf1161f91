package storage

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

// TestTornBatchIsDropped simulates a power failure during the sync of a batch of transactions. A
// random subset of the batch's sectors reaches the disk.
func TestTornBatchIsDropped(t *testing.T) {
	gaps := 0
	for seed := range kit.Seeds(200) {
		rnd := rand.New(rand.NewPCG(seed, 1))
		f := newFixture(t)
		f.opts.PreAllocBytes = 16 << 10
		s, _ := f.open()
		acked := 1 + rnd.Int64N(20)
		f.must(f.put(s, 1, acked))
		var before []byte
		f.patch("log.1", func(b []byte) []byte { before = slices.Clone(b); return b })
		f.must(f.put(s, acked+1, acked+60))
		f.patch("log.1", func(b []byte) []byte {
			for at := 0; at < len(b); at += sectorBytes {
				end := min(at+sectorBytes, len(b))
				if rnd.IntN(2) == 0 {
					copy(b[at:end], before[at:])
				}
			}
			return b
		})
		disk := f.disk.Crash(nil) // a copy of the disk that the first store cannot change
		f.must(s.Close())
		g := newFixture(t)
		g.disk, g.fs = disk, disk
		s, r, err := g.try()
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if s.last < acked || s.last > acked+60 {
			t.Fatalf("seed %d: %d is the last, %d was acknowledged, %d appended", seed, s.last, acked, acked+60)
		}
		if s.last > acked && s.last < acked+60 {
			gaps++
		}
		r.expect(t, texts(1, s.last)...)
		last := s.last
		f.must(g.put(s, last+1, last+2))
		f.must(s.Close())
		s, r = g.open()
		r.expect(t, texts(1, last+2)...)
		f.must(s.Close())
	}
	if gaps < 20 {
		t.Fatalf("only %d batches with a gap", gaps)
	}
}

// TestTornFirstBatchIsDropped simulates a power failure during the first sync of a log file. It
// zeroes various pages, including the page with the file header.
func TestTornFirstBatchIsDropped(t *testing.T) {
	const page = 4096
	for name, lost := range map[string][]int{
		"the first": {0}, "one in the middle": {2}, "several": {1, 3}, "all but the first": {1, 2, 3, 4, 5},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			s, _ := f.open()
			f.must(f.put(s, 1, 400))
			whole := int64(0) // transactions before the first page that is lost
			f.patch("log.1", func(b []byte) []byte {
				for at := fileHeaderBytes; at < lost[0]*page; whole++ {
					at += len(appendEntry(nil, txn(whole+1, fmt.Sprint("t", whole+1))))
				}
				for _, p := range lost {
					clear(b[p*page : (p+1)*page])
				}
				return b
			})
			g := newFixture(t)
			g.disk = f.disk.Crash(nil) // a copy of the disk that the first store cannot change
			g.fs = g.disk
			f.must(s.Close())
			s, r := g.open()
			last := max(0, whole-1)
			r.expect(t, texts(1, last)...)
			g.must(g.put(s, last+1, last+2))
			g.must(s.Close())
			_, r = g.open()
			r.expect(t, texts(1, last+2)...)
		})
	}
}

// A transaction starts a few bytes before a sector boundary, and a power failure loses those first
// bytes. Recovery must treat the transaction as a torn write, and drop it.
func TestTornHeadIsDropped(t *testing.T) {
	for lost := 1; lost < 60; lost++ {
		f := newFixture(t)
		s, _ := f.open()
		used := fileHeaderBytes + len(appendEntry(nil, txn(1, "")))
		f.must(s.Append(1, txn(1, strings.Repeat("p", 2*sectorBytes-used-lost))))
		f.must(f.put(s, 2, 5))
		f.patch("log.1", func(b []byte) []byte { clear(b[2*sectorBytes-lost : 2*sectorBytes]); return b })
		g := newFixture(t)
		g.disk = f.disk.Crash(nil)
		g.fs = g.disk
		f.must(s.Close())
		s, _, err := g.try()
		if err != nil {
			t.Fatalf("%d bytes lost: %v", lost, err)
		}
		// A transaction starts with four zero bytes, so zeroing up to four bytes does no damage.
		if want := int64(1); s.last != want && (lost > 4 || s.last != 5) {
			t.Errorf("%d bytes lost: %d is the last", lost, s.last)
		}
		g.must(s.Close())
	}
}

// A power failure can lose sectors only in the last batch of the newest log file. A zeroed sector
// in an older file, or more than one batch away from the end, must therefore be reported as
// corruption.
func TestMissingSectorInSyncedDataIsDamage(t *testing.T) {
	sector := func(b []byte) []byte { clear(b[sectorBytes : 2*sectorBytes]); return b }
	t.Run("of an older log", func(t *testing.T) {
		f := newFixture(t)
		for z := int64(1); z < 80; z += 40 {
			s, _ := f.open()
			f.must(f.put(s, z, z+39))
			f.must(s.Close())
		}
		f.patch("log.1", sector)
		if _, _, err := f.try(); !errors.Is(err, ErrDamaged) {
			t.Fatal(err)
		}
	})
	t.Run("far from the end", func(t *testing.T) {
		f := newFixture(t)
		s, _ := f.open()
		f.must(f.put(s, 1, 40))
		for z := int64(41); z <= 43; z++ {
			f.must(s.Append(z, txn(z, string(make([]byte, batchBytes)))))
		}
		f.must(s.Close())
		f.patch("log.1", sector)
		if _, _, err := f.try(); !errors.Is(err, ErrDamaged) {
			t.Fatal(err)
		}
	})
}
