package wake

import (
	"testing"
	"testing/synctest"
)

func TestUpNeverBlocksAndLeavesOneSignal(t *testing.T) {
	// Under testing/synctest, a call that blocks forever fails the test immediately.
	synctest.Test(t, func(t *testing.T) {
		c := make(chan struct{}, 1)
		Up(c)
		Up(c)
		if len(c) != 1 {
			t.Errorf("got %d signals, want 1", len(c))
		}
	})
}
