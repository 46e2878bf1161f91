//go:build unix && !linux

package vfs

// bornNs is 0, because a copy that keeps the times of a file gets an old time of birth here.
func bornNs(string) int64 { return 0 }
