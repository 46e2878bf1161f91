// Package dump saves a topic to a file, and loads the file into a topic.
//
// [Save] stores the committed batches as the brokers send them. [Verify] reads a whole file, and
// only its result can be passed to [Load]. Load works in this order, so that whatever can be
// refused is refused before the first change:
//
//  1. It reads the settings of the topic, or has the cluster check those of a new topic (target.go,
//     create.go), and compares them with the records (conflicts.go).
//  2. It registers the schemas (package carry), and creates the topic.
//  3. It packs the records into new batches, and sends them (package write).
//  4. It gives a new topic the settings that would have refused or changed the records.
//
// Memory depends on the largest batch and the largest record, but not on the size of the topic, the
// number of its partitions, or how well its batches are compressed. Messages name the options of
// the commands in cli/dump.
package dump
