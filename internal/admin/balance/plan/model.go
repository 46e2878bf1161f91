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

	exactReplicas int // exactReplicas is the replica limit of the exhaustive search.
	workLimit     int // the most steps that the search considers

	// brokers starts with Cluster.Brokers, in order, followed by brokers that appear only in
	// replica lists.
	brokers []*broker
	byID    map[int32]*broker
	open    []*broker   // open lists the brokers that may receive replicas.
	racks   [][]*broker // racks lists, per rack, the brokers that may receive replicas, if any.
	// hasFixedTotal is true for each rack whose replica count cannot change without spreading some
	// partition less evenly over the racks.
	hasFixedTotal []bool
	disks         []*disk
	openDisks     []*disk
	fileSystems   []*fileSystem
	topics        []topic // topics is in the order of Cluster.Topics.
	partitions    []partition
	replicas      []replica // replicas is grouped by topic, and then by partition.

	// negligibleBytes is the size below which an improvement in balance is ignored: 5 % of the
	// average replica. Even if that much is ignored for every replica, a broker stays within its
	// tolerance (byteMargin).
	negligibleBytes float64

	hasDemandedMoves bool   // hasDemandedMoves is set if this search round includes mandatory moves.
	draws            uint64 // draws counts the pseudo-random numbers used in this round.
	neededSteps      int    // neededSteps estimates the replica moves that this search round needs.
	work             int    // work counts the candidate moves that the search has considered.
	isCutShort       bool   // the search has ended at one of its limits
	withheld         string // withheld is the reason for the first partition skipped under Goal.Partial.
}

// bin is the load of a broker or a disk. It lets the same code even out both.
type bin struct {
	count  gauge
	bytes  gauge
	broker *broker // broker is the broker that this bin is, or belongs to.
	disks  []*disk // disks holds all disks of a broker, or just the one disk.
}

type broker struct {
	bin
	index   int32
	id      int32
	rack    int32 // rack is none for a down broker of unknown rack, if racks are in use.
	down    bool
	leaving bool // leaving is set if the broker must be emptied.
	open    bool // open is set if at least one disk may receive replicas.
	fill    bool // fill is set if the broker is in Goal.Fill.
	tally   int  // tally is scratch space for sumTopicPenalties, and otherwise 0.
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
	bytes    float64
	topic    int32
	first    int32 // first is the index of the first replica in model.replicas.
	slots    int16 // slots is the larger of the old and the new replication factor.
	factor   int16 // factor is the replication factor after the plan.
	leader   int16 // leader is the preferred leader's slot. It is valid after restoreOrder.
	frozen   bool  // frozen is set if the plan must not change the partition.
	isInSync bool  // isInSync is set if all replicas were in sync before the plan.
}

// replica is a slot for one replica of a partition. The slots of a partition are interchangeable:
// data must be copied only to a disk that held none of the partition's replicas at the start of the
// round.
type replica struct {
	partition int32
	disk      int32 // disk is none if the replica is dropped or not yet placed.
	broker    int32 // broker is the index of the disk's broker.
	// home is the replica's disk at the start of the current search round, or none for a new
	// replica.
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

// isCopy reports whether r is on a disk that did not hold its partition at the start of the round.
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
