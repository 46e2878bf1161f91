// Package zookeeper is a standalone ZooKeeper server that implements the client protocol of
// ZooKeeper 3.8. Package tree contains its state machine, and package storage its files. Start
// reading at loop.request and loop.emit.
//
// One goroutine, the event loop, handles all requests in order of arrival. Each write becomes a
// transaction with a sequence number, the zxid. The loop applies a transaction to the in-memory
// tree at once, so the next request sees it, while another goroutine writes it to the log.
//
// The tree is therefore ahead of the disk. The central invariant is that no reply or watch event,
// together called answers, leaves the server before all transactions that precede it are synced.
// One fsync releases all answers that wait for it.
//
// Four-letter words, such as ruok and mntr, are ZooKeeper's plain-text monitoring commands on the
// client port.
//
// The caller must call [Server.Close], and should watch [Server.Done], because the server stops if
// a write to its transaction log fails.
package zookeeper
