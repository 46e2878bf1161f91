// Package interbroker connects the parts of a broker with their counterparts on other brokers.
//
// [Links] keeps one connection to each broker, and opens it on demand. A broker of this release
// answers each request as soon as it can (docs/decisions, number 49). Apache Kafka answers in
// order, so a slow request delays those behind it. Each kind of traffic therefore has its own
// Links.
//
// [Transactions] carries the traffic between transaction coordinators and partition leaders:
// markers, verifications, and two extensions of Kafka's protocol.
//
//   - A leader may have an open transaction whose marker could have been lost. This is called a
//     doubt. The leader asks all coordinators for a ruling: running, committed or aborted.
//   - No marker can be written to a topic in the trash, that is, a deleted topic that can still be
//     restored. So the coordinator stores the transaction's outcome (its "end") in the cluster
//     metadata, in case the topic is restored.
//
// The caller must Close each Links and each Transactions.
package interbroker
