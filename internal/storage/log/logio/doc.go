// Package logio has the file operations that a log and its directory share, and classifies their
// errors.
//
// An error of the operating system is one of three kinds:
//
//   - A retriable error ([Retriable]) means that disk space, descriptors or memory have run out.
//     The operation fails, the log stays in use, and the caller tries again later.
//   - An error about one file or name ([MayConcernOneLog]) takes only that log offline, provided
//     that the log directory is still writable.
//   - Any other error ([IsDiskFailure]) takes the whole log directory offline, so that the
//     controller elects leaders on other brokers.
//
// A failed fsync is never retriable, because the kernel may have dropped the unwritten pages. So
// callers must sync a file that stays in use with [SyncOpen] or [SyncFile], which mark the error.
package logio
