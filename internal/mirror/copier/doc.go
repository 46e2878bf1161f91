// Package copier copies the batches of one mirror into the partitions that this broker leads. The
// batches come from a [Source], which is another cluster or anything else that has them in order.
//
// A partition is in one place at a time, and only the goroutine of that place uses its cursor:
//
//   - It waits at the planner, which asks the source which server has the partition.
//   - It is in a lane, which reads from one server over one [Stream], and appends.
//
// Each server has one lane for the partitions that are up to date, a few for those that are a
// little behind, and a few for those with a backlog. So a backlog, or a slow read from tiered
// storage, does not delay new records, and a backlog crosses a long link over several connections.
// A partition that is new, or has failed, first shows in a lane for arrivals how far it is behind.
//
// The position of a partition is always the end of its log, and is stored nowhere else. A new
// leader fetches its last batch again, and compares it, before it appends anything.
package copier
