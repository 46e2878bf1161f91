// Package resume compares a possibly incomplete log with the remote store, which counts as one more
// replica of the partition (decision 42).
//
// After a restore, a recovery or an unclean election, the store may contain records that the new
// leader lacks. If the leader accepted writes, it would reuse their offsets. So the leader waits
// for the comparison, and continues after the last copied segment if the store has the newer
// record. Only remote.log.recovery.timeout.ms lets a leader give up records that it cannot read.
//
// Two other comparisons run in the background while the replica serves: finding a log start that
// the local files do not prove, and recording segments again that the catalog has lost. Each
// pending comparison is a [Question]. The caller must call [Resumer.Wake] when the questions may
// have changed.
package resume
