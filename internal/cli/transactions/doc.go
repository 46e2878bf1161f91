// Package transactions implements kafka-transactions, which lists, describes and terminates
// transactions. It also finds and aborts hanging transactions, which are open in a partition
// although no coordinator will end them.
package transactions
