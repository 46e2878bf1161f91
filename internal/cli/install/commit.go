package install

import "runtime/debug"

// Commit returns the commit that this program was built from, or "unknown".
func Commit() string {
	info, _ := debug.ReadBuildInfo() // nil if there is none
	return source{version, commit}.orRecorded(info).commit
}
