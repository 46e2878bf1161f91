// Package coordinator runs a pure state machine for each partition of an internal topic.
//
// A state machine decides which records and replies follow from an event, and applies records to its state. It uses
// no clock, goroutine, socket or random number. A [Shard] has one state machine and one event loop. It handles events
// in order, appends the records, and sends a reply when everything that the reply depends on is committed. A
// [Runtime] has the shards of all partitions that this broker leads. When the broker becomes leader, it loads a new
// state machine from the log; when the broker is no longer the leader, it drops it.
//
// If an append fails, the shard drops its state machine and loads a new one from the log. Pending requests get an
// error. State that is not in the log (soft state) is lost, as in a failover.
//
// Files:
//
//	machine.go                      the interfaces of the state machine and its log
//	runtime.go                      the shards of this broker
//	shard.go, batch.go, replies.go  one shard: events in, records and replies out
//	jobs.go                         computations outside the event loop
//	alarm.go, clock.go              timers
//	load.go                         loading a state machine from the log
//	transactions.go                 batches and markers of transactions
//	partition.go                    the partition of a group or transactional id
//	problems.go                     shards that fail, for package health
//	errors.go                       Kafka's codes for the errors of this package
//
// # How a group request is handled
//
// broker/11_join_group.go calls coordinator/group, which finds the shard: one goroutine and one state machine for each partition
// of __consumer_offsets. The shard handles all waiting requests, appends their records as one batch, and replies when the batch
// is committed. Classic heartbeats and reads do not wait. If an append fails, the shard loads its state from the log again.
//
// Assigning many partitions and matching regular expressions are jobs (coordinator/jobs.go). They run outside the shard's
// goroutine on immutable data, and come back as events (decision 29).
package coordinator
