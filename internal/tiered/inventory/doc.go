// Package inventory lists the segments below a key prefix of the remote store, by grouping the
// listed objects by segment. A listing is not atomic, so callers that compare it with
// __remote_log_metadata must allow for concurrent uploads and deletions.
//
// The package also provides [Retry] and [InParallel] for code that sends many requests to the
// store.
package inventory
