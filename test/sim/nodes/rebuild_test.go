package nodes

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/test/kit"
	"gregor/test/source/mutants"
)

// buildFlags build a test binary in which fake time advances while goroutines wait for a mutex, as
// the simulation requires. See mutexes_test.go.
var buildFlags = []string{"-tags=idlemutexes", "-ldflags=-s -checklinkname=0"}

var (
	mutexesAreIdle bool   // this program was built with buildFlags
	rebuiltProgram string // the path of the binary that rebuild has built, or ""
)

func TestMain(m *testing.M) {
	m.Run()
	if rebuiltProgram != "" {
		_ = os.RemoveAll(filepath.Dir(rebuiltProgram))
	}
}

// ranRebuilt builds a test binary with the patched Go runtime that the simulation needs, and runs
// the current test in it with the same -nodes.* flags. If the running binary already has the
// patches, ranRebuilt does nothing and returns false.
func ranRebuilt(t *testing.T) bool {
	if mutexesAreIdle && !*exact {
		return false
	}
	args := []string{
		"-test.run=^" + t.Name() + "$", fmt.Sprint("-test.v=", testing.Verbose()), fmt.Sprint("-nodes.runtime-is-exact=", *exact),
	}
	flag.Visit(func(f *flag.Flag) {
		if strings.HasPrefix(f.Name, "nodes.") && f.Name != "nodes.exact" || f.Name == "test.failfast" || f.Name == "test.timeout" {
			args = append(args, "-"+f.Name+"="+f.Value.String())
		}
	})
	child := exec.CommandContext(t.Context(), rebuild(t), args...)
	child.Stdout = os.Stdout
	child.Stderr = os.Stderr
	if err := child.Run(); err != nil {
		t.Errorf("in the rebuilt program: %v", err)
	}
	return true
}

// rebuild compiles these tests with buildFlags, once, and returns the path of the binary. With
// -nodes.exact it also patches the Go runtime, through an overlay that leaves the Go installation
// unchanged.
func rebuild(t *testing.T) string {
	if rebuiltProgram != "" {
		return rebuiltProgram
	}
	dir, err := os.MkdirTemp("", "gregor-sim-")
	if err != nil {
		t.Fatal(err)
	}
	rebuiltProgram = filepath.Join(dir, "nodes.test.exe")
	args := slices.Concat([]string{"test", "-vet=off", "-c", "-o", rebuiltProgram, fmt.Sprint("-race=", kit.Race)}, buildFlags)
	if *exact {
		overlay, err := mutants.WriteOverlay(dir, changedRuntime(t))
		if err != nil {
			t.Fatal(err)
		}
		args = append(args, "-overlay", overlay)
	}
	if out, err := exec.CommandContext(t.Context(), "go", args...).CombinedOutput(); err != nil {
		t.Fatalf("cannot build the simulation: %v\n%s", err, out)
	}
	return rebuiltProgram
}

func TestTimePassesWhileAGoroutineWaitsForAMutex(t *testing.T) {
	if ranRebuilt(t) {
		return
	}
	synctest.Test(t, func(t *testing.T) {
		var plain sync.Mutex
		var written, read sync.RWMutex
		began := time.Now()
		for _, pair := range [][2]sync.Locker{{&plain, &plain}, {&written, written.RLocker()}, {read.RLocker(), &read}} {
			holder, waiter := pair[0], pair[1]
			holder.Lock()
			time.AfterFunc(time.Hour, holder.Unlock)
			waiter.Lock()
		}
		if took := time.Since(began); took != 3*time.Hour {
			t.Errorf("three waits of an hour took %v", took)
		}
	})
}
