package nodes

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// disturbances records the periods in which partition leaders may have changed, per broker address
// and per topic name. The checks tolerate an anomaly only if a leader change can explain it.
//
// A period begins just before the simulated operator acts, and ends when the cluster is stable
// again.
type disturbances struct {
	mu sync.Mutex
	// endedAt is keyed by broker address or topic name. The time is zero while the disturbance
	// lasts.
	endedAt map[string]time.Time
}

func (d *disturbances) begin(subjects ...string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.endedAt == nil {
		d.endedAt = map[string]time.Time{}
	}
	for _, subject := range subjects {
		d.endedAt[subject] = time.Time{}
	}
}

func (d *disturbances) endAll() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for subject, at := range d.endedAt {
		if at.IsZero() {
			d.endedAt[subject] = time.Now()
		}
	}
}

// since reports whether any of the given brokers or topics was affected by a fault or an operator's
// change at or after the given time.
func (d *disturbances) since(then time.Time, subjects ...string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(subjects, func(subject string) bool {
		at, ok := d.endedAt[subject]
		return ok && (at.IsZero() || !at.Before(then))
	})
}

// changeCluster makes one random change to the cluster, independent of any group. It does not wait
// for the cluster to settle.
func (w *groupWorld) changeCluster() {
	switch choice := w.random.IntN(10); {
	case choice < 4:
		w.changeTopic(pick(w.world, topicNames))
	case choice < 6:
		w.reassign(true)
	case choice < 7:
		w.reassign(false)
	case choice < 8:
		w.moveBetweenDirectories()
	default:
		w.impair(pick(w.world, w.machines))
	}
	w.settled = false
}

func (w *groupWorld) changeTopic(name string) {
	t, exists := w.topics.named(name)
	switch {
	case !exists:
		w.createGroupTopic(name)
	case t.partitions < maxPartitions && !w.oneIn(4):
		w.growTopic(t)
	default:
		w.deleteGroupTopic(t)
		if !w.oneIn(3) {
			w.createGroupTopic(name)
		}
	}
}

// drawPartitions randomly returns the partitions of one topic, which may be internal, or of all
// topics. It uses the metadata of a settled cluster.
func (w *groupWorld) drawPartitions() (v view, names []partitionName) {
	w.settle()
	w.await("no broker describes the cluster", func() (err error) {
		v, err = w.anyView()
		return err
	})
	topics := []string{"__consumer_offsets", "__share_group_state"}
	for _, t := range w.topics.all() {
		topics = append(topics, t.name)
	}
	if !w.oneIn(3) {
		topics = []string{pick(w.world, topics)}
	}
	for _, name := range topics {
		for p := range v.topic(name).partitions {
			names = append(names, partitionName{name, p})
		}
	}
	return v, names
}

// reassign gives partitions other replicas. A leader that stays gets a new leader epoch when one of
// its followers is removed.
func (w *groupWorld) reassign(keepLeaders bool) {
	v, names := w.drawPartitions()
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = milliseconds(requestTimeout)
	election := &kmsg.ElectLeadersRequest{Version: 2, TimeoutMillis: req.TimeoutMillis, Topics: []kmsg.ElectLeadersRequestTopic{}}
	count := w.minISR() + w.random.IntN(len(w.brokers())-w.minISR()+1)
	for _, name := range names {
		replicas := nodeIDs(shuffled(w.world, w.brokers()))
		if keepLeaders {
			i := slices.Index(replicas, v.partitions[name].Leader)
			replicas[0], replicas[i] = replicas[i], replicas[0]
		} else {
			w.disturbances.begin(name.topic)
		}
		w.logf("reassign %v with the leader %d from %v to %v",
			name, v.partitions[name].Leader, v.partitions[name].Replicas, replicas[:count])
		w.moving = append(w.moving, name.topic)
		req.Topics = append(req.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{
			Topic:      name.topic,
			Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: name.index, Replicas: replicas[:count]}},
		})
		election.Topics = append(election.Topics, kmsg.ElectLeadersRequestTopic{Topic: name.topic, Partitions: []int32{name.index}})
	}
	w.await("the cluster reassigns no partitions", func() error {
		_, err := askBroker[*kmsg.AlterPartitionAssignmentsResponse](w.admin, w.admin.anyBroker(), req)
		return err
	})
	if !keepLeaders {
		w.logf("elect the preferred leaders")
		// Errors are expected: some preferred replicas already lead, or are not in sync yet.
		_, _ = askBroker[*kmsg.ElectLeadersResponse](w.admin, w.admin.anyBroker(), election)
	}
}

// moveBetweenDirectories moves the logs of leaders to another directory of their broker, if it has
// two.
func (w *groupWorld) moveBetweenDirectories() {
	v, names := w.drawPartitions()
	for _, name := range names {
		leader := w.nodes()[v.partitions[name].Leader-1]
		dir := pick(w.world, leader.logDirs())
		if len(leader.logDirs()) == 1 {
			continue
		}
		w.logf("move %v to %s of %v", name, dir, leader)
		req := &kmsg.AlterReplicaLogDirsRequest{Version: 2, Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{
			Dir:    dir,
			Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: name.topic, Partitions: []int32{name.index}}},
		}}}
		w.await("a broker moves no log", func() error {
			_, err := askBroker[*kmsg.AlterReplicaLogDirsResponse](w.admin, leader.brokerAddress(), req)
			return err
		})
	}
}

// impair stops a server, cuts it off from the others, or stalls its connections. The fault lasts
// until repair or settle is called. At most one server is impaired at a time.
func (w *groupWorld) impair(m *machine) {
	if w.impaired != nil {
		w.settle()
	}
	// Topics that are being reassigned may change their leader twice: another replica takes over,
	// and then the reassignment removes that replica.
	w.disturbances.begin(w.moving...)
	w.disturbances.begin(m.brokerAddress())
	if slices.Contains(w.metadataServers(), m) {
		w.disturbAllBrokers()
	}
	w.impaired = m
	w.admin.avoided = m.brokerAddress()
	switch choice := w.random.IntN(5); {
	case choice == 0:
		w.stop(m)
	case choice == 1 && w.minISR() > 1:
		w.beforeSilence()
		w.cutPower(m)
	case choice == 2 && len(w.machines) > 1:
		w.beforeSilence()
		w.logf("cut %v off from the other servers", m)
		w.network.setCut(m.host)
	case choice == 3:
		w.beforeSilence()
		w.logf("stall the connections of %v", m)
		w.network.setStalled(m.host, true)
	default:
		w.kill(m)
	}
	w.pause(w.upTo(pick(w.world, []time.Duration{time.Millisecond, sessionTimeout, 2 * memberSession})))
}

// disturbAllBrokers marks all brokers as disturbed. It is called when a controller is unreachable,
// which can cost any broker its session.
func (w *groupWorld) disturbAllBrokers() {
	for _, m := range w.brokers() {
		w.disturbances.begin(m.brokerAddress())
	}
}

// beforeSilence relaxes the checks before a server stops responding without closing its
// connections. In ZooKeeper mode, any broker may be the controller, so all other brokers may get
// stuck waiting for it. Their sessions can then expire, even after the controller is back.
func (w *groupWorld) beforeSilence() {
	w.calmAt = time.Now().Add(silenceLimit + sessionTimeout)
	if w.onZooKeeper() {
		w.disturbAllBrokers()
	}
}

// repair brings back the server that was stopped, cut off or stalled on purpose. It does not wait
// for the cluster to recover.
func (w *groupWorld) repair() {
	m := w.impaired
	if m == nil {
		return
	}
	w.logf("repair %v", m)
	w.network.setCut()
	w.network.setStalled(m.host, false)
	w.start(m)
	w.impaired = nil
	w.admin.avoided = ""
}

// insist calls try until it succeeds. One server may have been stopped, cut off or stalled on
// purpose. If try keeps failing, it may need that server, so insist brings the server back.
func (w *groupWorld) insist(complaint string, try func() error) {
	if w.impaired != nil && w.within(2*memberSession, try) == nil {
		return
	}
	w.repair()
	w.await(complaint, try)
}

// settle repairs the cluster, and waits until no leader can change any more.
func (w *groupWorld) settle() {
	if w.settled && w.impaired == nil {
		return
	}
	w.repair()
	w.pause(time.Until(w.calmAt))
	w.await("the cluster does not settle", w.isSettled)
	w.disturbances.endAll()
	w.moving = nil
	w.settled = true
}

// isSettled returns an error unless the controller has no reassignment left, all replicas are in
// sync, and all brokers agree.
func (w *groupWorld) isSettled() error {
	if err := w.inService(); err != nil {
		return err
	}
	list := &kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: milliseconds(requestTimeout)}
	resp, err := askBroker[*kmsg.ListPartitionReassignmentsResponse](w.admin, w.admin.anyBroker(), list)
	if err != nil {
		return err
	}
	if len(resp.Topics) > 0 {
		return fmt.Errorf("topic %s: %w", resp.Topics[0].Topic, kerr.ReassignmentInProgress)
	}
	var first view
	for i, m := range w.brokers() {
		v, err := w.client.describe(m.brokerAddress())
		if err != nil {
			return err
		}
		for name, p := range v.partitions {
			if p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
				return fmt.Errorf("at %v, partition %v has the leader %d, the replicas %v and the ISR %v",
					m, name, p.Leader, p.Replicas, p.ISR)
			}
		}
		if i == 0 {
			first = v
		}
		if !maps.Equal(v.topicIDs, first.topicIDs) || !maps.EqualFunc(v.partitions, first.partitions, sameLeaderEpoch) {
			return fmt.Errorf("%v has other metadata than %v", m, w.brokers()[0])
		}
	}
	return nil
}

func sameLeaderEpoch(a, b kmsg.MetadataResponseTopicPartition) bool {
	return a.LeaderEpoch == b.LeaderEpoch
}
