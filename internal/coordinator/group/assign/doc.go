// Package assign contains the broker-side assignors, which distribute partitions or tasks among the
// members of a group: [Uniform] and [Range] for consumer groups, [Simple] for share groups, and
// [Sticky] for streams groups.
//
// The unit of assignment is a [Task]: one partition of a set, where a set is a topic or a Streams
// subtopology. The load of a member is its number of tasks.
//
// Assignors are deterministic functions of their arguments, so they can run outside the
// coordinator's event loop. Each returns one sorted list of tasks for each member, in the order of
// the members. The result is only a target: the caller must make sure that a task is revoked before
// it moves.
package assign
