package nodes

import (
	"fmt"
	"math"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/metadata"
	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/storetest"
	objects "gregor/internal/tiered/layout"
)

// stopWithoutStore is how long a broker may take to stop while the store hangs. Requests to the
// store have longer timeouts.
const stopWithoutStore = 10 * time.Second

func (w *tierWorld) failStore(how string, faults faultSource) {
	w.logf("the store %s", how)
	w.bucket.setFaults(faults)
}

// storeIsDown lets the store refuse connections, reject the credentials, or hang. Local records
// must be served as always.
func (w *tierWorld) storeIsDown() {
	switch w.random.IntN(3) {
	case 0:
		w.failStore("is down", everyRequest(storetest.Fault{Err: storetest.ErrDown}))
	case 1:
		w.failStore("says that the credentials have expired",
			everyRequest(storetest.Fault{Err: fmt.Errorf("%w: ExpiredToken", objstore.ErrRefused)}))
		w.blame(w.brokers()...) // such a start is refused
	default:
		// A real store ends a request that makes no progress.
		w.failStore("hangs", everyRequest(storetest.Fault{Delay: 30 * time.Second, Err: storetest.ErrDown}))
	}
	for range 3 {
		w.checkNobodyWaits()
		w.pause(w.upTo(4 * time.Second))
		w.checkLocalStarts()
	}
	if w.oneIn(2) {
		m := pick(w.world, w.brokers())
		began := time.Now()
		w.stop(m)
		if took := time.Since(began); took > stopWithoutStore {
			w.fail("a stop waits for the store: %v took %v", m, took)
		}
		w.start(m)
		w.live(6 * time.Second)
	}
	w.failStore("works again", nil)
	w.waitForRefusals()
	w.forgive()
}

func (w *tierWorld) storeIsDownForAnHour() {
	w.failStore("is down for an hour", everyRequest(storetest.Fault{Err: storetest.ErrDown}))
	for range 12 {
		w.checkNobodyWaits()
		w.pause(5 * time.Minute)
		w.checkLocalStarts()
	}
}

// storeHasFaults lets some requests go wrong. A restart empties a cache, and a lost replica must
// begin from the store.
func (w *tierWorld) storeHasFaults() {
	kinds := []struct {
		how    string
		faults faultSource
	}{
		{"is slow", slowAnswers}, {"throttles", throttling}, {"cuts bodies short", cutBodies}, {"returns wrong bytes", wrongBytes},
		{"loses answers", lostAnswers}, {"has all faults", allFaults},
	}
	kind := pick(w.world, kinds)
	w.failStore(kind.how, kind.faults)
	if len(w.brokers()) > 1 && w.oneIn(2) {
		w.loseReplica()
	} else {
		w.stop(w.brokers()...)
	}
	w.startInAnyOrder()
	w.awaitService()
	w.live(6 * time.Second)
	w.readEverywhere()
	w.deleteSomeRecords()
	w.live(6 * time.Second)
}

// dieInCopy ends a leader just before or just after it uploads one of the objects of a segment.
// Before the first upload, the catalog already records that the copy has started. After the last
// upload, the record that the copy has finished is in flight.
func (w *tierWorld) dieInCopy() {
	for range 2 {
		kind := pick(w.world, []objects.Kind{objects.LogObject, objects.IndexesObject, objects.ManifestObject, objects.ManifestObject})
		w.dieAt(storetest.OpPut, kind, w.fill)
	}
}

// dieInDeletion ends the broker that deletes segments below the log start, or those of a deleted
// topic.
func (w *tierWorld) dieInDeletion() {
	kind := pick(w.world, []objects.Kind{objects.ManifestObject, objects.LogObject})
	if w.oneIn(2) {
		w.dieAt(storetest.OpDelete, kind, w.deleteSomeRecords)
		return
	}
	t := pick(w.world, w.ledger.allTopics())
	w.dieAt(storetest.OpDelete, kind, func() {
		w.deleteTieredTopic(t)
		// The request in the trap may belong to an earlier deletion. A broker waits up to 2 s for a
		// slow store before it records that the topic is deleted. If no broker outlives that, the
		// objects stay, as the manual says.
		if len(w.brokers()) == 1 {
			w.pause(3 * time.Second)
		}
	})
	w.createTieredTopic(w.newTieredTopic())
}

// dieAt provokes a request to the store, and ends or isolates its broker there.
func (w *tierWorld) dieAt(op storetest.Op, kind objects.Kind, provoke func()) {
	t := &trap{op: op, kind: kind, hold: make(chan struct{}), caught: make(chan *process, 1)}
	after := w.oneIn(2)
	delay := w.upTo(12 * time.Millisecond)
	way := w.random.IntN(3)
	w.bucket.setTrap(t)
	provoke()
	var m *machine
	select {
	case p := <-t.caught:
		m = p.machine
	case <-time.After(10 * time.Second): // there may have been no whole segment to delete
		w.bucket.setTrap(nil)
		close(t.hold)
		return
	}
	w.logf("%v is about to %s a %s object", m, op, kind)
	if after {
		w.logf("it goes on for %v", delay)
		close(t.hold)
		w.pause(delay)
	}
	switch {
	case way == 0 && len(w.brokers()) > 1:
		w.cutOff([]*machine{m}) // it still reaches the store, and goes on when another broker leads
	case way == 1:
		w.cutPower(m)
	default:
		w.kill(m)
	}
	if w.oneIn(2) {
		w.live(4 * sessionTimeout)
	}
	if !after {
		close(t.hold)
	}
	w.startInAnyOrder()
	w.awaitService()
}

// losePower cuts the power of one machine or all, at a random moment of copying and local
// retention.
func (w *tierWorld) losePower() {
	w.fill()
	w.pause(w.upTo(pick(w.world, []time.Duration{30 * time.Millisecond, 3 * time.Second})))
	machines := w.machines
	if w.oneIn(3) {
		machines = []*machine{pick(w.world, w.brokers())}
	}
	w.keepCopied(w.ledger.partitions(), func() { w.cutPower(machines...) })
}

// loseReplica gives a broker an empty disk, or removes the directory of one partition. The new log
// must start after the remote records.
func (w *tierWorld) loseReplica() {
	name := pick(w.world, w.ledger.partitions())
	m := w.broker(pick(w.world, w.currentView().partitions[name].Replicas))
	w.stop(m)
	if m.isController() || w.oneIn(2) {
		w.erase(m, m.logOf(name))
	} else {
		w.erase(m, m.allDirs()...)
	}
	if w.oneIn(2) {
		w.start(m)
		w.letLead(m)
	}
}

// letLead restarts the other brokers, so that m leads all of its partitions.
func (w *tierWorld) letLead(m *machine) {
	for _, other := range without(w.brokers(), m) {
		w.awaitService()
		w.stop(other)
		w.start(other)
	}
}

// moveReplica gives a partition other brokers, or another directory on its leader.
func (w *tierWorld) moveReplica() {
	name := pick(w.world, w.ledger.partitions())
	p := w.currentView().partitions[name]
	leader := w.broker(p.Leader)
	if len(w.brokers()) == 1 || len(leader.logDirs()) > 1 && w.oneIn(2) {
		dir := pick(w.world, leader.logDirs())
		w.logf("move %v to %s of %v", name, dir, leader)
		topics := []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: name.topic, Partitions: []int32{name.index}}}
		req := &kmsg.AlterReplicaLogDirsRequest{Version: 2, Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{Dir: dir, Topics: topics}}}
		w.await("a broker moves no log", func() error {
			_, err := ask[*kmsg.AlterReplicaLogDirsResponse](w.client, leader.brokerAddress(), req)
			if err == nil && path.Dir(leader.logOf(name)) != dir {
				err = fmt.Errorf("%v is not in %s", name, dir)
			}
			return err
		})
		return
	}
	replicas := nodeIDs(shuffled(w.world, w.brokers()))[:len(p.Replicas)]
	w.logf("reassign %v from %v to %v", name, p.Replicas, replicas)
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = milliseconds(requestTimeout)
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic:      name.topic,
		Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: name.index, Replicas: replicas}},
	}}
	w.await("a reassignment does not end", func() error {
		if got := w.currentView().partitions[name].Replicas; slices.Equal(got, replicas) {
			return nil
		}
		_, err := ask[*kmsg.AlterPartitionAssignmentsResponse](w.client, leader.brokerAddress(), req)
		return fmt.Errorf("%v does not have the replicas %v; the last request: %v", name, replicas, err)
	})
}

// switchOffAndOn deletes the remote part of a topic, and then lets it grow again.
func (w *tierWorld) switchOffAndOn() {
	t := pick(w.world, w.ledger.allTopics())
	for i := range t.replicas {
		w.starts.set(partitionName{t.name, int32(i)}, math.MaxInt64)
	}
	w.setSettings(metadata.TopicConfig, t.name, map[string]string{"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
	if w.oneIn(2) {
		w.pause(w.upTo(20 * time.Millisecond))
		w.kill(pick(w.world, w.brokers()))
		w.startInAnyOrder()
	}
	w.awaitNoObjects(t)
	w.awaitService()
	w.write()
	w.setSettings(metadata.TopicConfig, t.name, map[string]string{"remote.storage.enable": "true", "remote.log.delete.on.disable": "false"})
	for i := range t.replicas {
		name := partitionName{t.name, int32(i)}
		w.starts.set(name, w.awaitOffset(name, latestOffset))
	}
}

// deleteSomeRecords raises the start of a partition to any of its offsets.
func (w *tierWorld) deleteSomeRecords() {
	name := pick(w.world, w.ledger.partitions())
	offset := int64(w.random.Float64() * float64(w.awaitOffset(name, latestOffset)+1))
	w.logf("delete the records of %v before offset %d", name, offset)
	w.starts.raise(name, offset)
	w.await("the cluster deletes no records", func() error { return w.deleteRecords(name, offset) })
}

func (w *tierWorld) deleteRecords(name partitionName, offset int64) error {
	req := &kmsg.DeleteRecordsRequest{Version: 2, TimeoutMillis: milliseconds(requestTimeout), Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: name.topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: name.index, Offset: offset}}},
	}}
	addr, _, err := w.currentView().leader(name)
	if err != nil {
		return err
	}
	resp, err := ask[*kmsg.DeleteRecordsResponse](w.client, addr, req)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// forgetStore starts a broker without the settings of the store. Its log start offsets must not
// advance to its first local segments.
func (w *tierWorld) forgetStore() {
	m := pick(w.world, w.brokers())
	w.stop(m)
	w.blame(m)
	undo := w.edit(m, func() { delete(m.settings, storeURLKey) })
	w.start(m)
	w.live(8 * time.Second)
	w.stop(m)
	undo()
	w.forgive()
}

// nameWrongBucket gives one broker an empty bucket, as a wrong address or a directory that is not
// mounted does.
func (w *tierWorld) nameWrongBucket() {
	m := pick(w.world, w.brokers())
	w.stop(m)
	// If the only broker of a cluster without remote segments gets another bucket, the cluster has
	// moved there. That is allowed.
	hasCopies := func(name partitionName) bool { return len(w.remoteSegments(name)) > 0 }
	isMove := len(w.brokers()) == 1 && !slices.ContainsFunc(w.ledger.partitions(), hasCopies)
	w.logf("%v gets another bucket", m)
	m.wrongBucket.Store(true)
	w.blame(m)
	w.start(m)
	w.pause(2 * time.Second)
	if m.hasStarted() {
		w.letLead(m)
	}
	w.live(12 * time.Second)
	w.stop(m)
	w.logf("%v gets the right bucket again; the other one has %q", m, w.bucket.other.Keys(""))
	if isMove {
		w.moveSegmentsBack()
	}
	m.wrongBucket.Store(false)
	w.forgive()
}

// moveSegmentsBack empties the other bucket, and puts its segments into the right one.
func (w *tierWorld) moveSegmentsBack() {
	b := w.bucket
	for _, key := range b.other.Keys("") {
		if _, _, isSegment := b.layout.ParseKey(key); isSegment {
			content, _ := b.other.Bytes(key)
			b.objects.SetBytes(key, content)
		}
		b.other.Remove(key)
	}
}

// removeSmallFiles removes a kind of file that operators remove when a broker does not start.
func (w *tierWorld) removeSmallFiles() {
	machines := pick(w.world, [][]*machine{w.brokers(), {pick(w.world, w.brokers())}})
	suffix := pick(w.world, []string{"offset-checkpoint", "leader-epoch-checkpoint", "index", ".snapshot"})
	if suffix == ".snapshot" {
		clear(w.repeaters) // as in Apache Kafka, a log then learns its producers from its local records only
	}
	w.stop(machines...)
	for _, m := range machines {
		var names []string
		for name := range readTree(m.disk, dataRoot) {
			if strings.HasSuffix(name, suffix) && !strings.Contains(name, metadataLogDir) {
				names = append(names, path.Join(dataRoot, name))
			}
		}
		slices.Sort(names)
		w.erase(m, names...)
	}
}
