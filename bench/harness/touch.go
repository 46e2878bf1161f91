package harness

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
)

// touch makes the virtual machine's host back mb MB of memory. It runs a process that maps the
// memory, writes to each page, and exits.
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

// TouchMemory prepares mb MB for the page cache, unless the options disable touching. The host
// reclaims free memory within seconds, so a series calls TouchMemory right before it needs the
// memory.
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
