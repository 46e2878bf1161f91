package storage

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/test/kit"
)

// A transaction is written but not synced, because the process is killed or the sync fails. The
// next process loads the transaction and appends further ones. Then the power fails. The
// transaction must survive, because clients have seen it.
func TestLoadedTransactionsSurviveAPowerFailure(t *testing.T) {
	for _, prealloc := range []int64{4096, 0} {
		for name, end := range map[string]error{"killed": errPower, "sync failed": &vfs.LostSync{Err: errPower}} {
			t.Run(fmt.Sprintf("%s, preAllocSize %d", name, prealloc), func(t *testing.T) {
				f := newFixture(t)
				f.opts.PreAllocBytes = prealloc
				ended := false
				f.fs = &vfs.Fault{FS: f.disk, Hook: func(op vfs.Op, _ string) error {
					f.mu.Lock()
					defer f.mu.Unlock()
					if ended && op != vfs.OpWrite && op.Changes() {
						return end
					}
					return nil
				}}
				s, _ := f.open()
				f.must(f.put(s, 1, 3))
				f.note(func() { ended = true })
				if f.put(s, 4, 4) == nil {
					t.Fatal("acknowledged without a sync")
				}
				_ = s.Close()

				f.fs, f.durable, f.failure = f.disk, 0, nil
				s, r := f.open()
				r.expect(t, texts(1, 4)...)
				f.must(f.put(s, 5, 6))

				g := newFixture(t)
				g.fs = f.disk.Crash(nil)
				_, r = g.open()
				r.expect(t, texts(1, 6)...)
			})
		}
	}
}

// The test repeats these steps for each disk operation of a scenario:
//  1. Kill the process at that operation.
//  2. Restart it a random number of times, and kill it during each startup.
//  3. Let it start fully, and in some runs write more.
//  4. Cut the power.
func TestKilledEverywhereThenPower(t *testing.T) {
	f := newFixture(t)
	fault, count := powerOff(f.disk, -1)
	f.fs = fault
	scenario(f)
	for n := range count() {
		for seed := range kit.Seeds(kit.Size(2, 8)) {
			rnd := rand.New(rand.NewPCG(seed, uint64(n)))
			f := newFixture(t)
			f.fs, _ = powerOff(f.disk, n)
			scenario(f)
			f.disk.Kill()
			for rnd.IntN(3) > 0 {
				again := newFixture(t)
				again.fs, _ = powerOff(f.disk, rnd.IntN(15))
				if s, _, err := again.try(); err == nil {
					_ = s.Close()
				}
				f.disk.Kill()
			}

			g := newFixture(t)
			g.fs = f.disk
			s, _, err := g.try()
			if err != nil {
				t.Fatalf("change %d, seed %d, killed: %v", n, seed, err)
			}
			seen := s.last
			if rnd.IntN(2) == 0 {
				seen += 2
				g.must(g.put(s, s.last+1, seen))
			}

			h := newFixture(t)
			h.fs = f.disk.CrashSectors(rnd)
			after, _, err := h.try()
			if err != nil {
				t.Fatalf("change %d, seed %d, power failed: %v", n, seed, err)
			}
			if after.last != seen {
				t.Fatalf("change %d, seed %d: %d is the last, clients have seen %d", n, seed, after.last, seen)
			}
			h.must(after.Close())
			_ = s.Close()
		}
	}
}
