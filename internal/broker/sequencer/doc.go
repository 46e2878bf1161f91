// Package sequencer serializes the writes of all brokers to the schema registry's topic, _schemas.
// It runs on the topic's leader and serves the private request AppendSchemas. It does not interpret
// the records, so the leader need not run a registry.
//
// An append is a compare-and-swap. A broker computes a change from the records up to some offset,
// which it has read in some leader epoch. The leader appends the change only in that epoch and at
// that offset. So each change in the log was computed from all records before it, and a broker that
// was paused or partitioned cannot append a stale change.
//
// To avoid conflicts, a broker first waits for its turn, a short exclusive lease. Safety does not
// depend on turns.
//
// A registry that runs as a process of its own takes part in the same way; see [ClientKey].
package sequencer
