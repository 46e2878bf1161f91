package e2e

import (
	"testing"

	"gregor/test/kit"
)

// Processes cannot be paused; the tests that do are skipped.
func pause(t *testing.T, _ *kit.Server) { t.Skip("processes cannot be paused") }

func wake(*testing.T, *kit.Server) {}
