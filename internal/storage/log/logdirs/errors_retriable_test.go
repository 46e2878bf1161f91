package logdirs

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

// This test runs a log workload many times. Each run makes a different pair of consecutive disk
// operations fail with a temporary error. The directory must stay online, no acknowledged record
// may be lost, and a restart must find the same records.
func TestTemporaryErrorsLoseNoRecord(t *testing.T) {
	for _, c := range []struct {
		errno syscall.Errno
		hits  func(op vfs.Op) bool
	}{
		{syscall.EMFILE, func(op vfs.Op) bool { return op == vfs.OpOpen || op == vfs.OpCreate || op == vfs.OpSyncDir }},
		{syscall.ENOSPC, func(op vfs.Op) bool {
			return op == vfs.OpCreate || op == vfs.OpWrite || op == vfs.OpMkdir || op == vfs.OpRename || op == vfs.OpTruncate
		}},
	} {
		t.Run(c.errno.Error(), func(t *testing.T) {
			for at, more := 0, true; more; at++ {
				count, h := 0, passingLife{t: t}
				var where string
				h.fs = &vfs.Fault{FS: vfstest.NewMem(nil), Hook: func(op vfs.Op, name string) error {
					if !h.serving || !c.hits(op) {
						return nil
					}
					count++
					if count <= at || count > at+2 {
						return nil
					}
					where += fmt.Sprint(" ", op, " ", name)
					return c.errno
				}}
				h.run()
				more = where != ""
				if t.Failed() {
					t.Fatalf("access %d failed:%s", at, where)
				}
			}
		})
	}
}

// passingLife is a fixture for tests of temporary disk errors. It operates on a log, and retries
// the operations that fail with such errors.
type passingLife struct {
	t       *testing.T
	fs      vfs.FS
	serving bool // startup has finished
	d       *Dirs
	want    []string
}

func (h *passingLife) options() Options {
	cfg := *log.DefaultConfig()
	cfg.SegmentBytes, cfg.IndexIntervalBytes, cfg.RetentionMs = 400, 1, -1
	return Options{
		Paths: []string{"/d"}, FS: h.fs, NodeID: 1, ClusterID: "c", Config: &cfg,
		Clock: (&logtest.Clock{Ms: logtest.EpochMs}).Now, Stepped: true,
	}
}

// retryBriefly tries an operation up to ten times. If the log has failed, it reopens the log first,
// as the replica manager does.
func (h *passingLife) retryBriefly(what string, do func(l *log.Log) error) {
	h.t.Helper()
	var err error
	for range 10 {
		l := h.d.Get("t", 0)
		if l == nil || l.Err() != nil {
			if l, err = h.d.Reopen("t", 0); err != nil {
				continue
			}
		}
		if err = do(l); err == nil {
			return
		}
		if !logio.Retriable(err) && l.Err() == nil {
			h.t.Errorf("%s: %v, which nobody tries again after", what, err)
		}
	}
	h.t.Errorf("%s: still fails: %v", what, err)
}

func (h *passingLife) put(b []byte, v string) {
	h.t.Helper()
	h.retryBriefly("append", func(l *log.Log) error {
		info, err := appendLeader(l, slices.Clone(b), int32(len(h.want)/4), log.Coordinator)
		if err == nil && info.FirstOffset != int64(len(h.want)) {
			h.t.Errorf("appended at offset %d, %d records were acknowledged", info.FirstOffset, len(h.want))
		}
		return err
	})
	h.want = append(h.want, fmt.Sprintf("%d:%s", len(h.want), v))
}

func (h *passingLife) check(when string, from int) {
	h.t.Helper()
	h.retryBriefly("read "+when, func(l *log.Log) error {
		got, err := logtest.Values(l, int64(from))
		if err == nil && fmt.Sprint(got) != fmt.Sprint(h.want[from:]) {
			h.t.Errorf("%s: the log has %v, want %v", when, got, h.want[from:])
		}
		return err
	})
}

func (h *passingLife) run() {
	var err error
	if h.d, err = Open(h.options()); err != nil {
		h.t.Fatal(err)
	}
	h.serving = true
	for range 10 {
		if _, err = h.d.Create("t", [16]byte{1}, 0, [16]byte{}, h.d.o.Config); err == nil || !logio.Retriable(err) {
			break
		}
	}
	if err != nil {
		h.t.Error("create:", err)
		return
	}
	for i := range 6 {
		h.put(logtest.Batch(fmt.Sprint(i)), fmt.Sprint(i))
	}
	h.retryBriefly("flush", func(l *log.Log) error { return l.Flush(l.EndOffset()) })
	_ = h.d.Checkpoint() // after a failure, the next checkpoint retries
	h.retryBriefly("truncation", func(l *log.Log) error { return l.TruncateTo(4) })
	h.want = h.want[:4]
	h.check("after a truncation", 0)
	h.put(logtest.TxnBatch(7, 0, 0, "x"), "x")
	h.retryBriefly("marker", func(l *log.Log) error {
		_, err := l.AppendMarker(log.Marker{ProducerID: 7}, 9)
		return err
	})
	h.retryBriefly("roll", roll)
	h.retryBriefly("sweep", func(l *log.Log) error { return l.Maintenance().Sweep().Close(false) })
	h.retryBriefly("aborted transactions", func(l *log.Log) error {
		txns, err := l.LocalAborted(0, l.EndOffset())
		if err == nil && (len(txns) != 1 || txns[0].FirstOffset != 4) {
			h.t.Errorf("aborted transactions: %+v", txns)
		}
		return err
	})
	h.retryBriefly("deletion of records", func(l *log.Log) error {
		l.SetHighWatermark(l.EndOffset())
		if _, err := l.DeleteRecordsBefore(3); err != nil {
			return err
		}
		_, err := l.DeleteOldSegments(context.Background())
		return err
	})
	if err := h.d.Dirs()[0].Err; err != nil {
		h.t.Error("the directory went offline:", err)
	}
	_ = h.d.Close() // if Close fails, Open recovers the log
	h.serving = false
	if h.d, err = Open(h.options()); err != nil {
		h.t.Fatal(err)
	}
	defer h.d.Close()
	l := h.d.Get("t", 0)
	if l == nil {
		h.t.Error("after a restart there is no log:", h.d.Broken("t", 0))
		return
	}
	got, err := logtest.Values(l, 3)
	if err != nil || len(got) < 2 || got[0] != h.want[3] || got[1] != h.want[4] {
		h.t.Errorf("after a restart the log has %v, want %v: %v", got, h.want[3:], err)
	}
}

// Some file systems need free space even to overwrite a file. If such a disk is full, writing the
// .lock file fails at startup. The log directory must come online anyway.
func TestStartSucceedsOnAFullDisk(t *testing.T) {
	h := passingLife{t: t, fs: &vfs.Fault{FS: vfstest.NewMem(nil), Hook: func(op vfs.Op, name string) error {
		if op == vfs.OpWrite && strings.HasSuffix(name, ".lock") {
			return syscall.ENOSPC
		}
		return nil
	}}}
	d, err := Open(h.options())
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if err := d.Dirs()[0].Err; err != nil {
		t.Error("the directory is offline:", err)
	}
}
