package e2e

import (
	"os"
	"testing"

	"gregor/test/server"
)

// TestBinarySize finds a large new library, and a call that makes the linker keep unused methods.
func TestBinarySize(t *testing.T) {
	const limitBytes = 32_000_000
	path := server.Binary(t)
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if info.Size() > limitBytes {
		t.Errorf("%s has %d bytes, the limit is %d. If cmd/gregor/build.sh built it, see docs/decisions/0022-size-of-the-binary.md.",
			path, info.Size(), limitBytes)
	}
}
