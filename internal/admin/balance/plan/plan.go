package plan

// Plan is the way from a cluster to a goal.
type Plan struct {
	Moves         []Move   // at most one for each partition, the most urgent first
	Before, After []Load   // in the order of the cluster's brokers
	Copies        int      // replicas that are copied, between brokers or between the disks of one
	Bytes         int64    // of those
	Notes         []string // what stays uneven and why, as sentences
	Withheld      string   // sentences: which settings keep the plan from a part of Fill, or of Empty with Partial
}

// Move is the change of one partition. If only the order of its replicas changes, nothing is copied.
type Move struct {
	Topic     string
	Partition int32
	From, To  []Place // the first is the preferred leader
	Bytes     int64   // of one replica
}

// Place is where a replica is.
type Place struct {
	Broker int32
	Dir    string // "" if it is not known, or if the broker may choose
}

// Load is what a broker has.
type Load struct {
	Broker   int32
	Replicas int
	Leaders  int // partitions whose preferred leader it is
	Bytes    int64
	Dirs     []DirLoad // in the order of the broker's Dirs
}

// DirLoad is what a log directory has.
type DirLoad struct {
	Replicas int
	Bytes    int64
	Free     int64 // or Unknown
}

// Refusal is the error of a goal that the cluster does not allow.
type Refusal struct {
	Reason string // sentences: what is in the way, and what to do

	isAboutSettings bool
}

func (r *Refusal) Error() string { return r.Reason }
