package e2e

import (
	"testing"

	"gregor/test/kit"
)

// pause skips the test, because Windows has no SIGSTOP.
func pause(t *testing.T, _ *kit.Server) { t.Skip("processes cannot be paused") }

func wake(*testing.T, *kit.Server) {}
