package plan

// Cluster is what the planner knows of a cluster. The planner does not change it.
type Cluster struct {
	Brokers []Broker // by id; also those that are down, or that only the lists of replicas still name
	Topics  []Topic  // by name; internal ones too
}

// Broker is a broker with its disks.
type Broker struct {
	ID   int32
	Rack string // "" if it has none, or if that is unknown
	Down bool   // it is fenced, or not registered
	Dirs []Dir  // by path; empty if the broker has not described them
	// HidesStore says that it has a store for tiered topics, but does not tell which.
	HidesStore bool
	// HidesSettings says that it tells this user only the defaults of its topics.
	HidesSettings bool
}

// Dir is a log directory.
type Dir struct {
	Path     string
	Total    int64 // bytes of its file system; Unknown if the broker does not say
	Free     int64 // likewise
	Cordoned bool  // it keeps its replicas, but gets no more
	Offline  bool
}

// NearlyFull reports whether the file system is so full that Relieve and Even move replicas away from it.
func (d Dir) NearlyFull() bool {
	return d.Total > 0 && d.Free >= 0 && float64(d.Total-d.Free) > nearlyFull*float64(d.Total)
}

// Unknown stands for a size, a directory or a leader that is not known.
const Unknown = -1

// Topic is a topic with all its partitions.
type Topic struct {
	Name       string
	ID         [16]byte
	MinISR     int         // min.insync.replicas
	Partitions []Partition // by number
	Tiered     bool
	// Differences is nil if all running brokers keep its records alike.
	Differences *Differences
}

// Partition is a partition as it will be when its reassignment, if it has one, is complete.
type Partition struct {
	Replicas []Replica // the first is the preferred leader
	Leader   int32     // Unknown if it has none
	Bytes    int64     // of its largest replica
	Moving   bool      // it is being reassigned, or a replica goes to another directory; a plan leaves it alone
}

// Replica is the place of one copy of a partition.
type Replica struct {
	Broker int32
	Dir    int16 // an index of the broker's Dirs, or Unknown
	InSync bool
}
