package nodes

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// bulkBytes is the size of each partition of the large test topic. Moves are throttled to
	// moveThrottle bytes per second, so moving a partition takes about a second.
	bulkBytes    = 8 << 10
	moveThrottle = 8 << 10
)

// moveWorld is a simulation in which replicas move between brokers and between log directories.
type moveWorld struct {
	*world
	// leaving is the broker that is being decommissioned, or nil. New topics cannot be placed on
	// it.
	leaving  *machine
	watch    *moveWatch
	bulk     *topic
	settings map[metadata.ConfigResource]map[string]string // as the operator has set them
	synced   []*ackedRecord                                // the records that were on the disks before any move

	reassignedByHand bool
}

// beginMoves adds a topic with more partitions and bytes than the others have, and begins to watch
// the metadata.
func (w *world) beginMoves() *moveWorld {
	// Turn off the failover checks, because they assume fixed replica assignments. moveWatch checks
	// the ISRs instead.
	w.waitsForFailover = false
	m := &moveWorld{world: w}
	factor := max(1, min(len(w.brokers()), 3)-w.random.IntN(2))
	m.bulk = w.newTopicWith(factor)
	for len(m.bulk.replicas) < 6 {
		m.bulk.replicas = append(m.bulk.replicas, nodeIDs(shuffled(w, w.brokers())[:factor]))
	}
	w.createTopic(m.bulk)
	m.writeBulk("bulk", bulkBytes)
	if w.oneIn(3) { // an operator's own throttle, too high to matter
		m.setSettings(metadata.BrokerConfig, strconv.Itoa(int(pick(w, w.brokers()).id)),
			map[string]string{"follower.replication.throttled.rate": "900000000"})
		m.setSettings(metadata.TopicConfig, m.bulk.name, map[string]string{"leader.replication.throttled.replicas": "0:1"})
	}
	for _, name := range w.ledger.partitions() {
		m.synced = append(m.synced, w.ledger.owed(name)...)
	}
	w.syncDisks()
	m.settings = maps.Collect(m.image().Configs())
	m.watch = w.watchMoves()
	return m
}

// writeBulk writes a record of this size to each partition of the bulk topic. name makes the values
// unique.
func (w *moveWorld) writeBulk(name string, bytes int) {
	p := w.newProducer(name)
	p.key = make([]byte, bytes)
	for i := range w.bulk.replicas {
		w.await("the cluster accepts no records", func() error {
			v, err := w.anyView()
			if err != nil {
				return err
			}
			return p.write(v, partitionName{w.bulk.name, int32(i)})
		})
	}
}

// image returns the newest metadata that a running node has.
func (w *moveWorld) image() *metadata.Image {
	var image *metadata.Image
	w.await("no node has metadata", func() error {
		image = w.bootstrap.newestImage()
		if image == nil {
			return errors.New("no broker serves")
		}
		return nil
	})
	return image
}

// newestImage returns the newest metadata of the brokers that serve, or nil.
func (b *bootstrapServers) newestImage() (newest *metadata.Image) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, addr := range b.addresses {
		p := b.processes[addr]
		if !p.started.Load() || p.ended.Load() {
			continue
		}
		image := p.node.Load().Image()
		if newest == nil || image.Offset() > newest.Offset() {
			newest = image
		}
	}
	return newest
}

// setSettings does what kafka-configs --alter --add-config does.
func (w *world) setSettings(kind metadata.ConfigKind, name string, values map[string]string) {
	w.logf("set %s for the %v %q", describeSettings(values, nil), kind, name)
	via := w.brokers()[0]
	for _, m := range w.brokers() {
		if strconv.Itoa(int(m.id)) == name {
			via = m
		}
	}
	req := alterRequest(kind, name, values)
	w.await("the cluster changes no setting", func() error {
		resp, err := ask[*kmsg.IncrementalAlterConfigsResponse](w.client, via.brokerAddress(), req)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
	})
}

// alterRequest builds an IncrementalAlterConfigs request that sets the given values. An empty value
// deletes the setting.
func alterRequest(kind metadata.ConfigKind, name string, values map[string]string) kmsg.Request {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceType(kind), ResourceName: name}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: new(values[key])}
		if values[key] == "" {
			change.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		resource.Configs = append(resource.Configs, change)
	}
	return &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
}

// setLasting changes a setting of all brokers, which the final check expects to be still in effect.
func (w *moveWorld) setLasting(key, value string) {
	w.setSettings(metadata.BrokerConfig, "", map[string]string{key: value})
	resource := metadata.ConfigResource{Kind: metadata.BrokerConfig}
	settings := map[string]string{key: value}
	maps.Copy(settings, w.settings[resource])
	w.settings[resource] = settings
}

// addBroker starts a new node that is only a broker.
func (w *moveWorld) addBroker() *machine {
	m := w.addNode("broker")
	if !w.onZooKeeper() {
		m.setQuorum(w.dynamic, w.controllers())
	}
	w.logf("%v has %s", m, describeSettings(m.settings, commonSettings))
	w.start(m)
	w.awaitService()
	return m
}

// end shuts a server down or kills it, at random. The server stays down until the caller starts it.
func (w *moveWorld) end(m *machine) {
	w.watch.excuse(m, w.isNeededByAll(m))
	if w.oneIn(2) {
		w.kill(m)
	} else {
		w.stop(m)
	}
}

// isNeededByAll reports whether stopping this server may get other brokers fenced. That is true for
// ZooKeeper, and for a controller that the quorum needs for its majority.
func (w *moveWorld) isNeededByAll(m *machine) bool {
	running := w.machinesThat(func(c *machine) bool { return c != m && c.isController() && c.isRunning() })
	return m.isZooKeeper || m.isController() && 2*len(running) <= len(w.controllers())
}

// failServer lets a running server fail for a while, in any way.
func (w *moveWorld) failServer() {
	m := pick(w.world, w.machinesThat((*machine).isRunning))
	switch w.random.IntN(4) {
	case 0:
		w.watch.excuse(m, true) // a leader that cannot be reached drops its followers
		w.cutOff([]*machine{m})
	case 1:
		w.watch.excuse(m, true)
		w.stall(m)
	default:
		w.end(m)
		w.liveWithFault()
		w.start(m)
	}
}

// failPower cuts the power of a server for a while. It prefers a broker that is copying a replica
// between its directories.
func (w *moveWorld) failPower() {
	if len(w.machinesThat((*machine).isRunning)) < len(w.machines) {
		// Another server is already down, so inject a different fault. After a power failure, that
		// server might have the most records, and a partition would correctly stay offline until it
		// returns.
		w.failServer()
		return
	}
	candidates := w.machinesThat(hasFutureLog)
	if len(candidates) == 0 || w.oneIn(4) {
		candidates = w.machinesThat((*machine).isRunning)
	}
	m := pick(w.world, candidates)
	w.watch.excuse(m, true) // its connections stay open, as if it were cut off
	w.cutPower(m)
	lost := w.partitionsWithoutLog()
	w.liveWithFault()
	w.start(m)
	w.giveUp(lost)
}

// hasFutureLog reports whether a broker copies a replica between its directories.
func hasFutureLog(m *machine) bool {
	isFuture := func(dir string) bool { return strings.HasSuffix(dir, "-future") }
	return slices.ContainsFunc(m.logDirs(), func(dir string) bool { return slices.ContainsFunc(subdirectories(m.disk, dir), isFuture) })
}

// deleteBulk deletes the large topic that provides most of the data for replica moves. Half of the
// time, it then creates a new topic with the same name.
func (w *moveWorld) deleteBulk() {
	via := pick(w.world, w.machinesThat(isServingBroker))
	w.deleteTopicVia(w.bulk, via)
	if w.oneIn(2) {
		host := without(w.machinesThat(isServingBroker), w.leaving)[0]
		w.bulk = &topic{name: w.bulk.name, minISR: 1, replicas: [][]int32{{host.id}}}
		w.awaitCreation(w.bulk, via)
		resource := metadata.ConfigResource{Kind: metadata.TopicConfig, Name: w.bulk.name}
		w.settings[resource] = map[string]string{"retention.ms": "-1", "min.insync.replicas": "1"}
	}
}

func isServingBroker(m *machine) bool { return m.isBroker() && m.hasStarted() }

// reassignByHand moves a partition that is not being reassigned to other running brokers, as
// kafka-reassign-partitions does.
func (w *moveWorld) reassignByHand() {
	name := pick(w.world, w.ledger.partitions())
	brokers := nodeIDs(shuffled(w.world, w.machinesThat(isServingBroker)))
	p := w.image().Partition(name.topic, name.index)
	if !p.IsReassigning() && len(p.Replicas) <= len(brokers) {
		w.reassignedByHand = true
		w.logf("the answer is %v", w.reassignTo(name, brokers[:len(p.Replicas)]))
	}
}

func (w *moveWorld) reassignTo(name partitionName, replicas []int32) error {
	w.logf("reassign %v to %v", name, replicas)
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = milliseconds(requestTimeout)
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic:      name.topic,
		Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: name.index, Replicas: replicas}},
	}}
	resp, err := askAnyBroker[*kmsg.AlterPartitionAssignmentsResponse](w.world, req)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// awaitFirstMove waits until a reassignment or a move between log directories starts, or until ctx
// ends. It then pauses for a short random time. The before argument is the number of reassignments
// that had started earlier.
func (w *moveWorld) awaitFirstMove(ctx context.Context, before int) {
	_ = w.within(patience, func() error { // a later check reports the failure
		if w.watch.begun() == before && ctx.Err() == nil && !slices.ContainsFunc(w.brokers(), hasFutureLog) {
			return errors.New("nothing moves")
		}
		return nil
	})
	w.pause(w.upTo(pick(w.world, []time.Duration{10 * time.Millisecond, time.Second, 3 * time.Second})))
}

// replicaCounts returns the number of replicas of each broker.
func replicaCounts(image *metadata.Image) map[int32]int {
	counts := map[int32]int{}
	for t := range image.Topics() {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				counts[id]++
			}
		}
	}
	return counts
}

func isAutomaticSetting(name, _ string) bool { return strings.HasPrefix(name, "balance.auto.") }
