package kit

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"gregor/internal/base/vfs"
)

// Test ports lie below the ephemeral range, so that no outgoing connection takes the port of a
// broker that is restarting. Each test program claims its own range, because several run at once.
const (
	firstPort  = 20000
	portRanges = 60
	rangeSize  = 200
)

var nextPort atomic.Int32

// ownRange is the first port of this process's range. The file that claims it stays locked until
// the process ends.
var ownRange = sync.OnceValues(func() (int, error) {
	if s := os.Getenv("GREGOR_PORTS"); s != "" {
		base, err := strconv.Atoi(s)
		if err != nil {
			return 0, fmt.Errorf("GREGOR_PORTS=%s is not a port", s)
		}
		return base, nil
	}
	// Each user needs a separate directory, because only its owner can open the lock files.
	dir := filepath.Join(os.TempDir(), fmt.Sprint("gregor-test-ports-", os.Getuid()))
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return 0, err
	}
	var err error
	for i := range portRanges {
		n := (os.Getpid() + i) % portRanges
		if claim, err = (vfs.OS{}).Lock(filepath.Join(dir, strconv.Itoa(n))); err == nil {
			return firstPort + n*rangeSize, nil
		}
	}
	return 0, fmt.Errorf("every range of ports is taken: %w", err)
})

// claim is the file lock on this process's port range. It is held until Main ends.
var claim io.Closer

// reserved contains the ports that running tests have been given. It keeps a parallel test from
// getting the port of a restarting broker, on which nothing listens for a moment.
var reserved sync.Map

// FreePort returns a port such that both port and port+1 are free.
func FreePort(t testing.TB) int {
	t.Helper()
	base, err := ownRange()
	if err != nil {
		t.Fatal(err)
	}
	// A long run wraps around and reuses ports. The first pass over the range skips reserved ports.
	// The second pass accepts them, because a single test may have reserved the whole range over
	// time.
	const round = rangeSize / 2
	for try := range 2 * round {
		port := base + int(nextPort.Add(1)-1)%round*2
		if _, taken := reserved.Load(port); taken && try < round {
			continue
		}
		if free(port) && free(port+1) {
			reserved.Store(port, true)
			t.Cleanup(func() { reserved.Delete(port) })
			return port
		}
	}
	t.Fatal("no free port")
	return 0
}

func free(port int) bool {
	l, err := net.Listen("tcp", fmt.Sprintf("localhost:%d", port))
	if err != nil {
		return false
	}
	return l.Close() == nil
}

// FreePorts returns the first of n consecutive free ports.
func FreePorts(t testing.TB, n int) int {
	t.Helper()
	first := FreePort(t)
	for last := first; last < first+n-2; {
		next := FreePort(t)
		if next != last+2 {
			first = next
		}
		last = next
	}
	return first
}
