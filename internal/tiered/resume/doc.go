// Package resume compares a possibly incomplete log with the remote store, which counts as one more
// replica of the partition (decision 42 in docs/decisions).
//
// After a restore, a recovery or an unclean election, the store may contain records that the new
// leader lacks. If the leader accepted writes, it would reuse their offsets. So the leader waits
// for the comparison. If the store has newer records, the leader continues its log after the last
// remote segment. If the store cannot be read, the leader waits until
// remote.log.recovery.timeout.ms has passed.
//
// Two other comparisons run in the background while the replica serves requests:
//
//   - One finds the log start offset, if the local files leave it in doubt.
//   - One finds the remote segments that __remote_log_metadata has lost, and records them again.
//
// Each pending comparison is a [Question]. The caller must call [Resumer.Wake] when the questions
// may have changed.
package resume
