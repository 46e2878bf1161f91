//go:build !linux

package holder

// OfPort is not supported on this system.
func OfPort(int) (Process, bool) { return Process{}, false }

// CommandOf is not supported on this system.
func CommandOf(int) string { return "" }
