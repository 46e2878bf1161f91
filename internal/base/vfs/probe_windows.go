package vfs

// isDescriptorLocked knows nothing: Windows cannot test a lock without taking it.
func isDescriptorLocked(uintptr) (locked, known bool) { return false, false }
