package raft

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
)

// FuzzOpen opens a metadata log whose files have arbitrary contents. Opening must either succeed or
// report corruption. If it succeeds, the log must keep newly appended records.
func FuzzOpen(f *testing.F) {
	dir := f.TempDir()
	e, fol, next := start(&testing.T{}, Options{Dir: dir, NodeID: 1})
	for i := range 3 {
		next = put(&testing.T{}, e, fol, next, fmt.Sprint("value ", i))
	}
	if err := e.Save(f.Context(), fol.snapshot()); err != nil {
		f.Fatal(err)
	}
	e.Close()
	var seeds [][]byte
	for _, name := range []string{firstSegmentName, metalog.Checkpoint{End: next, Epoch: 1}.Name(), metalog.QuorumStateFile} {
		content, err := os.ReadFile(filepath.Join(dir, metalog.TopicDir, name))
		if err != nil {
			f.Fatal(err)
		}
		seeds = append(seeds, content)
	}
	f.Add(seeds[0], seeds[1], seeds[2])
	f.Add(seeds[0], []byte(nil), []byte("{}"))
	f.Add([]byte(nil), seeds[1], seeds[2])
	f.Add([]byte(nil), []byte(nil), []byte(`{"leaderEpoch":2147483647,"data_version":0}`))
	f.Fuzz(func(t *testing.T, log, snapshot, quorum []byte) {
		disk := vfstest.NewMem(nil)
		if err := disk.MkdirAll("/data/" + metalog.TopicDir); err != nil {
			t.Fatal(err)
		}
		files := map[string][]byte{firstSegmentName: log, metalog.QuorumStateFile: quorum}
		if len(snapshot) > 0 {
			files[metalog.Checkpoint{End: next, Epoch: 1}.Name()] = snapshot
		}
		for name, content := range files {
			if err := vfs.ReplaceFile(disk, "/data/"+metalog.TopicDir+"/"+name, content, vfs.Synced); err != nil {
				t.Fatal(err)
			}
		}
		e, err := Open(Options{Dir: "/data", NodeID: 1, FS: disk})
		if err != nil {
			if !errors.Is(err, journal.ErrCorrupt) {
				t.Fatal(err)
			}
			return
		}
		defer e.Close()
		fol := newFollower()
		if err := e.Start(fol); err != nil {
			t.Fatal(err)
		}
		e.Campaign()
		select {
		case next := <-fol.lead:
			put(t, e, fol, next, "more")
		case err := <-fol.failed:
			if !errors.Is(err, journal.ErrCorrupt) {
				t.Fatal(err)
			}
		}
	})
}
