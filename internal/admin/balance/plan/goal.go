package plan

// Goal specifies what a plan must achieve. These rules apply to every goal:
//   - No replica moves to a broker or directory that is down, cordoned or short of space.
//   - No partition ends up in fewer racks, unless Successors or FewerRacks allows it.
//   - No replica or leadership moves to a broker whose settings would harm the partition (see
//     Differences).
type Goal struct {
	// Even balances the whole cluster. Otherwise a plan contains only the moves that the other
	// fields require, and spreads those moves evenly.
	Even bool
	// Topics limits the moves to these topics. The others still count as load. Empty means all.
	Topics []string
	// ReplicationFactor is the new replication factor of Topics, or 0 for no change.
	ReplicationFactor int
	// Empty are the brokers that must keep no replica. They may be down.
	Empty []int32
	// Successors maps a broker in Empty to the broker that takes over its replicas where possible,
	// regardless of racks.
	Successors map[int32]int32
	// FewerRacks allows emptying a broker or log directory even if a partition then spans fewer
	// racks than before. By default the planner refuses that.
	FewerRacks bool
	// Partial allows a broker or directory to be emptied only partly. A replica stays where it is
	// if all possible targets have unsafe settings for it, such as a shorter retention. Without
	// Partial, the goal is refused in that case. Partial must not be combined with
	// ReplicationFactor.
	Partial bool
	// EmptyDirs are the directories that must keep no replica. Their replicas preferably move to
	// other directories of the same broker.
	EmptyDirs []DirName
	// Fill lists brokers that should receive replicas and leaderships until they have their fair
	// share. No replicas are moved to other brokers for this purpose.
	Fill []int32
	// Relieve moves replicas off nearly full disks. Even implies Relieve.
	Relieve bool
}

// DirName names a log directory.
type DirName struct {
	Broker int32
	Path   string
}
