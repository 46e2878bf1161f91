package plan

import (
	"cmp"
	"slices"
)

// none is the index of a missing disk, broker, rack or replica.
const none = -1

// model is the mutable copy of a cluster in which the search moves replicas. There can be millions
// of partitions and replicas, so they use indexes instead of pointers, which spares the garbage
// collector from scanning them.
type model struct {
	cluster *Cluster
	goal    Goal

	// The exhaustive search is skipped if it would have to place more than exactReplicas replicas.
	exactReplicas int
	workLimit     int // the most steps that the search considers

	// brokers starts with Cluster.Brokers, in order, followed by brokers that appear only in
	// replica lists.
	brokers []*broker
	byID    map[int32]*broker
	open    []*broker   // open lists the brokers that may receive replicas.
	racks   [][]*broker // racks lists, per rack, the brokers that may receive replicas, if any.
	// hasFixedTotal is true for each rack that must keep its total number of replicas. With any
	// other number, some partition would be spread less evenly over the racks.
	hasFixedTotal []bool
	disks         []*disk
	openDisks     []*disk
	fileSystems   []*fileSystem
	topics        []topic // topics is in the order of Cluster.Topics.
	partitions    []partition
	replicas      []replica // replicas is grouped by topic, and then by partition.

	// negligibleBytes is 5 % of the average replica size. The planner ignores a move that improves
	// the balance by less than this. The value is so small that a broker stays within the allowed
	// imbalance (byteMargin) even if such a move is ignored for each of its replicas.
	negligibleBytes float64

	// hasDemandedMoves is set if the current pass of the search includes mandatory replica moves,
	// as opposed to moves that only improve the balance.
	hasDemandedMoves bool
	// draws counts the pseudo-random numbers that the current pass of the search has used.
	draws uint64
	// neededSteps estimates how many replicas the current pass of the search has to move.
	neededSteps int
	work        int  // work counts the candidate moves that the search has considered.
	isCutShort  bool // the search has ended at one of its limits
	// withheld explains why a partition that should move was left in place. That happens with
	// Goal.Partial, if all possible target brokers have settings that would harm the partition.
	// Only the first explanation is kept.
	withheld string
}

// bin is a container of replicas: either a broker or a disk. It tracks their number and size, so
// that the same code can balance both brokers and disks.
type bin struct {
	count  gauge
	bytes  gauge
	broker *broker // the broker itself, or the broker that owns the disk
	disks  []*disk // disks holds all disks of a broker, or just the one disk.
}

type broker struct {
	bin
	index int32
	id    int32
	// rack is the index of the broker's rack. In a cluster with racks, it is -1 (none) if the
	// broker is down and its rack is unknown.
	rack    int32
	down    bool
	leaving bool // leaving is set if the broker must be emptied.
	open    bool // open is set if at least one disk may receive replicas.
	// fill is set if the user asked to give this broker its share of the replicas (Goal.Fill).
	fill  bool
	tally int // tally is scratch space for sumTopicPenalties, and otherwise 0.
}

// disk is a log directory. Each broker also has a placeholder disk for replicas whose directory is
// unknown.
type disk struct {
	bin
	index      int32
	dir        int16 // an index of the broker's Dirs, or Unknown
	open       bool  // open is set if the disk may receive replicas.
	cordoned   bool
	offline    bool // offline is set if the disk has failed or its broker is down.
	leaving    bool // leaving is set if the disk must be emptied.
	fileSystem *fileSystem
	movable    []sized // movable lists the replicas that may leave this disk, unordered.
}

// sized pairs a replica with its size, so that a search by size needs no further lookups.
type sized struct {
	replica int32
	bytes   float64
}

type partition struct {
	bytes  float64
	topic  int32
	first  int32 // first is the index of the first replica in model.replicas.
	slots  int16 // slots is the larger of the old and the new replication factor.
	factor int16 // factor is the replication factor after the plan.
	// leader is the index of the preferred leader among this partition's replicas. It is valid only
	// after restoreOrder has run.
	leader   int16
	frozen   bool // frozen is set if the plan must not change the partition.
	isInSync bool // isInSync is set if all replicas were in sync before the plan.
}

// replica records where one replica of a partition is placed. A partition's replicas are
// interchangeable: moving one to a disk copies no data if any of them has that disk as its home.
type replica struct {
	partition int32
	disk      int32 // disk is none if the replica is dropped or not yet placed.
	broker    int32 // broker is the index of the disk's broker.
	// home is the disk that held the replica when the current pass of the search began. It is -1
	// (none) for a new replica.
	home     int32
	position int32 // position is the replica's index in disk.movable.
	tie      tie
}

// tie restricts where a replica may move.
type tie int8

const (
	untied tie = iota
	tiedToBroker
	tiedToDisk
)

func (m *model) replicasOf(p int32) []replica {
	first := m.partitions[p].first
	return m.replicas[first : first+int32(m.partitions[p].slots)]
}

// siblings returns all replicas of the partition of a replica, including itself.
func (m *model) siblings(r int32) []replica { return m.replicasOf(m.replicas[r].partition) }

func (m *model) partitionOf(r int32) *partition { return &m.partitions[m.replicas[r].partition] }

// given returns partition p as it appears in the input cluster.
func (m *model) given(p int32) *Partition {
	t := m.partitions[p].topic
	return &m.cluster.Topics[t].Partitions[p-m.topics[t].firstPartition]
}

// diskAt returns the disk at index, or nil if index is none.
func (m *model) diskAt(index int32) *disk {
	if index == none {
		return nil
	}
	return m.disks[index]
}

func (m *model) diskOf(r int32) *disk { return m.diskAt(m.replicas[r].disk) }

// needsCopy reports whether a partition must be copied to get a replica on a disk.
func (m *model) needsCopy(p int32, d *disk) bool {
	if d == nil {
		return false
	}
	for _, r := range m.replicasOf(p) {
		if r.home == d.index {
			return false
		}
	}
	return true
}

// isCopy reports whether the placement of replica r requires copying data. It does if r's disk had
// no replica of the partition when the current pass of the search began.
func (m *model) isCopy(r int32) bool { return m.needsCopy(m.replicas[r].partition, m.diskOf(r)) }

// listReplicas fills each disk's list of movable replicas.
func (m *model) listReplicas() {
	for _, d := range m.disks {
		d.movable = slices.Grow(d.movable[:0], int(d.count.value))
	}
	for r := range m.replicas {
		m.list(int32(r))
	}
}

func (m *model) list(r int32) {
	d := m.diskOf(r)
	if d == nil || m.replicas[r].tie == tiedToDisk {
		return
	}
	m.replicas[r].position = int32(len(d.movable))
	d.movable = append(d.movable, sized{r, m.partitionOf(r).bytes})
}

func (m *model) unlist(r int32) {
	d := m.diskOf(r)
	if d == nil || m.replicas[r].tie == tiedToDisk {
		return
	}
	position := m.replicas[r].position
	last := d.movable[len(d.movable)-1]
	d.movable[position] = last
	m.replicas[last.replica].position = position
	d.movable = d.movable[:len(d.movable)-1]
}

// sortByDisk sorts the replicas of a partition by disk, with empty slots last. This makes the
// search independent of which replicas are the preferred leaders.
func sortByDisk(replicas []replica) {
	slices.SortFunc(replicas, func(a, b replica) int { return cmp.Compare(uint32(a.disk), uint32(b.disk)) })
}

func binsOf(brokers []*broker) []*bin {
	bins := make([]*bin, len(brokers))
	for i, b := range brokers {
		bins[i] = &b.bin
	}
	return bins
}

// openDiskBins returns the disks of a broker that may get replicas.
func (b *broker) openDiskBins() []*bin {
	var bins []*bin
	for _, d := range b.disks {
		if d.open {
			bins = append(bins, &d.bin)
		}
	}
	return bins
}
