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
	// FewerRacks lets Empty and EmptyDirs leave a partition in fewer racks than before. Without it
	// such a goal is refused.
	FewerRacks bool
	// Partial applies when a broker or directory is to be emptied, but a replica could only go to
	// brokers whose settings would harm it. If Partial is set, that replica stays where it is.
	// Otherwise the goal is refused. Partial must not be combined with ReplicationFactor.
	Partial bool
	// EmptyDirs are the directories that must keep no replica. Other directories of the same broker
	// are the first choice.
	EmptyDirs []DirName
	// Fill lists brokers that receive their share of the replicas and leaders. Filling moves no
	// replicas to other brokers.
	Fill []int32
	// Relieve moves replicas off nearly full disks. Even implies Relieve.
	Relieve bool
}

// DirName names a log directory.
type DirName struct {
	Broker int32
	Path   string
}
