// Package producer tracks the idempotent and transactional producers of one partition, like Apache
// Kafka's ProducerStateManager. It detects repeated batches, refuses stale epochs and sequence
// numbers that are out of order, and computes the first unstable offset.
//
// A [Table] is a state machine without files, clocks or locks. Apart from expiry and from pending
// verifications (see [Guard]), its state follows from the batches of the log. So it can always be
// rebuilt from a snapshot and the batches after that snapshot.
//
// The table must never contain a batch that the log lacks, or the producer's retry would be
// acknowledged as a duplicate. An append therefore calls Begin, then Check for each batch, and
// Commit only after the write has succeeded. The caller must serialize all calls, and must call
// Reset or Restore before the first use.
package producer
