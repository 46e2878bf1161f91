package nodes

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
)

// observations holds the state that the invariant checks collect during a simulation run.
type observations struct {
	mu               sync.Mutex
	clusterID        string
	metadataLeaders  map[int32]*machine // by epoch
	partitionLeaders map[partitionEpoch]partitionLeader
}

type partitionEpoch struct {
	partitionName
	epoch int32
}

type partitionLeader struct {
	addr   string
	record *ackedRecord // a record that this leader has acknowledged
}

// checkExit checks that a healthy node never refuses to start, and never exits.
func (w *world) checkExit(p *process, reason error) {
	if !p.ended.Load() && !p.machine.suspect.Load() {
		w.violate("a healthy node exited: %v: %v", p.machine, reason)
	}
}

// checkClusterID checks that all nodes that serve belong to one cluster.
func (w *world) checkClusterID(p *process, id string) {
	if p.ended.Load() || p.machine.foreign.Load() {
		return
	}
	o := &w.seen
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.clusterID == "" {
		o.clusterID = id
	}
	if id != o.clusterID {
		w.violate("two cluster ids: %v serves cluster %s, but the cluster is %s", p.machine, id, o.clusterID)
	}
}

func (w *world) clusterID() string {
	w.seen.mu.Lock()
	defer w.seen.mu.Unlock()
	return w.seen.clusterID
}

// checkQuorumState checks that no epoch of the metadata log has two leaders. It gets each
// quorum-state file that a node writes.
func (w *world) checkQuorumState(p *process, file []byte) {
	var state struct {
		LeaderID    int32 `json:"leaderId"`
		LeaderEpoch int32 `json:"leaderEpoch"`
	}
	if json.Unmarshal(file, &state) != nil || state.LeaderID != p.machine.id || p.machine.foreign.Load() {
		return
	}
	o := &w.seen
	o.mu.Lock()
	defer o.mu.Unlock()
	if other := o.metadataLeaders[state.LeaderEpoch]; other != nil && other.id != p.machine.id {
		w.violate("two leaders: %v and %v have led the metadata log in epoch %d", other, p.machine, state.LeaderEpoch)
	}
	o.metadataLeaders[state.LeaderEpoch] = p.machine
}

// forgetMetadataLeaders resets the check for one leader per epoch. It is called when the operator
// erases the state of most voters, which then cannot avoid repeating epochs.
func (w *world) forgetMetadataLeaders() {
	w.seen.mu.Lock()
	defer w.seen.mu.Unlock()
	clear(w.seen.metadataLeaders)
}

// checkPartitionLeader checks that two brokers never lead a partition in the same leader epoch. The
// check is skipped if the record that the first leader acknowledged has been destroyed on purpose.
func (w *world) checkPartitionLeader(name partitionName, epoch int32, addr string, r *ackedRecord) {
	o := &w.seen
	o.mu.Lock()
	defer o.mu.Unlock()
	key := partitionEpoch{name, epoch}
	other, ok := o.partitionLeaders[key]
	if ok && other.addr != addr && slices.Contains(w.ledger.owed(name), other.record) {
		w.violate("two leaders: %s and %s have led %v in epoch %d", other.addr, addr, name, epoch)
	}
	o.partitionLeaders[key] = partitionLeader{addr, r}
}

// checkProducerID checks that no existing record uses a newly allocated producer id.
func (w *world) checkProducerID(id int64) {
	for _, name := range w.ledger.partitions() {
		for _, r := range w.ledger.owed(name) {
			if r.producerID == id {
				w.violate("a producer id repeats: %d has already written record %s to %v", id, r.value, name)
			}
		}
	}
}

// checkRefusal checks that a node which refused to start has not changed its data. There are two
// exceptions. It may have created lock files. It may also have created or extended its metadata
// log, because it needs current metadata to decide whether it can start.
func (w *world) checkRefusal(p *process, before tree) {
	if p.ended.Load() {
		return
	}
	after := readTree(p.disk.Mem, dataRoot)
	for _, name := range slices.Sorted(maps.Keys(before)) {
		content, stays := after[name]
		switch {
		case path.Base(name) == ".lock":
		case strings.Contains(name, metadataLogDir) && hasMetadata(after):
		case !stays:
			w.violate("a refused start changed data: %v removed %s", p.machine, name)
		case !bytes.Equal(content, before[name]):
			w.violate("a refused start changed data: %v changed %s", p.machine, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(after)) {
		_, existed := before[name]
		dir, below, _ := strings.Cut(name, "/")
		_, hasMetadataLog := after[path.Join(dir, metadataLogDir)]
		isPlainFile := after[name] != nil && !strings.Contains(below, "/")
		switch {
		case existed || below == "" || below == ".lock":
		case hasMetadataLog && (isPlainFile || strings.HasPrefix(below, metadataLogDir)):
		default:
			w.violate("a refused start changed data: %v created %s", p.machine, name)
		}
	}
}

// hasMetadata reports whether any metadata log in a tree has a record or a snapshot.
func hasMetadata(files tree) bool {
	for name, content := range files {
		isData := strings.HasSuffix(name, ".log") || strings.HasSuffix(name, ".checkpoint")
		if strings.Contains(name, metadataLogDir) && isData && len(content) > 0 {
			return true
		}
	}
	return false
}

// inService returns an error unless the cluster is in full service: all servers have started, all
// controllers vote, and each broker's metadata has all brokers, and a leader and a full ISR for
// each partition.
func (w *world) inService() error {
	if err := w.nodesAgree(); err != nil {
		return err
	}
	for _, m := range w.brokers() {
		v, err := w.client.describe(m.brokerAddress())
		if err == nil {
			err = w.checkView(v)
		}
		if err != nil {
			return fmt.Errorf("at %v: %w", m, err)
		}
	}
	return nil
}

// nodesAgree returns an error unless all servers have started, and all nodes follow one metadata
// log.
func (w *world) nodesAgree() error {
	for _, m := range w.machines {
		if !m.hasStarted() {
			return fmt.Errorf("%v has not started", m)
		}
	}
	return w.quorumIsWhole()
}

func (w *world) checkView(v view) error {
	for _, m := range w.brokers() {
		if v.brokers[m.id] != m.brokerAddress() {
			return fmt.Errorf("broker %d has the address %q, want %s", m.id, v.brokers[m.id], m.brokerAddress())
		}
	}
	names := w.ledger.partitions()
	if w.application != nil {
		names = slices.Concat(names, w.application.neededPartitions())
	}
	for _, name := range names {
		if _, _, err := v.leader(name); err != nil {
			return err
		}
		if p := v.partitions[name]; len(p.ISR) < len(p.Replicas) {
			return fmt.Errorf("partition %v has the replicas %v, but the ISR %v", name, p.Replicas, p.ISR)
		}
	}
	for _, t := range w.ledger.allTopics() {
		if v.topicIDs[t.name] != t.id {
			return fmt.Errorf("topic %s has another id than it was created with", t.name)
		}
	}
	return nil
}

// errRecordLost reports that a leader's response lacks an acknowledged record. It is not retried.
var errRecordLost = errors.New("an acknowledged record is lost")

// checkRecords reads all partitions from their leaders. Each record that the ledger requires must
// be at the offset at which it was acknowledged.
func (w *world) checkRecords() {
	w.await("the cluster does not serve its records", func() error {
		v, err := w.anyView()
		for _, name := range w.ledger.partitions() {
			if err == nil {
				err = w.checkPartition(v, name)
			}
		}
		if errors.Is(err, errRecordLost) {
			w.fail("%v", err)
		}
		return err
	})
}

func (w *world) checkPartition(v view, name partitionName) error {
	addr, epoch, err := v.leader(name)
	if err != nil {
		return err
	}
	// A new leader's high watermark may lag. It covers all earlier records once a new one has been
	// acknowledged.
	owed := w.ledger.owed(name)
	if err := w.producer.write(v, name); err != nil {
		return err
	}
	values := map[int64]string{}
	for next, end := int64(0), int64(1); next < end; {
		var batches []byte
		batches, end, err = w.client.fetch(addr, name, epoch, next)
		if errors.Is(err, kerr.OffsetOutOfRange) && len(owed) > 0 {
			return fmt.Errorf("%w: the log of %v at %s no longer begins at offset 0", errRecordLost, name, addr)
		}
		if err != nil {
			return fmt.Errorf("reading %v at offset %d: %w", name, next, err)
		}
		if len(batches) == 0 {
			return fmt.Errorf("%v has no records at offset %d, below its high watermark %d", name, next, end)
		}
		for offset, value := range recordsOf(batches) {
			values[offset] = value
			next = offset + 1
		}
	}
	for _, r := range owed {
		if values[r.offset] != r.value {
			return fmt.Errorf("%w: offset %d of %v at %s has %q, want %q", errRecordLost, r.offset, name, addr, values[r.offset], r.value)
		}
	}
	return nil
}
