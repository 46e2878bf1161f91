package znodes

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/config"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/metadata"
	"gregor/internal/node/controlplane"
)

// conversion holds the input and the result of converting Kafka's znodes to a metadata image.
type conversion struct {
	image    *metadata.Image
	brokers  []int32  // sorted ids of the brokers that run or have replicas
	problems []string // findings that prevent the migration
	notes    []string // differences to expect after the migration

	znodes   zk.Znodes
	paths    []string // the sorted keys of znodes
	settings *config.Values
	standbys map[int32]zk.Standby
	delta    *metadata.Delta
}

// convert builds a metadata image from znodes. settings is the configuration of any one broker.
// standbys describes the gregor processes waiting to replace the brokers, and is nil while Apache
// Kafka's brokers are still running.
func convert(znodes zk.Znodes, settings *config.Values, standbys map[int32]zk.Standby) *conversion {
	c := &conversion{
		znodes:   znodes,
		paths:    slices.Sorted(maps.Keys(znodes)),
		settings: settings,
		standbys: standbys,
		delta:    metadata.NewDelta(metadata.NewImage("")),
	}
	for _, r := range controlplane.BootstrapOnZooKeeper() {
		c.add("/", r.Record)
	}
	c.unfinishedWork()
	for _, name := range c.below("/brokers/topics") {
		if !strings.Contains(name, "/") {
			c.topic(name)
		}
	}
	// The brokers follow the topics, so that the image sees that the earlier leader epochs had
	// ended before they registered. See metadata.Image.TopicOfKafkaCommit.
	c.registrations()
	for _, name := range c.below("/config") {
		c.config(name)
	}
	c.acls()
	c.tokens()
	c.producerIDs()
	c.image = c.delta.Image(0, 0)
	return c
}

func (c *conversion) problem(where, format string, args ...any) {
	c.problems = append(c.problems, where+": "+fmt.Sprintf(format, args...))
}

func (c *conversion) note(where, format string, args ...any) {
	c.notes = append(c.notes, where+": "+fmt.Sprintf(format, args...))
}

func (c *conversion) add(path string, r metadata.Record) bool {
	err := c.delta.Apply(r)
	if err != nil {
		c.problem(path, "%v", err)
	}
	return err == nil
}

// below returns the paths of all descendants of parent, relative to parent.
func (c *conversion) below(parent string) (names []string) {
	first, _ := slices.BinarySearch(c.paths, parent+"/")
	for _, p := range c.paths[first:] {
		name, ok := strings.CutPrefix(p, parent+"/")
		if !ok {
			break
		}
		names = append(names, name)
	}
	return names
}

func (c *conversion) has(path string) bool {
	_, ok := c.znodes[path]
	return ok
}

// decode parses the JSON of a znode into v, or records a problem and returns false. newest is the
// format version that Apache Kafka 3.9 writes. The problem never quotes the data, which may be
// secret.
func (c *conversion) decode(path string, newest int, v any) bool {
	var header struct{ Version int }
	data := c.znodes[path].Data
	err := json.Unmarshal(data, &header)
	if err == nil && header.Version > newest {
		err = fmt.Errorf("version %d is newer than that of Apache Kafka 3.9", header.Version)
	}
	if err == nil {
		err = json.Unmarshal(data, v)
	}
	if err != nil {
		c.problem(path, "cannot be read: %v; correct it with zookeeper-shell", err)
	}
	return err == nil
}

func (c *conversion) unfinishedWork() {
	if c.has("/migration") {
		c.problem("/migration",
			"a migration to KRaft has begun; finish it and migrate the KRaft cluster, or revert it and delete this znode")
	}
	for _, name := range c.below("/admin/delete_topics") {
		c.problem("/admin/delete_topics/"+name, "the topic is being deleted; wait until it is gone")
	}
	for _, path := range []string{"/admin/reassign_partitions", "/admin/preferred_replica_election"} {
		if c.has(path) {
			c.problem(path, "the controller is still working on this; wait until the znode is gone")
		}
	}
	if groups := c.below("/consumers"); len(groups) > 0 {
		c.note("/consumers", "the offsets of old consumers stay in ZooKeeper, where they keep working: %s", strings.Join(groups, ", "))
	}
}

// registrations adds a broker registration for each standby, a gregor process that waits to replace
// a Kafka broker. As after a controller failover, these brokers keep their partitions, and are
// fenced if they send no heartbeat.
func (c *conversion) registrations() {
	for _, name := range c.below("/brokers/ids") {
		if id, err := strconv.ParseUint(name, 10, 31); err == nil {
			c.brokers = append(c.brokers, int32(id))
		} else {
			c.problem("/brokers/ids/"+name, "this is no broker id; delete the znode")
		}
	}
	c.brokers = slices.AppendSeq(c.brokers, maps.Keys(c.standbys))
	slices.Sort(c.brokers)
	c.brokers = slices.Compact(c.brokers)
	for i, id := range c.brokers {
		path := fmt.Sprint("/brokers/ids/", id)
		switch b, ok := c.standbys[id]; {
		case ok:
			// In KRaft, a broker epoch is an offset of the metadata log. So the epoch must not
			// exceed the last offset of the snapshot that is built here. The value i+1 is small
			// enough, because the snapshot has at least one record per broker.
			c.add(path, &metadata.RegisterBrokerRecord{
				BrokerID: id, IncarnationID: b.Incarnation, BrokerEpoch: int64(i) + 1, EndPoints: b.Endpoints,
			})
			if !b.Clean {
				c.note(path, "broker %d did not shut down cleanly; it checks its logs, and others lead its partitions where they can", id)
			}
		case c.standbys != nil:
			c.problem(path, "no broker of gregor stands by for broker %d; start one", id)
		case !c.has(path):
			c.note(path,
				"broker %d has replicas and does not run; gregor must start on its directories too, or its replicas must be moved first",
				id)
		}
	}
}

// producerIDs makes the allocation of producer ids continue after the last block that Kafka handed
// out.
func (c *conversion) producerIDs() {
	const path = "/latest_producer_id_block"
	var block struct {
		End json.Number `json:"block_end"`
	}
	if len(c.znodes[path].Data) == 0 || !c.decode(path, 1, &block) {
		return
	}
	end, err := block.End.Int64()
	if err != nil || end < 0 || end == math.MaxInt64 {
		c.problem(path, "block_end %q is no producer id; correct it with zookeeper-shell", block.End)
		return
	}
	c.add(path, &metadata.ProducerIdsRecord{BrokerID: -1, BrokerEpoch: -1, NextProducerID: end + 1})
}
