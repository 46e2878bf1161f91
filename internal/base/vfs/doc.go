// Package vfs is the interface through which a node reaches its files. [OS] is the real file
// system. Tests use vfstest.Mem, which keeps only synced data after a simulated power failure, and
// [Fault], which injects errors.
//
// Names are ordinary paths of the operating system. Errors are the errors of package os, so
// errors.Is finds fs.ErrNotExist and the like.
//
// # Durability
//
// A write survives the end of the process at once, but a power failure only after a sync. The
// content and the name of a file are synced separately: File.Sync covers the content, and
// FS.SyncDir covers creations, renames and removals in one directory. Callers must assume that
// unsynced changes reach the disk in any order, or never. [CreateAtomic] and [MakeDir] perform the
// syncs in the right order.
//
// A failed sync must not simply be retried: Linux may have marked the pages as clean, so that the
// second sync succeeds without writing them. See [Rewrite].
//
// # Disks that hang
//
// Any call can block for ever, and cannot be cancelled. [Watchdog] detects such a disk, and
// [Without] keeps further calls away from it.
package vfs
