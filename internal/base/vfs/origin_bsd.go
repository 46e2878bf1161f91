//go:build unix && !linux

package vfs

// bornNs would return a file's creation time, but always returns 0 on macOS and the BSDs. On these
// systems a copied file can inherit an old creation time, so the time cannot tell a copy from the
// original.
func bornNs(string) int64 { return 0 }
