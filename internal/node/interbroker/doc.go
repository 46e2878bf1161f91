// Package interbroker connects the parts of a broker with their counterparts on other brokers.
//
// [Links] keeps one connection to each broker, and opens it on demand. Responses on a connection
// keep their order, so each purpose has its own Links, and a request that may wait at the other
// broker uses a lane: a connection that carries one request at a time.
//
// [Transactions] carries the traffic between transaction coordinators and partition leaders:
// markers, verifications, and two extensions of Kafka's protocol.
//
//   - A doubt is a transaction that is open in a log, and may have missed its marker. The leader
//     asks all coordinators for a ruling: running, committed or aborted.
//   - A deleted topic in the trash accepts no markers. So the coordinator stores the transaction's
//     end, which is its outcome, in the metadata, for the case that the topic is restored.
//
// The caller must Close each Links and each Transactions.
package interbroker
