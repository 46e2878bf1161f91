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

// This file checks that no acknowledged record is lost. The check, called a census, runs after each
// step of the simulation. It searches the raw bytes of all disks and of the bucket, without asking
// any node. A record may be missing for only five reasons:
//
//   - Its retention has expired, or its deleted topic has expired from the trash.
//   - The operator has accepted its loss: by DeleteRecords, by emptying the trash, by an unclean
//     election, or by setting remote.log.recovery.timeout.ms so that a leader stops waiting for
//     missing objects.
//   - The operator or a power failure has destroyed its last copy. A census runs just before such a
//     step, so that the step cannot hide an earlier loss.
//   - Its topic was in the trash on a full disk, and the broker has logged that it deletes the
//     data.
//   - The operator has deleted its remote segment just after a broker verified that segment, and
//     the broker has then deleted the local segment. See lastcopy_looks.go.

// census is the state of the check that every acknowledged record still exists on a disk or in the
// object store.
type census struct {
	objects map[string][]string // the values in each object, by its key
	copied  map[string]bool     // record values that a broker knows to be in the store
	image   *metadata.Image     // the newest metadata seen
	hadLoss bool                // some disk has lost something
	// leftToStore contains the values of records that may now exist only in the remote store,
	// because the operator has forced an unclean leader election.
	leftToStore map[string]bool
	// gaps maps each partition to the end offset of the segments that the operator has deleted from
	// the bucket.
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
	inFiles map[string]bool // in any segment on any disk
	// inLogs contains, by broker, the record values in its logs, including the logs of topics in
	// the trash. Records after a gap in a log do not count.
	inLogs map[int32]map[string]bool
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

// takeCensus checks that every record which the cluster must keep is on some disk or in the bucket.
// It returns where the records were found.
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

// isOffsetTaken reports whether the offset of an expired record is safe from reuse. It is safe if
// some replica's log still has the record, or starts after it. A copy in the remote store does not
// count, because retention may delete it at any time.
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

// judgeLoss runs a destructive step, such as wiping a disk, and compares where the records are
// before and after it. If the step destroyed a record's last usable copy, the cluster no longer has
// to serve that record.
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

// release stops requiring the cluster to keep the records for which isLost returns true. Records
// whose produce requests are in flight at this moment are not required either.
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

// releaseIn allows the cluster to lose those records of one partition for which isLost returns
// true.
func (w *lastCopyWorld) releaseIn(name partitionName, why string, isLost func(promise) bool) {
	t := w.topicOf(name)
	w.release(why, func(p promise) bool { return p.topic == t && p.index == name.index && isLost(p) })
}

func (t *topic) isTiered() bool { return t.settings["remote.storage.enable"] == "true" }

func (t *topic) hasExpired(r *ackedRecord) bool {
	return t.settings["retention.ms"] != "" && time.Since(r.sentAt) > remoteRetention-time.Millisecond
}
