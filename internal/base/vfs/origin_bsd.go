//go:build unix && !linux

package vfs

// bornNs always returns 0 on macOS and the BSDs, where a copy that preserves timestamps also gets
// an old creation time.
func bornNs(string) int64 { return 0 }
