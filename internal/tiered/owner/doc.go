// Package owner decides which processes may write and delete objects below a key prefix of the
// remote store. Any cluster may read them.
//
// The object gregor/owner.json, called the claim, names the cluster that owns the prefix. The first
// cluster that finds no claim writes one. Only a tool can transfer ownership to another cluster. A
// broker must call [Guard.Allow] before each write and each deletion. After reading the claim, a
// broker relies on it only for a short time, the lease.
//
// The hard case is a clone: a cluster that was started from copies of another cluster's
// directories. Messages to the operator call it "a copy". A clone has the same ids as the original,
// and its retention would delete the original's segments. To tell the two apart, the claim contains
// two more things (decision 39):
//
//   - The writers: the broker processes that may write. They are listed by a random id that each
//     process picks at its start, so a clone's processes have different ids. A new process adds
//     itself to the claim as an applicant. A writer admits an applicant that is registered in the
//     writer's own cluster.
//   - The token, which identifies a record in the owner's __remote_log_metadata. Writers regularly
//     "move" the token to a new record. A clone that was made earlier never gets that record.
//
// If no writer answers, an applicant may replace all writers, on three conditions:
//
//   - Its cluster has the token's record.
//   - It runs on the files of a former writer.
//   - It has that writer's address, or its directories are in the same place (see [Places]).
//
// admission.go explains why a cluster and its clone never write at the same time.
package owner
