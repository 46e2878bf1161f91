// Package storage stores the transactions and snapshots of a ZooKeeper server in ZooKeeper's own
// file format. Apache ZooKeeper 3.8 can open our directories, and this package can open its
// directories.
//
// There are two kinds of files. HEX is a transaction id, and all numbers in them are big-endian.
//   - dataLogDir/version-2/log.HEX contains the transactions from HEX on.
//   - dataDir/version-2/snapshot.HEX contains the tree of znodes after transaction HEX. It may
//     include effects of later transactions.
//
// A log (ZooKeeper's class FileTxnLog) consists of:
//   - a header of 16 bytes: "ZKLG", version 2 and a database id
//   - for each transaction: an Adler-32 checksum (8 bytes), the length (4 bytes), the data, and 'B'
//   - zeros up to the end of the file, which is preallocated in steps of many megabytes
//
// A snapshot (ZooKeeper's classes FileSnap and SnapStream) consists of:
//   - "ZKSN", version 2 and a database id
//   - the sessions with their timeouts
//   - the numbered lists of ACLs
//   - the znodes, parents first, terminated by "/" in place of a path
//   - the Adler-32 checksum of all the above (8 bytes), and "/"
//   - since ZooKeeper 3.6: a digest of the tree, another Adler-32 checksum, and "/"
//
// Transactions are acknowledged only when they are synced. All waiting transactions share one sync.
// After a failed write or sync the storage stays unusable, because it is unknown what is on disk:
// the server must stop and load the files again.
package storage
