package plan

// Goal says what a plan is to achieve. Whatever it is, no replica goes to a broker or directory that is down, cordoned or short of
// space, and no partition is moved to fewer racks unless Successors or FewerRacks asks for that. Neither a replica nor the
// leadership goes to a broker that would not keep the records as well (see Differences).
type Goal struct {
	// Even makes the cluster even. Without it a plan has only the moves that the other fields demand, to the most even places.
	Even bool
	// Topics limits the moves to these topics. The others still count as load. Empty means all.
	Topics []string
	// ReplicationFactor is the new number of replicas of Topics; 0 leaves it.
	ReplicationFactor int
	// Empty are the brokers that must keep no replica. They may be down.
	Empty []int32
	// Successors names the broker that takes the replicas of a broker in Empty, wherever it can, and whatever its rack is.
	Successors map[int32]int32
	// FewerRacks lets Empty and EmptyDirs leave a partition in fewer racks than before. Without it such a goal is refused.
	FewerRacks bool
	// Partial lets Empty and EmptyDirs leave a partition where it is if the settings of the other brokers keep it from them. Without it
	// such a goal is refused. It does not go with ReplicationFactor.
	Partial bool
	// EmptyDirs are the directories that must keep no replica. Other directories of the same broker are the first choice.
	EmptyDirs []DirName
	// Fill are brokers that get their share of the replicas and leaders. No other broker gets a replica for that.
	Fill []int32
	// Relieve moves replicas off the disks that are nearly full. Even includes that.
	Relieve bool
}

// DirName names a log directory.
type DirName struct {
	Broker int32
	Path   string
}
