// Package interbroker connects the parts of a broker with those of other brokers.
//
// The caller must Close each Links and each Transactions.
//
//	dialer.go        connections to a broker that the metadata names
//	links.go         connections that are opened when a request needs them
//	lanes.go         connections for one request at a time, which may wait
//	transactions.go  markers to partition leaders
//	trash.go         the ends of transactions in deleted topics
//	verify.go        questions to transaction coordinators
//	doubts.go        transactions that may have missed their markers
//	hearing.go       what all coordinators say about those
package interbroker
