package nodes

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"gregor/internal/metadata"
	objects "gregor/internal/tiered/layout"
)

// The census looks for each record in the bytes of the disks and of the bucket. It asks no node
// where a record should be. The loss of a last copy is for good, so a census after each step finds
// it. Only five things release the cluster from a record:
//
//   - Its retention, or that of the trash, has passed.
//   - The operator has asked for that: with DeleteRecords, by emptying the trash, with an unclean
//     election, or by ending a leader's wait for removed objects with
//     remote.log.recovery.timeout.ms.
//   - The operator or a power failure has destroyed its last copy. A census comes first, so that
//     this excuses no earlier loss.
//   - It was in the trash on a full disk, and the broker has said that it gives it up.
//   - The operator has removed its object between a broker's look at that and the deletion of its
//     file: see lastcopy_looks.go.

// census is what the operator remembers about the copies of records.
type census struct {
	objects map[string][]string // the values in each object, by its key
	copied  map[string]bool     // the values for which a broker has relied on the store
	image   *metadata.Image     // the newest metadata seen
	hadLoss bool                // some disk has lost something
	// leftToStore contains the values whose local copies the operator has given up in an election.
	leftToStore map[string]bool
	// gaps has, for each partition, the end of the records whose objects the operator has removed.
	gaps map[partitionID]int64
}

type partitionID struct {
	topic [16]byte
	index int32
}

func newCensus() census {
	return census{objects: map[string][]string{}, copied: map[string]bool{}, leftToStore: map[string]bool{}, gaps: map[partitionID]int64{}}
}

// promise is a record that the cluster must keep until it expires. Even then, no other record may
// get its offset.
type promise struct {
	*ackedRecord
	topic *topic
	index int32
}

func (p promise) hasExpired() bool { return p.topic.hasExpired(p.ackedRecord) }

// promises returns the records of all topics, including those in the trash.
func (w *lastCopyWorld) promises() (all []promise) {
	add := func(t *topic, index int32, records []*ackedRecord) {
		for _, r := range records {
			if !r.destroyed {
				all = append(all, promise{r, t, index})
			}
		}
	}
	for _, name := range w.ledger.partitions() {
		add(w.topicOf(name), name.index, w.ledger.owed(name))
	}
	if isDue(w.trashExpires) {
		return all
	}
	for _, t := range w.trash {
		for index, records := range t.records {
			add(t.topic, int32(index), records)
		}
	}
	return all
}

// holdings records where copies of records exist. The maps are keyed by record value.
type holdings struct {
	inStore map[string]bool
	inFiles map[string]bool           // in any segment on any disk
	inLogs  map[int32]map[string]bool // by broker: in a log or in the trash, and not after a hole
}

func (h holdings) has(p promise) bool { return h.inStore[p.value] || h.inFiles[p.value] }

func (w *lastCopyWorld) findCopies() holdings {
	synctest.Wait()
	h := holdings{inStore: w.readBucket(), inFiles: map[string]bool{}, inLogs: map[int32]map[string]bool{}}
	for _, m := range w.brokers() {
		h.inLogs[m.id] = map[string]bool{}
		for _, logDir := range m.logDirs() {
			for _, dir := range subdirectories(m.disk, logDir) {
				if !strings.HasPrefix(path.Base(dir), "__") && !strings.HasSuffix(dir, "-delete") {
					w.readDirectory(place{m, dir}, h)
				}
			}
		}
	}
	if image := w.bootstrap.newestImage(); image != nil {
		w.census.image = image
	}
	return h
}

func (w *lastCopyWorld) readDirectory(p place, h holdings) {
	disk := p.machine.disk
	isLog := path.Ext(p.dir) == ""
	for _, file := range subdirectories(disk, p.dir) {
		if path.Ext(file) == ".log" {
			for _, value := range recordsOf(readFile(disk, file)) {
				h.inFiles[value] = true
			}
		} else if !isLog {
			isLog = strings.Contains(string(readFile(disk, file)), "put into the trash")
		}
	}
	if isLog {
		readLog(disk, p.dir, w.firstOffset(disk, p.dir), h.inLogs[p.machine.id])
	}
}

// readBucket returns the values in the segments that have all their objects.
func (w *lastCopyWorld) readBucket() map[string]bool {
	values := map[string]bool{}
	keys := w.bucket.objects.Keys("")
	has := func(key string) bool {
		_, found := slices.BinarySearch(keys, key)
		return found
	}
	for _, key := range keys {
		stem, isLog := strings.CutSuffix(key, string(objects.LogObject))
		if !isLog || !has(stem+string(objects.IndexesObject)) || !has(stem+string(objects.ManifestObject)) {
			continue
		}
		if w.census.objects[key] == nil {
			content, _ := w.bucket.objects.Bytes(key)
			for _, value := range recordsOf(content) {
				w.census.objects[key] = append(w.census.objects[key], value)
			}
		}
		for _, value := range w.census.objects[key] {
			values[value] = true
		}
	}
	return values
}

// takeCensus checks that each record has a copy.
func (w *lastCopyWorld) takeCensus() holdings {
	h := w.findCopies()
	w.excuseTrashThatGaveWay(h)
	w.excuseDeletionsAfterALook(h)
	for _, p := range slices.DeleteFunc(w.promises(), promise.hasExpired) {
		if !h.has(p) {
			w.fail("a last copy is gone: no disk and no object has record %s, offset %d of %v",
				p.value, p.offset, partitionName{p.topic.name, p.index})
		}
		if !h.inFiles[p.value] {
			w.census.copied[p.value] = true
		}
	}
	return h
}

// askWhatIsCopied asks a partition's leader which records it has copied to the store, and marks
// them as copied.
func (w *lastCopyWorld) askWhatIsCopied(name partitionName) {
	last := w.awaitOffset(name, latestTieredOffset)
	for _, r := range w.ledger.owed(name) {
		if r.offset <= last {
			w.census.copied[r.value] = true
		}
	}
}

// isSafeInStore reports whether the cluster can rely on the store for a record. That excludes an
// upload that has just finished, because possibly no broker knows of it.
func (w *lastCopyWorld) isSafeInStore(h holdings, p promise) bool {
	return h.inStore[p.value] && w.census.copied[p.value]
}

// canBeServed reports whether a record is in the store or at a replica. What a former replica has
// left behind does not count.
func (w *lastCopyWorld) canBeServed(h holdings, p promise) bool {
	isAtReplica := slices.ContainsFunc(w.replicaIDs(p.topic, p.index), func(id int32) bool { return h.inLogs[id][p.value] })
	return w.isSafeInStore(h, p) || isAtReplica && !w.census.leftToStore[p.value]
}

// isOffsetTaken reports whether a replica's log has an expired record, or begins after it. The
// store may delete its copy at any time.
func (w *lastCopyWorld) isOffsetTaken(h holdings, p promise) bool {
	name := partitionName{p.topic.name, p.index}
	return !w.census.leftToStore[p.value] && slices.ContainsFunc(w.replicaIDs(p.topic, p.index), func(id int32) bool {
		inLog, exists := h.inLogs[id]
		return inLog[p.value] || exists && w.topicOf(name) == p.topic && w.localStart(name, id) > p.offset
	})
}

func (w *lastCopyWorld) replicaIDs(t *topic, index int32) []int32 {
	if live := w.census.image.TopicByID(t.id); live != nil {
		return live.Partitions[index].Replicas
	}
	if p := w.census.image.Trashed(t.id).Partition(index); p != nil {
		return p.Replicas
	}
	return t.replicas[index]
}

// replicasOf returns the brokers that have a partition now.
func (w *lastCopyWorld) replicasOf(name partitionName) []*machine {
	w.census.image = w.moves.image()
	ids := w.replicaIDs(w.topicOf(name), name.index)
	return shuffled(w.world, w.machinesThat(func(m *machine) bool { return slices.Contains(ids, m.id) }))
}

// judgeLoss implements overlaps.
func (w *lastCopyWorld) judgeLoss(step func()) {
	before := w.takeCensus()
	step()
	after := w.findCopies()
	w.census.hadLoss = true
	w.release("that was their last copy", func(p promise) bool {
		if p.hasExpired() {
			return !w.isOffsetTaken(after, p)
		}
		return !after.has(p) || (w.canBeServed(before, p) || before.inStore[p.value] && !after.inStore[p.value]) && !w.canBeServed(after, p)
	})
}

// release allows the loss of the records that isLost selects. Acknowledgements that are in flight
// are ignored too.
func (w *lastCopyWorld) release(why string, isLost func(promise) bool) {
	lost := map[string][]string{}
	promises := slices.DeleteFunc(w.promises(), func(p promise) bool { return !isLost(p) })
	w.ledger.mu.Lock()
	defer w.ledger.mu.Unlock()
	w.ledger.destructions++
	for _, p := range promises {
		p.destroyed = true
		name := partitionName{p.topic.name, p.index}.String()
		lost[name] = append(lost[name], fmt.Sprint(p.offset))
	}
	for _, name := range slices.Sorted(maps.Keys(lost)) {
		w.logf("the offsets %v of %s are given up: %s", lost[name], name, why)
	}
}

// releaseIn is like release, but for one partition.
func (w *lastCopyWorld) releaseIn(name partitionName, why string, isLost func(promise) bool) {
	t := w.topicOf(name)
	w.release(why, func(p promise) bool { return p.topic == t && p.index == name.index && isLost(p) })
}

func (t *topic) isTiered() bool { return t.settings["remote.storage.enable"] == "true" }

func (t *topic) hasExpired(r *ackedRecord) bool {
	return t.settings["retention.ms"] != "" && time.Since(r.sentAt) > remoteRetention-time.Millisecond
}
