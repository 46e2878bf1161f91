// Package store maintains the registry's state on one broker. It reads the topic _schemas from the
// partition's leader into the state machine of package subjects, and appends changes through the
// leader's sequencer (package broker/sequencer). Decision 34 explains the design.
//
// # Reads
//
// One goroutine reads in rounds. A round asks the leader for its high watermark, reads up to that
// offset, and publishes the result as an immutable view. A view therefore contains everything that
// was committed before its round began. All waiting callers share the next round.
//
// # Writes
//
// Any broker may write. A write is decided on a view, and the leader appends it only if the log
// still ends where the view ends, in the same leader epoch. This condition orders all writes, and
// keeps two brokers from assigning the same id. To avoid repeated conflicts, the leader also lets
// only one broker at a time prepare an append; this permission is called the turn.
//
// Other registry products do not use the sequencer, so the store refuses to write while such a
// registry is active. If the topic loses records, the store keeps their ids from being assigned
// again; see highest_ids.go.
//
// # Outside a broker
//
// A Store reaches its cluster through [Cluster]. In a broker that is a [Member]. A registry that
// runs as a process of its own uses a [Client], which gets the same facts from the [Leader] in the
// broker that leads the topic. What the comments say about a broker's store holds for such a
// registry too.
//
// A Store does nothing until it is first used. The caller must Close it.
package store
