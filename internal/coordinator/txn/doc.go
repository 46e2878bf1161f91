// Package txn coordinates transactions. It assigns producer ids and epochs to transactional ids, records which
// partitions a transaction has written to, and makes sure that each of them gets a marker at the end. It stores its
// state in __transaction_state in Kafka's record format.
//
// [Machine] is the state machine of one partition. [Service] runs one for each partition that this broker leads,
// finds the partition of a transactional id, and sends the markers. See [Service] for what the caller must do.
//
// The end of a transaction is first written to the log (PrepareCommit, PrepareAbort). When that is committed, the
// outcome is final. The client gets its answer, and the markers are sent until each partition has one or is deleted.
// After a failover the new coordinator continues. The last record (CompleteCommit, CompleteAbort) allows the next
// transaction to start.
//
// With transactions version 2 (KIP-890) each end of a transaction raises the producer's epoch. So a delayed request
// of one transaction cannot become part of the next.
//
// Files:
//
//	service.go, api.go, list_matching.go                      the methods for request handlers
//	machine.go, event.go                                      the state machine
//	transaction.go, state.go                                  a transaction, and its valid states
//	init.go, partitions.go, end.go, timeouts.go, describe.go  requests and timeouts
//	waiting.go                                                requests that wait for markers
//	sender.go                                                 sends markers to partition leaders
//	trash.go                                                  transactions in topics that were deleted meanwhile
//	doubts.go, inquiry.go, stints.go                          rulings for logs that may have missed a marker
//	figures.go, problems.go                                   what metrics read
//	records.go                                                stored records
//
// # The steps of a transaction
//
//  1. The producer gets its id and epoch from coordinator/txn, which keeps them in __transaction_state.
//  2. Before the first batch in a partition, its leader asks the coordinator whether the partition is in the transaction.
//  3. The log knows where each open transaction began. Consumers with read_committed read up to the first of them, and get a list
//     of the aborted transactions.
//  4. EndTxn is appended and answered. Then the coordinator sends markers to the leaders of all partitions, until each has its
//     own.
//  5. The next transaction of that producer waits at the coordinator until they have (decision 17).
package txn
