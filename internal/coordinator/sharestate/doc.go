// Package sharestate is the share coordinator (KIP-932). For each share partition, which is a pair
// of a share group and a partition, it stores a start offset and the delivery state of the later
// records in __share_group_state. Group coordinators initialize and delete this state. Partition
// leaders read and write it.
//
// The log contains snapshots of a share partition, each followed by updates. It cannot be
// compacted, so the [Service] prunes it: it writes new snapshots, and later deletes the records
// before them. A [Batch] in this package is a range of offsets, and not a record batch.
//
// # Invariants
//
//   - A leader must read the state before it writes. The read stores its leader epoch, which fences
//     all earlier leaders.
//   - A reset changes the state epoch, which fences writes that are based on the old state.
//   - Writes only move the start offset and the state of a record forward, so callers may retry
//     them.
package sharestate
