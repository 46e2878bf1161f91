package log_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/log/logtest"
)

// A node has more replicas than its limit of open files. It must sync and close the files of idle
// logs. If all logs are busy, they take turns at having their files open.
func TestIdleFilesAreClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n, limit = 50, 20
		fsys := vfstest.NewMem(nil)
		d, err := logdirs.Open(logdirs.Options{
			Paths: []string{"/d"}, FS: fsys, NodeID: 1, MaxOpenFiles: limit, Clock: (&logtest.Clock{Ms: logtest.EpochMs}).Now,
		})
		if err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		for i := range n {
			if _, err := d.Create("t", [16]byte{1}, int32(i), [16]byte{}, log.DefaultConfig()); err != nil {
				t.Fatal(err)
			}
			if open := d.Get("t", 0).CountOpenFiles(); open > int64(i) {
				t.Errorf("%d files are open, %d logs have been written to", open, i)
			}
		}
		for range 3 {
			for i := range n {
				if _, err := d.Get("t", int32(i)).AppendLeader(logtest.Batch("a"), 0, log.Client); err != nil {
					t.Fatal(err)
				}
				if open := d.Get("t", 0).CountOpenFiles(); open > limit {
					t.Fatalf("%d files are open, the limit is %d", open, limit)
				}
			}
		}
		synctest.Wait()
		var closed []int32
		for l := range d.All() {
			if !l.HasOpenFile() {
				closed = append(closed, l.Partition())
			}
		}
		if len(closed) < n-limit {
			t.Errorf("%d files were closed", len(closed))
		}
		after, err := logdirs.Open(logdirs.Options{Paths: []string{"/d"}, FS: fsys.Crash(nil), NodeID: 1, Stepped: true})
		if err != nil {
			t.Fatal(err)
		}
		defer after.Close()
		for _, i := range closed {
			if got, err := logtest.Values(after.Get("t", i), 0); err != nil || len(got) != 3 {
				t.Errorf("partition %d: its file was closed, and a power failure leaves %v: %v", i, got, err)
			}
		}
		for l := range d.All() {
			if got, err := logtest.Values(l, 0); err != nil || fmt.Sprint(got) != "[0:a 1:a 2:a]" {
				t.Error(got, err)
			}
		}
	})
}
