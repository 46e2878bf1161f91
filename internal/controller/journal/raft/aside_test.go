package raft

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/test/kit"
)

// replacedLog is a former voter's log on a simulated disk, and a leader that has replaced its last
// record.
type replacedLog struct {
	disk   *vfstest.Mem
	files  map[string]string // files contains the log's files as the voter left them.
	leader *voterProcess
}

const replacedDir = "/metadata"

func newReplacedLog(t *testing.T) replacedLog {
	t.Helper()
	replaced, common := uncommittedEnd(t, []string{"a"}, "replaced")
	r := replacedLog{
		disk:   vfstest.NewMem(nil),
		files:  durableFiles(t, replaced),
		leader: soleVoter(t, common, "b"),
	}
	log := filepath.Join(replacedDir, metalog.TopicDir)
	err := r.disk.MkdirAll(log)
	for name, content := range r.files {
		err = errors.Join(err, vfs.WriteFile(r.disk, filepath.Join(log, name), []byte(content), vfs.Synced))
	}
	if err := errors.Join(err, r.disk.SyncDir(log), r.disk.SyncDir(replacedDir), r.disk.SyncDir("/")); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r replacedLog) observe(t *testing.T, disk vfs.FS) *watcher {
	t.Helper()
	w := &watcher{o: ObserverOptions{
		Options: Options{FS: disk, Dir: replacedDir, NodeID: 100, ClusterID: "c"}, Bootstrap: []string{r.leader.s.l.Addr().String()},
	}}
	w.start(t)
	return w
}

// isIn reports whether a directory has the files as the voter left them.
func (r replacedLog) isIn(disk vfs.FS, dir string) bool {
	for name, want := range r.files {
		got, err := vfs.ReadFile(disk, filepath.Join(replacedDir, dir, name), math.MaxInt64)
		if err != nil || string(got) != want {
			return false
		}
	}
	return true
}

// dirsEndingIn returns the names of the log and its copies that have a suffix.
func dirsEndingIn(t *testing.T, disk vfs.FS, suffix string) (names []string) {
	t.Helper()
	entries, err := disk.ReadDir(replacedDir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), suffix) {
			names = append(names, e.Name())
		}
	}
	return names
}

// After a power failure at any step of a takeover, the next start follows the leader. It leaves a
// complete copy of the voter's log, and no incomplete one.
func TestTakeoverSurvivesPowerFailures(t *testing.T) {
	r := newReplacedLog(t)
	rnd := rand.New(rand.NewPCG(1, 2))
	var survivors []*vfstest.Mem
	w := r.observe(t, &vfs.Fault{FS: r.disk, Hook: func(op vfs.Op, _ string) error {
		if op.Changes() {
			survivors = append(survivors, r.disk.Crash(rnd))
		}
		return nil
	}})
	w.until(t, []string{"a", "b"})
	_ = w.e.Close()
	for step, disk := range survivors {
		t.Run(fmt.Sprint("step ", step), func(t *testing.T) {
			w := r.observe(t, disk)
			w.until(t, []string{"a", "b"})
			_ = w.e.Close()
			copies := dirsEndingIn(t, disk, "-stray")
			if !slices.ContainsFunc(copies, func(dir string) bool { return r.isIn(disk, dir) }) {
				t.Errorf("none of the copies %v has the voter's log, want one", copies)
			}
			if got := dirsEndingIn(t, disk, "-delete"); got != nil {
				t.Errorf("the incomplete copies %v are left, want none", got)
			}
		})
	}
}

// An observer that has no space for the copy leaves the log as it is and no part of a copy. It goes
// on when there is space.
func TestTakeoverWaitsOnFullDisk(t *testing.T) {
	t.Parallel()
	r := newReplacedLog(t)
	var hasSpace atomic.Bool
	w := r.observe(t, &vfs.Fault{FS: r.disk, Hook: func(op vfs.Op, name string) error {
		if op == vfs.OpWrite && strings.Contains(name, "-delete") && !hasSpace.Load() {
			return syscall.ENOSPC
		}
		return nil
	}})
	kit.AwaitText(t, w.said.String, "cannot set a copy of the metadata log aside")
	err := w.e.do(t.Context(), func() error { // between two attempts
		if got := dirsEndingIn(t, r.disk, ""); !slices.Equal(got, []string{metalog.TopicDir}) || !r.isIn(r.disk, metalog.TopicDir) {
			return fmt.Errorf("the disk has %v, want only the unchanged %s", got, metalog.TopicDir)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
	hasSpace.Store(true)
	w.until(t, []string{"a", "b"})
}
