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
		w.blame(w.brokers()...) // a broker may refuse to start with rejected credentials
	default:
		// Each request fails after 30 s, because a real store also times out a stalled request.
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

// storeHasFaults makes some requests to the remote store fail or slow down. Then it forces the
// brokers to read from the store: it either restarts them, which empties their caches, or erases a
// replica.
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

// dieInCopy makes a leader fail just before or just after it uploads one of a segment's objects to
// the remote store. This covers both ends of the upload. Before the first object, the CopyStarted
// record is already written. After the last object, the CopyFinished record is being sent.
func (w *tierWorld) dieInCopy() {
	for range 2 {
		kind := pick(w.world, []objects.Kind{objects.LogObject, objects.IndexesObject, objects.ManifestObject, objects.ManifestObject})
		w.dieAt(storetest.OpPut, kind, w.fill)
	}
}

// dieInDeletion makes a broker fail while it deletes segments from the remote store. The segments
// are either below the log start offset or belong to a deleted topic.
func (w *tierWorld) dieInDeletion() {
	kind := pick(w.world, []objects.Kind{objects.ManifestObject, objects.LogObject})
	if w.oneIn(2) {
		w.dieAt(storetest.OpDelete, kind, w.deleteSomeRecords)
		return
	}
	t := pick(w.world, w.ledger.allTopics())
	w.dieAt(storetest.OpDelete, kind, func() {
		w.deleteTieredTopic(t)
		// Give a lone broker time to record the topic's deletion before it is killed. It may first
		// wait up to 2 s for the remote store, where the test may be blocking a request of an
		// earlier deletion. If no broker records the deletion, the objects remain, which is a
		// documented limit.
		if len(w.brokers()) == 1 {
			w.pause(3 * time.Second)
		}
	})
	w.createTieredTopic(w.newTieredTopic())
}

// dieAt calls provoke, and waits until a broker sends the given kind of request to the remote
// store. At that moment it kills the broker, cuts its power, or isolates it from the others.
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
		// The isolated broker can still reach the remote store. It continues its work there after
		// another broker has become leader.
		w.cutOff([]*machine{m})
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

// losePower cuts the power of one broker or of all machines. It picks a random moment while
// segments are being uploaded and their local files deleted.
func (w *tierWorld) losePower() {
	w.fill()
	w.pause(w.upTo(pick(w.world, []time.Duration{30 * time.Millisecond, 3 * time.Second})))
	machines := w.machines
	if w.oneIn(3) {
		machines = []*machine{pick(w.world, w.brokers())}
	}
	w.keepCopied(w.ledger.partitions(), func() { w.cutPower(machines...) })
}

// loseReplica erases a broker's disks, or the directory of one partition. The rebuilt replica must
// start its local log after the records that are in the remote store.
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

// switchOffAndOn disables tiered storage for a topic, waits until its remote segments are deleted,
// and enables tiered storage again.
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

// deleteSomeRecords sends DeleteRecords for a random partition and a random offset.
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

// forgetStore restarts a broker without the URL of the remote store. The broker must not advance
// its log start offsets to its first local segments, as if the remote records were gone.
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
	// A different bucket is not an error if the cluster has only one broker and no remote segments.
	// The cluster then simply uses the new bucket.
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

// moveSegmentsBack moves the segments that were uploaded to the wrong bucket into the correct
// bucket. It deletes everything else in the wrong bucket.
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
		// Stop expecting retried batches to be deduplicated. Without snapshots, a log rebuilds its
		// producer state from local records only, as in Apache Kafka.
		clear(w.repeaters)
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
