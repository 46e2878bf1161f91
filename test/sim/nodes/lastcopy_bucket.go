package nodes

import (
	"cmp"
	"context"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/balance/run"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/check"
	"gregor/internal/tiered/owner"
	"gregor/internal/tiered/restore"
)

// emptyBucket removes all objects, or only the segments' objects, as a lifecycle rule does. Records
// that are still on the disks must not be lost.
func (w *lastCopyWorld) emptyBucket(meanwhile func()) {
	takesClaim := w.oneIn(2)
	if takesClaim {
		// Stop any clone of the cluster first. Without the object that names the bucket's owner, a
		// clone cannot tell that it is not the original.
		w.endCopy()
	}
	w.logf("remove all segments from the bucket; all other objects too: %v", takesClaim)
	w.destroy(func() {
		for _, key := range w.bucket.objects.Keys("") {
			s, _, isSegment := w.bucket.layout.ParseKey(key)
			if isSegment {
				content, _ := w.bucket.objects.Bytes(key)
				w.noteGap(s.Partition, content)
				w.looks.noteRemoval(content, w.bucket.readsOf(key))
			}
			if isSegment || takesClaim {
				w.bucket.objects.Remove(key)
			}
		}
	})
	clear(w.census.copied)
	if takesClaim {
		w.addFault(bucketSubject, w.claimBucket)
	}
	meanwhile()
	meanwhile()
	w.endFault(bucketSubject)
}

func (w *lastCopyWorld) noteGap(p tiered.Partition, content []byte) {
	id := partitionID{p.TopicID, p.Index}
	for offset := range recordsOf(content) {
		w.census.gaps[id] = max(w.census.gaps[id], offset+1)
	}
}

func (w *lastCopyWorld) claimBucket() {
	w.endFault(storeSubject)
	w.bringServersBack()
	w.runTool("gregor tiered claim", func(ctx context.Context, client run.Client, say func(string)) error {
		_, err := restore.Claim(ctx, admin.Client(client), w.bucket.layout, restore.ClaimOptions{Execute: true, OwnTopics: true, Say: say})
		return err
	})
	w.lastClaim = w.history.end()
}

var (
	adviceAfterLoss = regexp.MustCompile(`gregor tiered claim.*the store does not have the segments of this cluster`)
	adviceAfterMove = regexp.MustCompile(`has moved here for good, run gregor tiered claim`)
)

// claimIfAdvised makes the operator declare this cluster the owner of the bucket, if the brokers'
// logs recommend that. They do in two cases:
//   - The brokers started while their segments were missing from the bucket, so they suspect that
//     it is the wrong bucket.
//   - All brokers with permission to write to the bucket were destroyed before they could pass it
//     on. The remaining brokers then look like a clone of the cluster.
func (w *lastCopyWorld) claimIfAdvised() bool {
	isGiven := func(advice *regexp.Regexp) bool {
		by, _ := w.history.find(w.lastClaim, advice)
		return by != nil
	}
	isAdvised := len(w.census.gaps) > 0 && isGiven(adviceAfterLoss) || w.hasLostAllWriters() && isGiven(adviceAfterMove)
	if !isAdvised {
		return false
	}
	w.claimBucket()
	return true
}

// hasLostAllWriters reports whether the operator has discarded a disk of every broker that may
// write to the bucket. The bucket's ownership object lists those brokers.
func (w *lastCopyWorld) hasLostAllWriters() bool {
	writers := w.readClaim().Writers
	hasItsDisks := func(listed listedWriter) bool { return !slices.Contains(w.discarded, listed.Broker) }
	return len(writers) > 0 && !slices.ContainsFunc(writers, hasItsDisks)
}

// storedClaim is the content of the claim, the object that names the owner of the bucket.
type storedClaim struct {
	Since   time.Time
	Writers []listedWriter
}

type listedWriter struct{ Broker int32 }

// readClaim reads the object that names the bucket's owner. It returns the zero value if there is
// no such object.
func (w *lastCopyWorld) readClaim() (claim storedClaim) {
	text, _ := w.bucket.objects.Bytes(owner.ClaimName)
	_ = json.Unmarshal(text, &claim)
	return claim
}

// awaitEmptyStore waits until the bucket has no objects of deleted topics.
//
// The brokers clean up only after topics that were deleted since the cluster last took ownership of
// the bucket. An earlier deletion might have happened in a clone of the cluster. For those topics
// the operator has to run the command that deletes orphaned objects.
func (w *lastCopyWorld) awaitEmptyStore() {
	var earlier []*topic
	for _, t := range w.deleted {
		if t.trashedAt.Before(w.readClaim().Since) {
			earlier = append(earlier, t)
		} else {
			w.awaitNoObjects(t)
		}
	}
	for _, t := range earlier {
		if len(w.bucket.keysOf(t)) > 0 {
			w.deleteOrphans()
		}
		w.awaitNoObjects(t)
	}
}

func (w *lastCopyWorld) deleteOrphans() {
	w.runTool("gregor tiered check --delete-orphans --unknown-topics", func(ctx context.Context, client run.Client, _ func(string)) error {
		found, err := check.Run(ctx, admin.Client(client), w.bucket.layout, check.Options{UnknownTopics: true})
		if err != nil {
			return err
		}
		return found.DeleteOrphans(ctx)
	})
}

// giveUpGaps makes the operator accept the loss of the segments that were deleted from the bucket,
// so that their partitions can work again.
func (w *lastCopyWorld) giveUpGaps() (hasChanged bool) {
	for _, name := range w.ledger.partitions() {
		removedEnd := w.census.gaps[partitionID{w.topicOf(name).id, name.index}]
		if removedEnd > 0 && w.giveUpGap(name, removedEnd) {
			hasChanged = true
		}
	}
	return hasChanged
}

func (w *lastCopyWorld) giveUpGap(name partitionName, removedEnd int64) (hasChanged bool) {
	v, _ := w.anyView()
	addr, epoch, err := v.leader(name)
	if err != nil {
		return false
	}
	var start int64
	serves := func() (err error) {
		start, err = w.client.listOffset(addr, name, epoch, earliestOffset)
		return err
	}
	// The leader serves no requests while it waits for the objects that were deleted from the
	// bucket to be restored.
	if serves() != nil {
		if name.topic == w.protected.name {
			w.setProtection("false")
		}
		w.giveUpAwaitedRecords(w.topicOf(name), v)
		w.alter(metadata.TopicConfig, name.topic, map[string]string{config.RecoveryTimeoutKey: "0"})
		err := w.within(obstaclePatience, serves)
		w.alter(metadata.TopicConfig, name.topic, map[string]string{config.RecoveryTimeoutKey: "-1"})
		if name.topic == w.protected.name {
			w.setProtection("true")
		}
		return err == nil
	}
	if end := w.gapEnd(name, removedEnd); start < end {
		return unless(w.confirmDeletion(name, end), kerr.RequestTimedOut) == nil
	}
	return w.electLongestLog(name, v.partitions[name], removedEnd)
}

// giveUpAwaitedRecords is called before the operator tells a leader to stop waiting for objects
// that were deleted from the bucket. It allows the loss of those deleted records that lie beyond
// the end of the leader's log.
func (w *lastCopyWorld) giveUpAwaitedRecords(t *topic, v view) {
	h := w.takeCensus()
	for _, name := range t.partitions() {
		leader := v.partitions[name].Leader
		inLog, hasLeader := h.inLogs[leader]
		w.releaseIn(name, "the operator ends the wait for their objects", func(p promise) bool {
			isRemoved := p.offset < w.census.gaps[partitionID{t.id, name.index}] && !h.inStore[p.value]
			return isRemoved && hasLeader && !inLog[p.value] && p.offset >= w.localStart(name, leader)
		})
	}
}

// removeCopiesOfGaps makes the operator delete stray log directories from full disks, as the health
// problem set_aside_data advises.
//
// A follower keeps its log in such a directory if the bucket has lost some of the records. The
// broker never deletes that directory to free space, because it may hold the last copy. The
// operator has already accepted the loss of those records, so the check for lost records needs no
// new exception.
func (w *lastCopyWorld) removeCopiesOfGaps() (hasChanged bool) {
	for _, name := range w.ledger.partitions() {
		t := w.topicOf(name)
		if w.census.gaps[partitionID{t.id, name.index}] == 0 {
			continue
		}
		for _, p := range w.directoriesOf(t) {
			free, _, _ := p.machine.disk.FreeBytes("/")
			if free < reservedBytes && strings.HasSuffix(p.dir, "-stray") && w.removeSetAsideOf(p.machine) {
				hasChanged = true
			}
		}
	}
	return hasChanged
}

// electLongestLog elects the replica with the oldest local records, after segments were deleted
// from the bucket. If it has records that the current leader lacks, it can upload them again.
func (w *lastCopyWorld) electLongestLog(name partitionName, p kmsg.MetadataResponseTopicPartition, removedEnd int64) (hasElected bool) {
	replicas := nodeIDs(w.replicasOf(name))
	slices.SortFunc(replicas, func(a, b int32) int { return cmp.Compare(w.localStart(name, a), w.localStart(name, b)) })
	if len(p.ISR) < len(p.Replicas) || w.localStart(name, replicas[0]) >= min(removedEnd, w.localStart(name, p.Leader)) {
		return false
	}
	return w.electFirst(name, replicas) == nil
}

// electFirst gives the replicas of a partition a new order, and elects the first.
func (w *lastCopyWorld) electFirst(name partitionName, replicas []int32) error {
	if err := w.moves.reassignTo(name, replicas); err != nil {
		return err
	}
	topics := []kmsg.ElectLeadersRequestTopic{{Topic: name.topic, Partitions: []int32{name.index}}}
	elect := &kmsg.ElectLeadersRequest{Version: 2, Topics: topics, TimeoutMillis: milliseconds(requestTimeout)}
	return w.send(elect)
}

// gapEnd returns the end offset of the gap left by deleting objects from the bucket. A record is in
// the gap if it is still missing from the bucket, and at least one replica has no local copy of it.
func (w *lastCopyWorld) gapEnd(name partitionName, removedEnd int64) int64 {
	var end int64
	for _, m := range w.replicasOf(name) {
		end = max(end, min(removedEnd, w.localStart(name, m.id)))
	}
	segments := w.remoteSegments(name)
	for slices.ContainsFunc(segments, func(s tiered.Segment) bool { return s.First < end && end-1 <= s.Last }) {
		end--
	}
	return end
}
