// Package vfstest provides Mem, a file system in memory that simulates power failures. The tests of
// package vfs also test Mem, because many of them run the same steps on both file systems.
//
// # How Mem differs from a real file system
//
// Mem answers as Linux does, and a test compares the two with random operations. These differences
// are deliberate:
//
//   - Open refuses a directory, and SyncDir refuses a file. Linux allows both, but they are
//     mistakes of the caller.
//   - There are no links, permissions, descriptors or working directory. A path is cleaned as text,
//     and begins at the root.
//   - A directory has the size 0, and the time at which it was made.
//   - Space is counted in bytes, for each file up to the last byte that was written, holes
//     included. Directories take none, and the owner in a lock file is written also on a full disk.
//     The error of a full disk is ErrNoSpace and not ENOSPC. The result of Crash has no limit.
//   - The files of a process can still be used after Kill. The test must stop using them.
//
// A power failure is harsher than on ext4 or XFS, so that a missing sync is noticed:
//
//   - The sync of a file does not make its name durable, and the sync of a directory makes nothing
//     durable but its own entries.
//   - Changes of different names survive independently and in any order, unless a rename in their
//     directory links them.
//   - A rename from one directory to another is a change in each. Until both are synced, the file
//     may survive under both names or under none.
//
// It is milder in one way: each name and each byte survives as it was at the last sync or as it is
// now, never as it was in between. A file that has shrunk since its sync gets no mixture of old and
// new blocks. A test sees the states in between if it crashes after every operation.
package vfstest
