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

// Many goroutines fire timers that are due, in two bubbles at once. With the race detector,
// synctest.Test alone crashes here.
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

// The crash is rare in ordinary tests, so nothing else would show that a test does not use Bubble.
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
