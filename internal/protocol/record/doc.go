// Package record reads, validates, modifies and writes Kafka's record batches (magic 2, KIP-98),
// and reads and writes the two older message formats (magic 0 and 1). Start with [Next] for batches
// in memory, [Scanner] for files, and [Builder] for new batches.
//
// A batch is a byte slice. Header fields are read and changed in place, and records are decoded
// only on request. The memory belongs to the caller: a [Batch] refers to its input, and a [Record]
// is valid only until the next step of the iteration.
//
// Input is not trusted. Lengths are checked before they are used, compressed payloads are decoded
// as streams with a limit, and invalid bytes never cause a panic. Reading a batch does not verify
// its checksum; callers use [Batch.CheckCRC] or [ValidateProduced] for that.
//
// The format is described at https://kafka.apache.org/documentation/#messageformat.
package record
