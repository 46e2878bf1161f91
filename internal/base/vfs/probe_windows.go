package vfs

// isDescriptorLocked always returns known = false, because Windows cannot test a lock without
// taking it.
func isDescriptorLocked(uintptr) (locked, known bool) { return false, false }
