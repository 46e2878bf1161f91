package view

// Picture is the cluster as the tutorial draws it: records flow from producers through brokers to
// groups.
type Picture struct {
	Producers []Box
	Brokers   []Box
	Groups    []Group
	Idle      string // Idle is the text shown if there are no producers.
	Metadata  string // Metadata is a caption that says where the metadata is stored.
}

// Group represents a consumer group in the cluster diagram, drawn as a frame around its members.
type Group struct {
	Name    Cell
	Detail  string
	Members []Box
}

// Box represents a producer, a broker or a group member in the cluster diagram.
type Box struct {
	ID     string // ID is the element id. Only brokers have one.
	Name   Cell
	Detail Cell
	Down   bool
	Lanes  []Lane
	// Wires are the lines from a client to its brokers, by broker id. A value is true while records
	// flow along that line.
	Wires map[int32]bool
}

// Lane is a row in a Box that shows the partitions of one topic.
type Lane struct {
	Topic  Cell
	Colour int // Colour is a palette index from 0 to 5.
	Chips  []Chip
}

// Chip is the small badge that represents a partition in a Lane.
type Chip struct {
	Partition int32
	URL       string // URL is set if the replica is behind or offline.
	// Role is "leader", "follower", "behind" or "offline". It is empty if the chip is shown on a
	// client and not on a broker.
	Role string
}
