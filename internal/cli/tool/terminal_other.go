//go:build !linux && !darwin && !windows

package tool

import "os"

// IsTerminal reports whether a reader or writer is a terminal.
func IsTerminal(v any) bool {
	f, ok := fileOf(v)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// Columns returns 80, the usual minimum, because the terminal's width is unknown on this system.
func Columns(any) int { return 80 }

// SurvivePipe does nothing. This system has no SIGPIPE, so a write to a closed pipe just returns an
// error.
func SurvivePipe() (stop func()) { return func() {} }
