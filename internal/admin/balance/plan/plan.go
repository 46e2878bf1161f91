package plan

// Plan lists the moves that achieve a goal, and their effect.
type Plan struct {
	Moves         []Move   // Moves has at most one move per partition, most urgent first.
	Before, After []Load   // Before and After are in the order of Cluster.Brokers.
	Copies        int      // Copies counts the replicas copied between brokers or disks.
	Bytes         int64    // Bytes is the total size of the copies.
	Notes         []string // Notes explains what stays uneven, and why.
	// Withheld explains which moves were left out because the brokers have different settings, such
	// as a shorter retention, or is "". That can happen if Goal.Fill or Goal.Partial is set.
	Withheld string
}

// Move is the change of one partition. If only the order of its replicas changes, nothing is
// copied.
type Move struct {
	Topic     string
	Partition int32
	From, To  []Place // The first replica in each list is the preferred leader.
	Bytes     int64   // Bytes is the size of one replica.
}

// Place is the location of a replica.
type Place struct {
	Broker int32
	Dir    string // Dir is empty if it is unknown, or if the broker may choose.
}

// Load sums up the replicas on a broker.
type Load struct {
	Broker   int32
	Replicas int
	Leaders  int // Leaders counts preferred leaderships.
	Bytes    int64
	Dirs     []DirLoad // Dirs is in the order of Broker.Dirs.
}

// DirLoad sums up the replicas in a log directory.
type DirLoad struct {
	Replicas int
	Bytes    int64
	Free     int64 // Free is the usable space in bytes, or Unknown.
}

// Refusal is the error returned for a goal that cannot be achieved in the cluster.
type Refusal struct {
	Reason string // Reason describes the obstacle and the remedy, in full sentences.

	isAboutSettings bool
}

func (r *Refusal) Error() string { return r.Reason }
