//go:build !linux

package harness

import (
	"errors"
	"os"
	"time"
)

func preferHugePages([]byte) {}

// CPU is zero, because the system does not tell what another process has used.
func CPU(int) time.Duration { return 0 }

func dropCleanPages(*os.File) error { return errors.ErrUnsupported }
