// Package group coordinates groups, and stores them and their committed offsets in
// __consumer_offsets in Kafka's record format.
//
// [Machine] is the state machine of one partition. [Service] runs a Machine for each partition that
// this broker leads, routes requests by group id, and documents what callers must do. Start reading
// at rebalance.go for classic groups, at epoch_group.go for the other types, and at offsets.go for
// offsets.
//
// # Vocabulary
//
//   - In a classic group, all members join a generation together, and one member assigns the
//     partitions.
//   - A simple group has only offsets, and never had members.
//   - An epoch group is a consumer, share or streams group. The coordinator computes a target
//     assignment, and each member moves towards its target with its own heartbeats.
//   - A task is the unit of assignment: a partition of a topic or of a Streams subtopology. The
//     topic or subtopology is called the task's set.
//   - A profile is the metadata that a member sends about itself, such as its subscription.
//   - The ledger of a share group lists the partitions that have state at the share coordinators.
//   - The trash holds deleted topics that can still be restored. Their offsets are parked, which
//     means stored under a name derived from the topic id.
//
// Package coordinator defines decisions, positions, jobs, and hard and soft state.
//
// # Invariants
//
//   - OffsetFetch returns only offsets whose records are committed.
//   - In consumer and streams groups, a task is active on at most one member.
//   - A request is checked before it changes a group, because a decision cannot be rolled back.
//   - A record whose size a client controls is measured before it is written, because a failed
//     append interrupts all groups of the partition.
package group
