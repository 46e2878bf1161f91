// Package txn coordinates transactions. It assigns producer ids and epochs to transactional ids,
// records which partitions a transaction writes to, and makes sure that each of them gets a marker
// at the end. It stores its state in __transaction_state in Kafka's record format.
//
// [Machine] is the state machine of one partition. [Service] runs a Machine for each partition that
// this broker leads, sends the markers, and documents what callers must do. Start reading at end.go
// and sender.go.
//
// # The steps of a transaction
//
//  1. The producer gets its id and a new epoch, which fences earlier producers with the same
//     transactional id.
//  2. Before a leader appends the transaction's first batch, it asks the coordinator whether its
//     partition is in the transaction. Consumers with read_committed stop at that batch until its
//     marker arrives.
//  3. EndTxn writes PrepareCommit or PrepareAbort. Once that record is committed, the outcome is
//     final and the client is answered.
//  4. The coordinator sends markers until each partition has its marker or is deleted. After a
//     failover, the new coordinator sends them again.
//  5. The coordinator writes CompleteCommit or CompleteAbort. The producer's next transaction waits
//     for this step (docs/decisions, number 17).
//
// With transaction version 2 (KIP-890), the end of each transaction raises the producer's epoch, so
// a delayed request of one transaction cannot become part of the next. With version 1, all
// transactions of a producer share an epoch.
//
// # Transactions in doubt
//
// A log can miss a marker if its partition was deleted and restored, or if it lost its last
// records. Its leader then sends a [Doubt] about each open transaction to the coordinators, and
// gets a [Ruling]. To recognize the transaction of a doubt, a coordinator stores a short history of
// each producer and, for version 1, a [Stint] for each partition (docs/decisions, number 44).
package txn
