package plan

import (
	"cmp"
	"slices"
)

// Cluster is the planner's input. The planner does not modify it.
type Cluster struct {
	// Brokers is sorted by id. It includes brokers that are down, or that appear only in replica
	// lists.
	Brokers []Broker
	Topics  []Topic // Topics is sorted by name, and includes internal topics.
}

// Broker is a broker with its disks.
type Broker struct {
	ID   int32
	Rack string // Rack is empty if the rack is unset or unknown.
	Down bool   // Down is set if the broker is fenced or not registered.
	Dirs []Dir  // Dirs is sorted by path. It is empty if the broker described no directories.
	// HidesStore is set if the broker uses tiered storage, but does not report its bucket or
	// directory.
	HidesStore bool
	// HidesSettings is set if the user may not read the broker's settings, except for the defaults
	// that topics inherit.
	HidesSettings bool
}

// Dir is a log directory.
type Dir struct {
	Path     string
	Total    int64 // Total is the size of the file system in bytes, or Unknown.
	Free     int64 // Free is the usable space in bytes, or Unknown.
	Cordoned bool  // A cordoned directory keeps its replicas, but receives no new replicas.
	Offline  bool
}

// NearlyFull reports whether the file system is so full that replicas should be moved off it. Plans
// with the goal Relieve or Even do so.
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
	Partitions []Partition // Partitions is indexed by partition number.
	Tiered     bool
	// Differences records which running brokers would retain the topic's records differently,
	// because their settings differ. Moving a replica between such brokers is unsafe. It is nil if
	// all moves are safe.
	Differences *Differences
}

// Partition describes a partition as it will be once any running reassignment completes.
type Partition struct {
	Replicas []Replica // Replicas[0] is the preferred leader.
	Leader   int32     // Leader is Unknown if the partition has no leader.
	Bytes    int64     // Bytes is the size of the largest replica.
	// Moving is set during a reassignment or a move between directories. A plan does not change a
	// moving partition.
	Moving bool
}

// Replica describes where one replica of a partition is stored, and whether it is in sync.
type Replica struct {
	Broker int32
	Dir    int16 // index into Broker.Dirs, or Unknown
	InSync bool
}

// Broker returns the broker with the given id, or nil.
func (c *Cluster) Broker(id int32) *Broker {
	i, found := slices.BinarySearchFunc(c.Brokers, id, func(b Broker, id int32) int { return cmp.Compare(b.ID, id) })
	if !found {
		return nil
	}
	return &c.Brokers[i]
}

// Topic returns the topic with the given name, or nil.
func (c *Cluster) Topic(name string) *Topic {
	i, found := slices.BinarySearchFunc(c.Topics, name, func(t Topic, name string) int { return cmp.Compare(t.Name, name) })
	if !found {
		return nil
	}
	return &c.Topics[i]
}

// Brokers returns the brokers of the partition's replicas, in order.
func (p *Partition) Brokers() []int32 {
	brokers := make([]int32, len(p.Replicas))
	for i, r := range p.Replicas {
		brokers[i] = r.Broker
	}
	return brokers
}
