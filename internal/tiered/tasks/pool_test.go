package tasks

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
)

func TestPoolLeavesAHungDiskBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var freezer vfs.Freezer
		freezer.Freeze("/hung")
		defer freezer.Thaw()
		watchdog := vfs.NewWatchdog(&vfs.Fault{FS: vfstest.NewMem(nil), Hook: freezer.Hook}, "/hung", time.Second)
		go watchdog.Run(t.Context().Done(), func() {})
		ended := make(chan string, 4)
		p := newPool(t.Context(), func() int { return 1 }, backoff.Backoff{First: time.Second, Max: time.Second},
			func(_ context.Context, path string) (bool, error) {
				err := freezer.Hook(vfs.OpWrite, path)
				ended <- path
				return false, err
			})
		p.disk = func(path string) *vfs.Watchdog {
			return map[string]*vfs.Watchdog{"/hung/1": watchdog, "/hung/2": watchdog}[path]
		}
		expect := func(want ...string) {
			t.Helper()
			time.Sleep(5 * time.Second)
			var got []string
			for len(ended) > 0 {
				got = append(got, <-ended)
			}
			slices.Sort(got)
			if !slices.Equal(got, want) {
				t.Errorf("the steps of %v have ended, want those of %v", got, want)
			}
		}
		p.add("/hung/1")
		p.add("/hung/2")
		p.add("/healthy")
		expect("/healthy")
		p.add("/hung/1")
		freezer.Thaw()
		expect("/hung/1", "/hung/1", "/hung/2")
	})
}
