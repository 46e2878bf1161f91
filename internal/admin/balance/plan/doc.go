// Package plan decides where replicas go. Make is a pure function from a cluster and a goal to a
// list of moves.
//
// # What a balanced cluster is
//
// A broker's share is the part of the total load that it should ideally have. A balanced cluster
// follows these rules. An earlier rule always takes precedence over a later rule.
//
//   - Racks: the replicas of a partition are spread over the racks as evenly as the brokers allow.
//   - Space: a disk that is more than 85 % full is relieved to 80 %, and balancing fills no disk
//     beyond 80 %.
//   - Count: each broker has its share of the replicas, rounded up or down.
//   - Bytes: each broker has its share of the bytes, within 10 % or 1 MiB. A broker that is further
//     off is brought within half of that tolerance, so that a little growth does not call for a new
//     plan.
//   - Disks: the count and bytes rules also hold for the disks of each broker.
//   - Topics: no broker has much more or less of a topic than its share. If a broker does, all
//     brokers get their rounded share of that topic.
//   - Leaders: the numbers of preferred leaders differ by at most one.
//
// Shares are equal, as far as racks, space and unmovable replicas allow. A broker that is down or
// cordoned has no share, and keeps its replicas. Only the rack and space rules take replicas from a
// cordoned directory.
//
// # How a plan is made
//
// Make builds a model of the cluster, moves replicas in the model, and compares the result with the
// cluster. So a replica that the search moved three times is copied once, or not at all.
//
// First come the moves that the goal demands: they empty brokers or directories, or change a
// replication factor. The search then takes steps that bring the model closer to the rules, and
// looks for cheaper ways to the same result. Finding the cheapest way is a bin-packing problem, so
// only small clusters are searched exhaustively. Leaders come last, because changing them copies
// nothing.
//
// # Vocabulary
//
//   - A bin is a broker or a disk. A bin is open if it may receive replicas.
//   - A gauge is a bin's replica count or size. A gauge's band is the range of acceptable values
//     around the bin's share.
//   - A step moves one replica to another disk. Its price is roughly the bytes that it copies.
//   - The search works in rounds. A replica's home is its disk at the start of the round.
//   - The given state is the Cluster that the caller passed in.
package plan
