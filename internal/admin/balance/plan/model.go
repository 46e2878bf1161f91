package plan

import (
	"cmp"
	"slices"
)

// none is the index of no disk, broker, rack or replica.
const none = -1

// model is a cluster in which the search moves replicas. Partitions and replicas refer to other things by index, because there are
// millions of them, and the garbage collector need not read what has no pointers.
type model struct {
	cluster *Cluster
	goal    Goal

	exactReplicas int // the most replicas that are searched completely
	workLimit     int // the most steps that the search considers

	brokers       []*broker // the cluster's, in its order, and then those that only lists of replicas name
	byID          map[int32]*broker
	open          []*broker   // those that may get replicas
	racks         [][]*broker // the open brokers of each rack; a rack may have none
	hasFixedTotal []bool      // for each rack: the rule of racks decides how many replicas of each partition it has
	disks         []*disk
	openDisks     []*disk
	fileSystems   []*fileSystem
	topics        []topic // in the cluster's order
	partitions    []partition
	replicas      []replica // those of a partition are next to each other, and so are those of a topic

	// negligibleBytes is a gain so small that one for each replica of a broker would not add up to its margin.
	negligibleBytes float64

	hasDemandedMoves bool   // this round includes moves that the goal demands
	draws            uint64 // the number of draws in this round
	neededSteps      int    // an estimate for this round
	work             int    // the number of steps that were considered
	isCutShort       bool   // the search has ended at one of its limits
	withheld         string // why the first partition that Goal.Partial has left is not moved
}

// bin is something that holds replicas and has a share of them: a broker or a disk.
type bin struct {
	count  gauge
	bytes  gauge
	broker *broker // the broker itself, or the broker of the disk
	disks  []*disk // the disks of the broker, or the disk itself
}

type broker struct {
	bin
	index   int32
	id      int32
	rack    int32 // none if it is down, has no known rack, and others have racks
	down    bool
	leaving bool // it must keep no replica
	open    bool // it has a disk that is open
	fill    bool // the goal names it in Fill
	tally   int  // 0, except while sumTopicPenalties counts
}

// disk is a log directory. A broker has one more for the replicas whose directory is not known.
type disk struct {
	bin
	index      int32
	dir        int16 // an index of the broker's Dirs, or Unknown
	open       bool  // it may get replicas
	cordoned   bool
	offline    bool // it, or its broker, does not work
	leaving    bool // it must keep no replica
	fileSystem *fileSystem
	movable    []sized // its replicas that are not tied to it, in no order
}

// sized is a replica with its size, so that a search by size reads nothing else.
type sized struct {
	replica int32
	bytes   float64
}

type partition struct {
	bytes    float64
	topic    int32
	first    int32 // the index of its first replica
	slots    int16 // the number of its replicas, before or after the plan, whichever is greater
	factor   int16 // the number of its replicas after the plan
	leader   int16 // the slot of its preferred leader; only valid after restoreOrder
	frozen   bool  // the plan leaves it alone
	isInSync bool  // all its replicas were in sync before the plan
}

// replica is a slot for one copy of a partition. The slots of a partition are interchangeable: a copy is only needed for a disk that
// is the home of none of them.
type replica struct {
	partition int32
	disk      int32 // none if it is dropped, or has no place yet
	broker    int32 // of the disk
	home      int32 // its disk at the beginning of the round; none if it is new
	position  int32 // in the disk's movable
	tie       tie
}

// tie says how far a replica may move.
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

// given returns a partition as the caller has described it.
func (m *model) given(p int32) *Partition {
	t := m.partitions[p].topic
	return &m.cluster.Topics[t].Partitions[p-m.topics[t].firstPartition]
}

// diskAt returns a disk, or nil for none.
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

// isCopy reports whether a replica is on a disk that its partition must be copied to.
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

// sortByDisk sorts the replicas of a partition, with the empty slots last. The search then does not depend on who the leaders are.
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
