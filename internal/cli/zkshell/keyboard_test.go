package zkshell

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
)

func TestCtrlCInterruptsWhileNobodyReadsALine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		interrupted := false
		k := newKeyboard(iotest.OneByteReader(strings.NewReader("ls /\r\x03more")), func() { interrupted = true })
		synctest.Wait()
		if !interrupted {
			t.Error("Ctrl-C has not interrupted the shell")
		}
		if got, err := io.ReadAll(k); string(got) != "ls /\r" || err != nil {
			t.Errorf("read %q and %v, want what was typed before Ctrl-C", got, err)
		}
	})
}
