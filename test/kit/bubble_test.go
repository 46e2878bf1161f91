package kit

import (
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// In two parallel synctest bubbles, many goroutines receive from timers that are already due. Under
// the race detector, this crashes plain synctest.Test, but must not crash Bubble.
func TestBubbleOutlastsTimersThatFireTogether(t *testing.T) {
	const processors = 4
	before := runtime.GOMAXPROCS(processors)
	t.Cleanup(func() {
		if after := runtime.GOMAXPROCS(before); after != processors {
			t.Errorf("%d processors after the bubbles, want %d as before", after, processors)
		}
	})
	for _, name := range []string{"first", "second"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			Bubble(t, func(*testing.T) {
				var firing sync.WaitGroup
				for range 8 {
					firing.Go(func() {
						for range 10_000 {
							<-time.After(0)
						}
					})
				}
				firing.Wait()
			})
		})
	}
}

// Tests must call kit.Bubble instead of synctest.Test, which can crash under the race detector. The
// crash is too rare to reveal a direct call, so this test searches the source code.
func TestOnlyBubbleCallsSynctest(t *testing.T) {
	const root = "../.."
	users := 0
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && slices.Contains([]string{".git", "build", "data", "logs"}, entry.Name()) {
			return fs.SkipDir
		}
		if !strings.HasSuffix(path, "_test.go") {
			return nil
		}
		source, err := os.ReadFile(path)
		if strings.Contains(string(source), "synctest.Test"+"(") {
			t.Errorf("%s calls synctest.Test, which can crash under the race detector; call kit.Bubble", path)
		}
		users += strings.Count(string(source), "kit.Bubble"+"(")
		return err
	})
	if err != nil || users == 0 {
		t.Errorf("found %d calls of kit.Bubble below %s, want some: %v", users, root, err)
	}
}
