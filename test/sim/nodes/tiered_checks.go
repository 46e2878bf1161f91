package nodes

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/clock"
	"gregor/internal/protocol/record"
	"gregor/internal/tiered"
	objects "gregor/internal/tiered/layout"
)

// These special ListOffsets timestamps request the end and the start of a log.
const (
	latestOffset   = -1
	earliestOffset = -2
)

// localLatency is longer than a write and a read of local records take, and shorter than any wait
// for the store.
const localLatency = 400 * time.Millisecond

// allowedStarts records, for each partition, the offset up to which the operator has deleted
// records.
type allowedStarts struct {
	mu      sync.Mutex
	offsets map[partitionName]int64
}

func (a *allowedStarts) get(name partitionName) int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.offsets[name]
}

func (a *allowedStarts) set(name partitionName, offset int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.offsets == nil {
		a.offsets = map[partitionName]int64{}
	}
	a.offsets[name] = offset
}

func (a *allowedStarts) raise(name partitionName, offset int64) {
	a.set(name, max(a.get(name), offset))
}

// giveUp marks the partition's records for which isLost returns true. The checks then tolerate
// their loss.
func (l *ledger) giveUp(name partitionName, isLost func(*ackedRecord) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.destructions++
	for _, r := range l.records[name] {
		r.destroyed = r.destroyed || isLost(r)
	}
}

// needed returns the acknowledged records of a partition that must still exist. It excludes records
// that have expired, that the operator has deleted, or whose loss the checks tolerate.
func (w *tierWorld) needed(name partitionName) []*ackedRecord {
	t := w.topicOf(name)
	if t == nil {
		return nil
	}
	start := w.starts.get(name)
	return slices.DeleteFunc(w.ledger.owed(name), func(r *ackedRecord) bool {
		return r.offset < start || t.hasExpired(r)
	})
}

// listOffset sends a ListOffsets request for a timestamp, with the given current leader epoch.
func (c *client) listOffset(addr string, name partitionName, epoch int32, timestamp int64) (int64, error) {
	wanted := kmsg.NewListOffsetsRequestTopicPartition()
	wanted.Partition = name.index
	wanted.CurrentLeaderEpoch = epoch
	wanted.Timestamp = timestamp
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version = 10
	req.TimeoutMillis = milliseconds(requestTimeout)
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: name.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{wanted}}}
	resp, err := ask[*kmsg.ListOffsetsResponse](c, addr, req)
	if err != nil {
		return 0, err
	}
	got := resp.Topics[0].Partitions[0]
	return got.Offset, kerr.ErrorForCode(got.ErrorCode)
}

func (w *tierWorld) awaitOffset(name partitionName, timestamp int64) (offset int64) {
	w.await("the cluster lists no offsets", func() error {
		addr, epoch, err := w.currentView().leader(name)
		if err == nil {
			offset, err = w.client.listOffset(addr, name, epoch, timestamp)
		}
		return err
	})
	return offset
}

// leaderReader reads one partition from one leader, whose responses must be correct despite any
// fault of the store. Any goroutine may create and use a leaderReader.
type leaderReader struct {
	*tierWorld
	client *client
	name   partitionName
	addr   string
	epoch  int32
}

func (w *tierWorld) readerOf(c *client, v view, name partitionName) (leaderReader, error) {
	addr, epoch, err := v.leader(name)
	return leaderReader{tierWorld: w, client: c, name: name, addr: addr, epoch: epoch}, err
}

// start returns the log start offset. It fails the simulation if a record that must still exist is
// below that offset.
func (r leaderReader) start() (int64, error) {
	start, err := r.client.listOffset(r.addr, r.name, r.epoch, earliestOffset)
	if err != nil {
		return 0, err
	}
	for _, needed := range r.needed(r.name) {
		if needed.offset < start {
			r.violate("the log start is too high: %v begins at %d at %s, but record %s is at %d",
				r.name, start, r.addr, needed.value, needed.offset)
		}
	}
	return start, nil
}

// read fetches records and checks them. The offset must be below the high watermark. It returns the
// offset to fetch next.
func (r leaderReader) read(offset int64) (next int64, err error) {
	destructions := r.ledger.destructionCount()
	batches, _, err := r.client.fetchWithin(r.addr, r.name, r.epoch, offset, time.Second)
	undisturbed := destructions == r.ledger.destructionCount()
	if errors.Is(err, kerr.OffsetOutOfRange) {
		if start, startErr := r.start(); startErr == nil && start <= offset && undisturbed {
			r.violate("a consumer is sent away: %s says that offset %d of %v is out of range, but its log begins at %d",
				r.addr, offset, r.name, start)
		}
	}
	if err != nil {
		return offset, fmt.Errorf("reading %v at offset %d: %w", r.name, offset, err)
	}
	owed := map[int64]string{}
	for _, record := range r.ledger.owed(r.name) {
		owed[record.offset] = record.value
	}
	next = offset
	for len(batches) > 0 {
		batch, rest, err := record.Next(batches)
		if err != nil || batch.CheckCRC() != nil || batch.LeaderEpoch() > r.epoch || batch.LeaderEpoch() < 0 {
			r.violate("wrong bytes are served: %s has a damaged batch at offset %d of %v", r.addr, next, r.name)
			break
		}
		for at, value := range recordsOf(batches[:len(batches)-len(rest)]) {
			if at != next || owed[at] != "" && owed[at] != value && undisturbed {
				r.violate("a wrong record is served: %s has %s at offset %d of %v, want %q at %d",
					r.addr, value, at, r.name, owed[next], next)
			}
			next++
		}
		batches = rest
	}
	if next == offset {
		return offset, fmt.Errorf("%s has no records at offset %d of %v", r.addr, offset, r.name)
	}
	return next, nil
}

// search looks up a record by its timestamp with ListOffsets. The result may be an earlier offset,
// because the timestamps of two producers interleave. It must not be a later one.
func (r leaderReader) search(wanted *ackedRecord) error {
	offset, err := r.client.listOffset(r.addr, r.name, r.epoch, wanted.sentAt.UnixMilli())
	if err == nil && (offset < 0 || offset > wanted.offset) && slices.Contains(r.needed(r.name), wanted) {
		r.violate("a search by time skips records: %s finds offset %d of %v, but record %s is at %d",
			r.addr, offset, r.name, wanted.value, wanted.offset)
	}
	return err
}

// keepReading looks up and reads any record through any broker, a few times a second, until ctx
// ends.
func (w *tierWorld) keepReading(ctx context.Context, random *rand.Rand) {
	c := w.newClient()
	for clock.Sleep(ctx, time.Duration(random.Int64N(int64(time.Second)))) {
		// Draw the same number of random values in each round, so that the cluster's behavior does
		// not affect later rounds.
		server := random.Uint32()
		partition := random.Uint32()
		choice := random.Uint32()
		servers := w.bootstrap.list()
		partitions := w.ledger.partitions()
		if len(servers) == 0 || len(partitions) == 0 {
			continue
		}
		if v, err := c.describe(servers[server%uint32(len(servers))]); err == nil {
			w.readOne(c, v, partitions[partition%uint32(len(partitions))], choice)
		}
	}
}

// readOne reads one of the partition's records that must still exist. A failed request is
// tolerated, but wrong data fails the simulation.
func (w *tierWorld) readOne(c *client, v view, name partitionName, choice uint32) {
	needed := w.needed(name)
	r, err := w.readerOf(c, v, name)
	if err != nil || len(needed) == 0 {
		return
	}
	wanted := needed[choice%uint32(len(needed))]
	end, err := c.listOffset(r.addr, name, r.epoch, latestOffset)
	if err != nil || wanted.offset >= end {
		return // this leader may have been replaced
	}
	_, _ = r.start()
	_, _ = r.read(wanted.offset)
	_ = r.search(wanted)
}

// readEverywhere reads a few records of each partition.
func (w *tierWorld) readEverywhere() {
	v := w.currentView()
	for _, name := range w.ledger.partitions() {
		for range 3 {
			w.readOne(w.client, v, name, w.random.Uint32())
		}
	}
}

// endFaults starts all servers, and then repairs the store.
func (w *tierWorld) endFaults() {
	w.startInAnyOrder()
	w.awaitService()
	w.bucket.setFaults(nil)
}

// checkCluster ends all faults. It then checks that all records are readable, and that the brokers
// complete their pending uploads and deletions.
func (w *tierWorld) checkCluster() {
	w.endFaults()
	w.logf("check the records and the store")
	w.checkLocalStarts()
	w.awaitCopies()
	w.checkLocalStarts()
	for _, name := range w.ledger.partitions() {
		w.checkTieredRecords(name)
		w.checkRepeatedRecord(name)
	}
	for _, t := range w.deleted {
		w.awaitNoObjects(t)
	}
}

// checkTieredRecords reads a partition from its start to its end.
func (w *tierWorld) checkTieredRecords(name partitionName) {
	next := int64(0)
	w.await("the cluster does not serve its records", func() error {
		v := w.currentView()
		r, err := w.readerOf(w.client, v, name)
		if err != nil {
			return err
		}
		// A new leader's high watermark may lag. It covers all earlier records once a new one has
		// been acknowledged.
		needed := w.needed(name)
		if err := w.producer.write(v, name); err != nil {
			return err
		}
		end, err := w.client.listOffset(r.addr, name, r.epoch, latestOffset)
		if err != nil {
			return err
		}
		for _, record := range needed {
			if record.offset >= end {
				w.fail("%v: %v ends at %d, but record %s is at %d", errRecordLost, name, end, record.value, record.offset)
			}
		}
		start, err := r.start()
		for next = max(next, start); err == nil && next < end; {
			next, err = r.read(next)
		}
		if err == nil && len(needed) > 0 {
			err = r.search(needed[len(needed)/2])
		}
		return err
	})
}

// checkRepeatedRecord checks deduplication by resending a producer's only record, which by now
// exists only in the remote store. A replica that never had the record locally must know the
// producer from the producer snapshot in the store.
func (w *tierWorld) checkRepeatedRecord(name partitionName) {
	w.await("the cluster accepts no records", func() error {
		v := w.currentView()
		p := w.repeaters[name]
		if p == nil {
			p = w.newProducer(fmt.Sprintf("once-%v-", name))
			w.repeaters[name] = p
		}
		needed := w.needed(name)
		i := slices.IndexFunc(needed, func(r *ackedRecord) bool { return r.producerID == p.id })
		if i < 0 {
			p.restart()
			return p.write(v, name)
		}
		addr, _, err := v.leader(name)
		if err != nil {
			return err
		}
		p.sequences[name] = 0
		offset, err := p.produce(addr, name, needed[i].value)
		if err == nil && offset != needed[i].offset && slices.Contains(w.needed(name), needed[i]) {
			w.fail("a producer is forgotten: %s has record %s of %v at the offsets %d and %d",
				addr, needed[i].value, name, needed[i].offset, offset)
		}
		return err
	})
}

// checkNobodyWaits checks that a write to each partition, and a read of that record, do not wait
// for the store.
func (w *tierWorld) checkNobodyWaits() {
	// Restart the producer. A power failure may have destroyed its last record, and the leader
	// would then reject its next sequence number.
	w.producer.restart()
	v := w.currentView()
	for _, name := range w.ledger.partitions() {
		began := time.Now()
		r, err := w.readerOf(w.client, v, name)
		if err == nil {
			err = w.producer.write(v, name)
		}
		// After a crash, a partition's only replica reads __remote_log_metadata before it accepts
		// writes. That does not involve the remote store, so retry only within the usual latency
		// limit.
		replicas := v.partitions[name].Replicas
		readsCatalog := len(replicas) == 1 && time.Since(w.broker(replicas[0]).process.began) < 10*time.Second
		for errors.Is(err, kerr.NotLeaderForPartition) && readsCatalog && time.Since(began) < localLatency {
			w.pause(localLatency / 20)
			err = w.producer.write(v, name)
		}
		owed := w.ledger.owed(name)
		if err == nil {
			_, err = r.read(owed[len(owed)-1].offset)
		}
		if took := time.Since(began); err != nil || took > localLatency {
			w.fail("local records wait for the store: a write and a read of %v took %v, with the error %v", name, took, err)
		}
	}
}

// localStart returns the first offset on the disk of a replica.
func (w *tierWorld) localStart(name partitionName, id int32) int64 {
	m := w.broker(id)
	return w.firstOffset(m.disk, m.logOf(name))
}

// remoteSegments returns the partition's segments whose log, indexes and manifest all exist in the
// remote store.
func (w *tierWorld) remoteSegments(name partitionName) (segments []tiered.Segment) {
	b := w.bucket
	t := w.topicOf(name)
	keys := b.objects.Keys(b.prefixOf(t))
	for _, key := range keys {
		s, kind, _ := b.layout.ParseKey(key)
		all := b.layout.Keys(s)
		if kind != objects.ManifestObject || s.Partition.Index != name.index ||
			!slices.Contains(keys, all.Log) || !slices.Contains(keys, all.Indexes) {
			continue
		}
		if _, known := b.segments[key]; !known {
			manifest, err := b.layout.Manifest(w.failed, s)
			if err != nil {
				w.fail("a manifest cannot be read: %v", err)
			}
			b.segments[key] = manifest.Segment
		}
		segments = append(segments, b.segments[key])
	}
	return segments
}

// checkLocalStarts checks that the store has each record that an in-sync replica has deleted.
func (w *tierWorld) checkLocalStarts() {
	v := w.currentView()
	for _, name := range w.ledger.partitions() {
		segments := w.remoteSegments(name)
		for _, id := range v.partitions[name].ISR {
			start := w.localStart(name, id)
			for _, r := range w.needed(name) {
				has := func(s tiered.Segment) bool { return s.First <= r.offset && r.offset <= s.Last }
				if r.offset < start && !slices.ContainsFunc(segments, has) {
					w.fail("a record is deleted without a copy: the files of %v begin at %d at %v, and the store lacks offset %d",
						name, start, w.broker(id), r.offset)
				}
			}
		}
	}
}

// awaitCopies waits until all records written so far have been uploaded and deleted locally. It
// also waits until the remote segments below each log start offset have been deleted.
func (w *tierWorld) awaitCopies() {
	ends := map[partitionName]int64{}
	starts := map[partitionName]int64{}
	for _, name := range w.ledger.partitions() {
		ends[name] = w.awaitOffset(name, latestOffset)
		starts[name] = w.awaitOffset(name, earliestOffset)
	}
	for _, name := range w.ledger.partitions() {
		w.awaitOffload(name, ends[name])
		w.await("objects stay in the store", func() error {
			keys := w.bucket.keysOf(w.topicOf(name))
			for _, s := range w.remoteSegments(name) {
				// Query the log start offset again, because a newly elected leader may have a lower
				// one.
				if s.Last < starts[name] && slices.Contains(keys, w.bucket.layout.Keys(s).Manifest) &&
					s.Last < w.awaitOffset(name, earliestOffset) {
					return fmt.Errorf("%v begins at %d, and has the segment %v from %d to %d", name, starts[name], s.ID, s.First, s.Last)
				}
			}
			return nil
		})
	}
}

// awaitOffload waits until the records before an offset have left the disks.
func (w *tierWorld) awaitOffload(name partitionName, end int64) {
	w.await("records stay on a disk", func() error {
		for _, id := range w.currentView().partitions[name].Replicas {
			if start := w.localStart(name, id); start < end {
				return fmt.Errorf("the files of %v begin at %d at %v, want %d", name, start, w.broker(id), end)
			}
		}
		return nil
	})
}

func (w *tierWorld) awaitNoObjects(t *topic) {
	w.await("objects stay in the store", func() error {
		if keys := w.bucket.keysOf(t); len(keys) > 0 {
			return fmt.Errorf("topic %s has %d, such as %s", t.name, len(keys), keys[0])
		}
		return nil
	})
}

// checkNothingIsLeft deletes all topics, and checks that this removes every object that a broker
// has ever begun to write for them.
func (w *tierWorld) checkNothingIsLeft() {
	for _, t := range w.ledger.allTopics() {
		w.deleteTieredTopic(t)
	}
	for _, t := range w.deleted {
		w.awaitNoObjects(t)
	}
}
