package view

// Picture is the cluster as the tutorial draws it: records flow from producers through brokers to groups.
type Picture struct {
	Producers []Box
	Brokers   []Box
	Groups    []Group
	Idle      string // stands in place of the producers if there are none
	Metadata  string // where the cluster keeps it
}

// Group is a frame around the members of a group.
type Group struct {
	Name    Cell
	Detail  string
	Members []Box
}

// Box is a producer, a broker or a member.
type Box struct {
	ID     string // of a broker
	Name   Cell
	Detail Cell
	Down   bool
	Lanes  []Lane
	Wires  map[int32]bool // the brokers that a client uses, and whether records flow
}

// Lane is the partitions of one topic in a box.
type Lane struct {
	Topic  Cell
	Colour int // 0 to 5
	Chips  []Chip
}

// Chip is a partition.
type Chip struct {
	Partition int32
	URL       string // of one that is behind or offline
	Role      string // leader, follower, behind, offline; empty for a client
}
