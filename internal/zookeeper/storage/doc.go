// Package storage stores the transactions and snapshots of a ZooKeeper server in ZooKeeper's own
// file format. Apache ZooKeeper 3.8 can open our directories, and this package can open its
// directories.
//
//	dataDir/version-2/snapshot.HEX      the tree when transaction HEX was the last; it may include effects of later ones
//	dataLogDir/version-2/log.HEX        transactions from HEX on
//
// A log (ZooKeeper's class FileTxnLog) starts with a header of 16 bytes: "ZKLG", version 2 and a
// database id. For each transaction it has the Adler-32 checksum (8 bytes), the length (4 bytes),
// the data, and a 'B'. The file is allocated in steps of many megabytes. The log ends where the
// allocated space is zero.
//
// A snapshot (ZooKeeper's classes FileSnap, SnapStream) has "ZKSN", version 2 and a database id;
// the sessions with their timeouts; the numbered lists of ACLs; the nodes, parents first, with "/"
// instead of a path at the end; the Adler-32 checksum of all this (8 bytes), and "/". Since 3.6 a
// digest of the tree follows, with another Adler-32 and "/". All numbers are big-endian.
//
// Transactions are acknowledged only when they are synced. All waiting transactions share one sync.
// After a failed write or sync the storage stays unusable, because it is unknown what is on disk:
// the server must stop and load the files again.
package storage
