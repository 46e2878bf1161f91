package vfs_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
)

// outcomes returns the different states that many power failures leave, sorted.
func outcomes(crash func(*rand.Rand) *vfstest.Mem) []string {
	rnd, seen := rand.New(rand.NewPCG(1, 2)), map[string]bool{}
	for range 150 {
		seen[tree(crash(rnd), "/")] = true
	}
	return slices.Sorted(maps.Keys(seen))
}

// Each case starts with a synced file "f", performs some operations, and simulates power failures.
// The possible results must be exactly the states in want. The first of those states contains only
// the synced data.
func TestCrashLosesWhatWasNotSynced(t *testing.T) {
	for _, c := range []struct {
		name    string
		history func(m *vfstest.Mem, f vfs.File)
		want    []string
	}{
		{"an append", func(_ *vfstest.Mem, f vfs.File) {
			must(f.WriteAt([]byte("12"), 3))
		}, []string{"f=old", "f=old1", "f=old12", "f=old\x00\x00"}},
		{"an overwrite", func(_ *vfstest.Mem, f vfs.File) { must(f.WriteAt([]byte("new"), 0)) }, []string{"f=old", "f=new"}},
		{"a truncation", func(_ *vfstest.Mem, f vfs.File) { check(f.Truncate(1)) }, []string{"f=old", "f=o"}},
		{"an extension", func(_ *vfstest.Mem, f vfs.File) { check(f.Truncate(4)) }, []string{"f=old", "f=old\x00"}},
		{"a synced overwrite", func(m *vfstest.Mem, _ vfs.File) {
			check(vfs.WriteFile(m, "f", []byte("new"), vfs.Synced))
		}, []string{"f=new"}},
		{"a synced file in an unsynced directory", func(m *vfstest.Mem, _ vfs.File) {
			check(vfs.WriteFile(m, "g", []byte("x"), vfs.Synced))
		}, []string{"f=old", "f=old g=x"}},
		{"an unsynced file in a synced directory", func(m *vfstest.Mem, _ vfs.File) {
			check(vfs.WriteFile(m, "g", []byte("x"), vfs.Unsynced))
			check(m.SyncDir("/"))
		}, []string{"f=old g=", "f=old g=x", "f=old g=\x00"}},
		{"a synced directory in an unsynced one", func(m *vfstest.Mem, _ vfs.File) {
			check(m.MkdirAll("d"))
			check(vfs.ReplaceFile(m, "d/g", []byte("x"), vfs.Synced))
		}, []string{"f=old", "d/ d/g=x f=old"}},
		{"a removal", func(m *vfstest.Mem, _ vfs.File) { check(m.Remove("f")) }, []string{"f=old", ""}},
		{"a synced removal", func(m *vfstest.Mem, _ vfs.File) {
			check(m.Remove("f"))
			check(m.SyncDir("/"))
		}, []string{""}},
		{"a creation and then a removal", func(m *vfstest.Mem, _ vfs.File) {
			check(vfs.WriteFile(m, "g", []byte("x"), vfs.Synced))
			check(m.Remove("f"))
		}, []string{"f=old", "f=old g=x", "g=x", ""}},
		{"a rename", func(m *vfstest.Mem, _ vfs.File) { check(m.Rename("f", "g")) }, []string{"f=old", "g=old"}},
		{"two renames", func(m *vfstest.Mem, _ vfs.File) {
			check(m.Rename("f", "g"))
			check(m.Rename("g", "h"))
		}, []string{"f=old", "h=old"}},
		{"changes of two names after their rename was synced", func(m *vfstest.Mem, _ vfs.File) {
			check(m.Rename("f", "g"))
			check(m.SyncDir("/"))
			check(vfs.WriteFile(m, "f", []byte("x"), vfs.Synced))
			check(m.Remove("g"))
		}, []string{"g=old", "f=x g=old", "f=x", ""}},
		{"a rename into another directory", func(m *vfstest.Mem, _ vfs.File) {
			check(m.MkdirAll("d"))
			check(m.SyncDir("/"))
			check(m.Rename("f", "d/f"))
		}, []string{"d/ f=old", "d/ d/f=old", "d/ d/f=old f=old", "d/"}},
		{"a replacement without syncs", func(m *vfstest.Mem, _ vfs.File) {
			check(vfs.ReplaceFile(m, "f", []byte("x"), vfs.Unsynced))
		}, []string{"f=old", "f=x", "f=", "f=\x00"}},
		{"a replacement with syncs", func(m *vfstest.Mem, _ vfs.File) {
			check(vfs.ReplaceFile(m, "f", []byte("x"), vfs.Synced))
		}, []string{"f=x"}},
		{"a sync of the disk", func(m *vfstest.Mem, _ vfs.File) {
			check(m.MkdirAll("d"))
			check(vfs.WriteFile(m, "d/g", []byte("x"), vfs.Unsynced))
			check(m.Remove("f"))
			check(must(m.OpenDisk("d")).Sync())
		}, []string{"d/ d/g=x"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			m, f := memWith("f", "old")
			c.history(m, f)
			wantEqual(t, "the state with only what was synced", tree(m.Crash(nil), "/"), c.want[0])
			if got, want := outcomes(m.Crash), slices.Sorted(slices.Values(c.want)); !slices.Equal(got, want) {
				t.Errorf("power failures left %q, want %q", got, want)
			}
		})
	}
}

// Two blocks are overwritten without a sync. After a power failure, each block must be entirely old
// or entirely new, and all four combinations must occur.
func TestCrashKeepsBlocksInAnyOrder(t *testing.T) {
	for block, crash := range map[int]func(*vfstest.Mem, *rand.Rand) *vfstest.Mem{
		64: (*vfstest.Mem).Crash, 512: (*vfstest.Mem).CrashSectors,
	} {
		a, b := strings.Repeat("a", block), strings.Repeat("b", block)
		m, f := memWith("f", a+a)
		must(f.WriteAt([]byte(b+b), 0))
		got := outcomes(func(rnd *rand.Rand) *vfstest.Mem { return crash(m, rnd) })
		if want := []string{"f=" + a + a, "f=" + a + b, "f=" + b + a, "f=" + b + b}; !slices.Equal(got, want) {
			t.Errorf("with blocks of %d bytes power failures left %q, want %q", block, got, want)
		}
	}
}

// With the same seed, a simulated power failure must lose the same data, so that a failed test can
// be replayed.
func TestCrashRepeatsWithItsSeed(t *testing.T) {
	m := vfstest.NewMem(nil)
	for _, name := range strings.Fields("a b c d e f g h i j k l") {
		check(vfs.WriteFile(m, name, []byte("content"), vfs.Unsynced))
	}
	after := func() string { return tree(m.Crash(rand.New(rand.NewPCG(7, 7))), "/") }
	first := after()
	for range 5 {
		wantEqual(t, "the state after the same power failure", after(), first)
	}
}

// Crash returns a file system like that of a rebooted machine. All its data is synced, it has a new
// boot id, and no locks are held. It shares no data with the original file system.
func TestCrashGivesAnotherMachine(t *testing.T) {
	m, f := memWith("f", "old")
	must(m.Lock("lock"))
	after := m.Crash(nil)
	must(f.WriteAt([]byte("one"), 0))
	wantEqual(t, "the used bytes", after.Used(), 3)
	must(must(after.Reopen("f")).WriteAt([]byte("two"), 0))
	wantEqual(t, "the file before the crash", content(m, "f"), "one")
	wantEqual(t, "the state after a second crash", tree(after.Crash(nil), "/"), "f=old")
	_, err := after.Lock("lock")
	wantError(t, "taking the lock after the crash", err, nil)
	if a, b, c := m.BootID(), after.BootID(), after.Crash(nil).BootID(); a == "" || a == b || b == c || a == c {
		t.Errorf("three boots have the ids %q, %q and %q, want different ones", a, b, c)
	}
}

// A simulated kill must release the process's locks. Unsynced data must stay readable, but a later
// power failure can still lose it.
func TestKillKeepsWhatWasWritten(t *testing.T) {
	m, f := memWith("f", "old")
	boot, lock := m.BootID(), must(m.Lock("lock"))
	must(f.WriteAt([]byte("new"), 0))
	m.Kill()
	wantEqual(t, "the file", content(m, "f"), "new")
	wantEqual(t, "the boot id", m.BootID(), boot)
	wantEqual(t, "the state after a power failure", tree(m.Crash(nil), "/"), "f=old")
	_, err := m.Lock("lock")
	wantError(t, "taking the lock of the killed process", err, nil)
	check(lock.Close())
	_, err = m.Lock("lock")
	wantLocked(t, err, "lock")
}
