// Package rebuild reconstructs a cluster's metadata during a recovery. The function [Metadata] does
// the work, and describes what it found, changed and lost. It reads no file and no clock.
//
// Its input is the [Evidence]: the surviving copies of the metadata, and the brokers' log
// directories. A directory contributes its partitions and its gregor-node.json, called the node
// state. That file records the last metadata batch that the node has applied ("seen"). If two
// copies have different batches at the same offset, they are said to be forked, or of different
// histories.
//
// The result is based on the copy that the brokers have acted on, which need not be the longest.
// Topics and replicas that exist on disk but not in that copy are added. The evidence may be
// incomplete, so the result is conservative:
//
//   - Offsets, epochs and producer ids jump far above all known values, so that none is used twice.
//   - No partition has a leader, because any ISR may be outdated. The most complete replica is
//     elected when the brokers have reported their logs.
//   - If a topic's settings are lost, its records are neither deleted nor compacted.
package rebuild
