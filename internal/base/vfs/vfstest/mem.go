// Package vfstest has a file system in memory for tests.
package vfstest

import "gregor/internal/base/vfs"

// Mem is a file system in memory.
type Mem = vfs.Mem

// NewMem returns an empty Mem.
var NewMem = vfs.NewMem
