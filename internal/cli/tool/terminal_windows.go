package tool

import (
	"os"

	"golang.org/x/sys/windows"
)

// IsTerminal reports whether a reader or writer is a console. It also makes the console interpret
// colours and cursor movements, which the window of cmd.exe would otherwise print as text.
func IsTerminal(v any) bool {
	f, ok := fileOf(v)
	var mode uint32
	if !ok || windows.GetConsoleMode(windows.Handle(f.Fd()), &mode) != nil {
		return false
	}
	return f == os.Stdin || windows.SetConsoleMode(windows.Handle(f.Fd()), mode|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING) == nil
}

// Columns returns the width of the console that v writes to, or 80 if that is unknown.
func Columns(v any) int {
	f, ok := fileOf(v)
	var info windows.ConsoleScreenBufferInfo
	if !ok || windows.GetConsoleScreenBufferInfo(windows.Handle(f.Fd()), &info) != nil {
		return 80
	}
	return int(info.Window.Right-info.Window.Left) + 1
}

// SurvivePipe does nothing on Windows, which has no SIGPIPE. A write to a closed pipe just returns
// an error.
func SurvivePipe() (stop func()) { return func() {} }
