package zookeeper

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/zookeeper/proto"
	"gregor/test/kit"
)

// The server must not write a snapshot at shutdown, because that takes seconds for a large tree.
// The transaction log already has all changes.
func TestStopIsShort(t *testing.T) {
	ts := newServer(t)
	p := ts.session(60000)
	const nodes = 3000
	for from := 0; from < nodes; from += 100 {
		var b []byte
		for i := range 100 {
			b = p.encode(b, create(fmt.Sprintf("/n%d", from+i), "x"))
		}
		if _, err := p.Write(b); err != nil {
			t.Fatal(err)
		}
		for range 100 {
			if _, err := p.read(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := ts.stop(); err != nil {
		t.Fatal(err)
	}
	files, err := ts.disk.ReadDir("/zk/version-2")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if strings.HasPrefix(f.Name(), "snapshot.") && f.Name() != "snapshot.0" {
			t.Errorf("the stop saved %s", f.Name())
		}
	}
	ts.start()
	ts.session(60000).must(&proto.ExistsRequest{Path: fmt.Sprintf("/n%d", nodes-1)})
}

func TestAbortedSnapshotIsNotReported(t *testing.T) {
	ts := newServer(t, func(c *Config) { c.SnapCount = 10 })
	if err := ts.stop(); err != nil {
		t.Fatal(err)
	}
	var running atomic.Pointer[Server]
	var began atomic.Bool
	ts.fs = &vfs.Fault{FS: ts.disk, Hook: func(op vfs.Op, path string) error {
		if s := running.Load(); s != nil && op == vfs.OpCreate && strings.Contains(path, "snapshot.") {
			began.Store(true)
			<-s.quit
		}
		return nil
	}}
	ts.start()
	running.Store(ts.Server)
	p := ts.session(60000)
	for i := range 2 * ts.cfg.SnapCount {
		p.send(create(fmt.Sprintf("/n%d", i), "x"))
	}
	kit.Until(t, "a snapshot begins", began.Load)
	if err := ts.stop(); err != nil {
		t.Fatal(err)
	}
	saved := 0 // the snapshot can still finish before it notices the stop
	for _, name := range ts.files("/zk/version-2") {
		if strings.HasPrefix(name, "snapshot.") && name != "snapshot.0" {
			saved++
		}
	}
	logs, counted := ts.logs.String(), int(ts.counters.snapshots.Load())
	if strings.Count(logs, "snapshot taken") != saved || counted != saved || strings.Contains(logs, "level=ERROR") {
		t.Errorf("%d snapshots were saved, but %d were counted, and the log is\n%s", saved, counted, logs)
	}
}
