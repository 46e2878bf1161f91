// Package metadata defines the records of the metadata log, the [Image] of the cluster that results
// from them, and the [Delta] between two images.
//
// An Image is immutable, and shares all unchanged parts with its predecessor. Callers may keep an
// Image for as long as they like and read it without locks, but must not modify its slices and
// maps. To get the next image, call [NewDelta], [Delta.Apply] for each record, and [Delta.Image].
//
// The records have Apache Kafka's format, and the program in gen generates their types from
// records.txt. gregor adds its own facts in tagged fields. Apache Kafka skips these fields and
// drops them from its snapshots, and the data of releases before 0.4.0 lacks them, so all code must
// stay safe when such a fact is missing.
//
// # Vocabulary
//
//   - The trash holds deleted topics that can still be restored; see [TrashedTopic].
//   - A comeback is the restore of a topic from the trash. A partition is "coming back" from its
//     deletion until it has a leader again; see [PartitionComeback].
//   - A [Restore] re-creates a topic, with its old id, from the remote store of tiered storage.
//   - A [Departure] records which committed records a replica outside the ISR may lack.
package metadata

//go:generate go run ./gen -facts records.txt -out records_gen.go
