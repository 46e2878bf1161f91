// Package coordinator runs a replicated state machine for each partition of an internal topic.
// Kafka's three coordinators are built on it. They and their helpers are the packages of this
// folder:
//
//   - group coordinates groups of all types, and stores them and their offsets in
//     __consumer_offsets.
//   - txn coordinates transactions, and stores them in __transaction_state.
//   - sharestate stores the delivery progress of share groups in __share_group_state.
//   - share delivers records to share consumers. It runs at partition leaders, as a client of
//     sharestate.
//   - records encodes the records of consumer, share and streams groups.
//   - recordjson prints the records of all three topics as JSON.
//
// # Machines and shards
//
// A [Machine] turns an event, such as a request, into records and replies. That step is called a
// decision. A machine uses no clock, goroutine, socket or random number. Its hard state is rebuilt
// from the log. Its soft state, such as timers and waiting requests, is lost in a failover.
//
// A [Shard] is the event loop that runs the machine of one partition. In each turn it decides all
// waiting events in order, and appends their records as one batch. A [Runtime] starts a shard when
// this broker becomes the leader of a partition, and stops the shard when the broker resigns.
//
// # Invariants
//
// A shard applies records before they are committed, so that the next decision can build on them.
// Three rules make that safe:
//
//   - A reply is held until its own records and all earlier records are committed, so no client
//     acts on state that a failover can revert. A machine may skip the wait for a reply that
//     promises nothing, such as a refusal or the reply to a classic heartbeat.
//   - State is never rolled back. If an append fails, the shard fails all pending requests,
//     discards its machine, and loads a new machine from the log.
//   - At most one shard uses a partition's log at a time.
//
// # What callers must do
//
// Callbacks run in the event loop, and must not block. A machine must keep each decision short,
// because all clients of the partition wait for it. Work whose cost a client can choose, such as
// matching a regular expression, must be cut into steps or run as a [Job] (docs/decisions, number
// 29).
package coordinator
