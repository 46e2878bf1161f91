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

// replacedLog is a fixture with a former voter's metadata log on a simulated disk. The current
// leader has a different record in place of that log's last record.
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

// isIn reports whether dir contains an unchanged copy of every file of the voter's original log.
func (r replacedLog) isIn(disk vfs.FS, dir string) bool {
	for name, want := range r.files {
		got, err := vfs.ReadFile(disk, filepath.Join(replacedDir, dir, name), math.MaxInt64)
		if err != nil || string(got) != want {
			return false
		}
	}
	return true
}

// dirsEndingIn lists the directories of the metadata log and its backups, and returns the names
// that end in suffix.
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

// A former voter backs up its diverged metadata log before it follows the leader. The test cuts the
// power at every step of that. After a restart, the node must follow the leader, have a complete
// backup, and have no partial one.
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

// An observer must back up its diverged metadata log, but the disk is full. It leaves the log
// unchanged, and removes the partial backup. It continues when space is available.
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
	// Check on the observer's own goroutine, so that no backup attempt is in progress.
	err := w.e.do(t.Context(), func() error {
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
