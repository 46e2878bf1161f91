package harness

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
)

// touch forces the virtual machine's host to allocate the given number of megabytes. It runs a
// process that maps the memory, writes to each page, and exits.
func touch(ctx context.Context, mb int) error {
	if mb == 0 {
		return nil
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, self, "touch", strconv.Itoa(mb)).CombinedOutput(); err != nil {
		return fmt.Errorf("touch %d MB of memory: %w\n%s", mb, err, out)
	}
	return nil
}

// TouchMemory writes to the given number of megabytes of memory and frees them again. This makes
// the virtual machine's host allocate the memory before the page cache needs it. The host reclaims
// free memory within seconds, so call TouchMemory right before the measurement. It does nothing if
// Options.Touch is 0.
func (t *Target) TouchMemory(ctx context.Context, mb int) error {
	if t.Options.Touch == 0 {
		return nil
	}
	return touch(ctx, mb)
}

// Touch is the main function of the process that touch starts.
func Touch(args []string) error {
	if len(args) != 1 {
		return fmt.Errorf("touch MB")
	}
	mb, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}
	b := make([]byte, mb<<20)
	preferHugePages(b)
	for ; len(b) > 0; b = b[min(4096, len(b)):] {
		b[0] = 1
	}
	return nil
}
