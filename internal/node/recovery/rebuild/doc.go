// Package rebuild computes the metadata of a cluster after a recovery. [Metadata] is a pure
// function, which reads no file and no clock. It also describes what it has found, changed and
// lost.
//
// Its input is the [Evidence]: copies of the metadata, and log directories with their partitions
// and their node state. The node state records the last metadata batch that the node has "seen".
// Two copies are of different histories, or forked, if they have different batches at the same
// offset.
//
// The best copy is the copy that the brokers have acted on, which need not be the longest. It
// becomes the base, and topics and replicas that only the directories show are added to it. The
// evidence may be incomplete, so the result is conservative:
//
//   - Offsets, epochs and producer ids jump far above all known values, so that none is used twice.
//   - No partition has a leader, because any ISR may be outdated. The most complete replica is
//     elected when the brokers have reported their logs.
//   - A topic whose settings are lost deletes and compacts nothing.
package rebuild
