// Package record reads, checks, changes and writes Kafka's record batches (magic 2, KIP-98), and reads the two older
// message formats (magic 0 and 1).
//
// A batch is a byte slice. Header fields are read and changed in place, and records are only decoded when a caller
// asks for them. The memory belongs to the caller: a [Batch] refers to its input, and a [Record] is valid only until
// the next step of the iteration.
//
// Input is not trusted. Lengths are checked before they are used, compressed payloads are decoded as streams with a
// limit, and invalid bytes never cause a panic.
//
// The format: https://kafka.apache.org/documentation/#messageformat
//
// Where things are:
//
//	batch.go, records.go, record.go, varint.go                         reading a batch, and the records inside
//	fields.go                                                          the fields of all records, in bounded memory
//	scanner.go                                                         the batches of a file
//	builder.go, control.go, control_quorum.go, emptied.go              writing batches
//	validate.go, renumber.go, recompress.go, zstd_choice.go            batches that producers send
//	codec.go, gzip.go, lz4.go, snappy.go, zstd.go, source.go, pool.go  compression
//	legacy.go                                                          message formats 0 and 1
package record
