package nodes

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/balance/run"
	"gregor/internal/metadata"
	"gregor/internal/metadata/trash"
)

const (
	trashRetentionKey = "deleted.topic.retention.ms"
	readersGroup      = "readers"
)

// trashedTopic is a deleted topic whose records the cluster must still keep.
type trashedTopic struct {
	*topic
	records [][]*ackedRecord // by partition
	// firstLine is the length of the event history just before the topic was deleted.
	firstLine int
	gaveWay   bool
}

// deleteAndRestore deletes a topic, often while one of its brokers is unavailable. In most runs it
// then restores the topic from the trash. A new topic may have taken the name by then.
func (w *lastCopyWorld) deleteAndRestore(meanwhile func()) {
	t, release := w.pickTopic(w.protected)
	defer release()
	position := w.commitPosition(t)
	if w.oneIn(3) {
		w.takeAway(w.anyEnd(), w.replicasOf(partitionName{t.name, 0})[0])
	}
	deleted := w.moveToTrash(t)
	for range w.random.IntN(3) {
		meanwhile()
	}
	for outlastsBroker := w.oneIn(2); outlastsBroker && w.moves.leaving != nil; {
		meanwhile()
	}
	name := t.name
	isReused := w.oneIn(3)
	if isReused {
		w.reuseName(t)
		meanwhile()
	}
	if isReused && w.oneIn(3) {
		w.emptyTrash(deleted)
		return
	}
	if isReused || w.oneIn(3) {
		w.topicCount++
		name = fmt.Sprint("t", w.topicCount)
	}
	w.restoreTopic(deleted, name)
	meanwhile()
	w.awaitPosition(t, position)
}

func deletionRequest(t *topic) kmsg.Request {
	return &kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: milliseconds(requestTimeout), TopicNames: []string{t.name}}
}

// moveToTrash deletes a topic while producers are still writing to it.
func (w *lastCopyWorld) moveToTrash(t *topic) *trashedTopic {
	deleted := &trashedTopic{topic: t, firstLine: w.history.end()}
	w.trash = append(w.trash, deleted)
	t.trashedAt = time.Now()
	w.logf("delete topic %s, whose id is %v", t.name, metadata.UUID(t.id))
	w.await("the cluster deletes no topic", func() error { return unless(w.send(deletionRequest(t)), kerr.UnknownTopicOrPartition) })
	for _, name := range t.partitions() {
		deleted.records = append(deleted.records, w.ledger.owed(name))
	}
	w.ledger.removeTopic(t)
	return deleted
}

// reuseName creates another topic with the name of a deleted one. The clients of the simulation
// know topics only by name, so it waits until no broker serves the old one.
func (w *lastCopyWorld) reuseName(old *topic) {
	w.awaitImages("the deletion", func(image *metadata.Image) bool { return image.TopicByID(old.id) == nil })
	w.ledger.removeTopic(old) // a broker that was cut off may have acknowledged another record
	t := w.drawTopic(w.oneIn(2))
	t.name = old.name
	w.create(t)
	w.tryToWrite()
	w.awaitPosition(t, noOffset)
}

// restoreTopic restores a topic from the trash. If the cluster refuses, the operator starts all
// servers, and adds --accept-loss. Even then, every record that still has a copy must come back.
func (w *lastCopyWorld) restoreTopic(t *trashedTopic, name string) {
	r := trash.Request{ID: t.id, Name: name}
	refusal := w.tryToRestore(t, r)
	w.takeCensus()
	if refusal != nil && (t.gaveWay || w.census.hadLoss) {
		w.bringServersBack()
		r.AcceptLoss = true
		refusal = w.tryToRestore(t, r)
	}
	w.pause(50 * time.Millisecond)
	w.takeCensus()
	isOwed := slices.ContainsFunc(w.promises(), func(p promise) bool { return p.topic == t.topic && !p.hasExpired() })
	if refusal != nil && (isOwed || !t.gaveWay) {
		w.fail("a deleted topic does not come back: %s: %v", t.name, refusal)
	}
	if refusal != nil {
		w.emptyTrash(t)
		w.create(w.drawTopic(false))
		return
	}
	w.trash = slices.DeleteFunc(w.trash, func(other *trashedTopic) bool { return other == t })
	t.firstName = cmp.Or(t.firstName, t.name)
	t.name = name
	w.ledger.putBack(t.topic, t.records)
}

func (w *lastCopyWorld) tryToRestore(t *trashedTopic, r trash.Request) (refusal error) {
	name := fmt.Sprintf("gregor trash restore %s --as %s --accept-loss=%v", t.name, r.Name, r.AcceptLoss)
	w.runTool(name, func(ctx context.Context, client run.Client, _ func(string)) error {
		refusal = trash.Restore(ctx, client(run.AnyBroker), r)
		return unless(refusal, kerr.PolicyViolation, kerr.UnknownTopicID)
	})
	return refusal
}

func (l *ledger) putBack(t *topic, records [][]*ackedRecord) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.topics = append(l.topics, t)
	for i, name := range t.partitions() {
		l.records[name] = records[i]
	}
}

func (w *lastCopyWorld) emptyTrash(topics ...*trashedTopic) {
	w.takeCensus()
	w.trash = slices.DeleteFunc(w.trash, func(t *trashedTopic) bool { return slices.Contains(topics, t) })
	for _, t := range topics {
		w.deleted = append(w.deleted, t.topic)
		w.runTool("gregor trash empty "+t.name, func(ctx context.Context, client run.Client, _ func(string)) error {
			return trash.Empty(ctx, client(run.AnyBroker), t.id)
		})
	}
}

// letTrashExpire shortens the time for which deleted topics stay in the trash, and waits for it to
// pass. Some servers go down, and return before or after the expiry. The records must still exist
// just before the expiry.
func (w *lastCopyWorld) letTrashExpire(firstDeletion time.Time) {
	retention := (time.Since(firstDeletion) + 3*sessionTimeout).Round(time.Second)
	w.trashExpires = firstDeletion.Add(retention - time.Millisecond)
	w.alter(metadata.BrokerConfig, "", map[string]string{trashRetentionKey: fmt.Sprint(retention.Milliseconds())})
	w.takeAway(w.anyEnd(), shuffled(w.world, w.machines)[w.random.IntN(len(w.machines)):]...)
	if w.oneIn(2) {
		w.endAllFaults()
	}
	w.pause(time.Until(w.trashExpires) - time.Millisecond)
	w.takeCensus()
	w.pause(w.upTo(sessionTimeout))
	w.endAllFaults()
	for _, t := range w.trash {
		w.deleted = append(w.deleted, t.topic)
	}
}

// excuseTrashThatGaveWay handles deleted topics that a broker has purged from the trash early,
// according to its log output. That is allowed only if the broker's disk was full. The simulation
// then stops requiring the purged records.
func (w *lastCopyWorld) excuseTrashThatGaveWay(h holdings) {
	for _, t := range w.trash {
		warning := regexp.MustCompile(`removing a deleted topic from the trash.*` + regexp.QuoteMeta(metadata.UUID(t.id).String()))
		by, _ := w.history.find(t.firstLine, warning)
		if by == nil {
			continue
		}
		if !slices.Contains(w.squeezed, by) {
			w.fail("the trash gives way without need: %v has removed %s", by, t.name)
		}
		t.gaveWay = true
		w.census.hadLoss = true
		w.release("the trash has given way", func(p promise) bool { return p.topic == t.topic && !w.canBeServed(h, p) })
	}
}

// commitPosition commits a new offset for the first partition of a topic, durably enough to survive
// a power failure.
func (w *lastCopyWorld) commitPosition(t *topic) int64 {
	p := kmsg.NewOffsetCommitRequestTopicPartition()
	p.Offset = w.random.Int64N(1 << 20)
	topics := []kmsg.OffsetCommitRequestTopic{{Topic: t.name, Partitions: []kmsg.OffsetCommitRequestTopicPartition{p}}}
	req := &kmsg.OffsetCommitRequest{Version: 9, Group: readersGroup, Generation: -1, Topics: topics}
	w.await("a group commits no offset", func() error {
		_, err := askCoordinator[*kmsg.OffsetCommitResponse](w.admin, readersGroup, req)
		return err
	})
	w.logf("the group has committed offset %d of %s-0", p.Offset, t.name)
	w.syncDisks()
	return p.Offset
}

func (w *lastCopyWorld) awaitPosition(t *topic, want int64) {
	if slices.Contains(w.deleted, t) {
		return
	}
	topics := []kmsg.OffsetFetchRequestGroupTopic{{Topic: t.name, Partitions: []int32{0}}}
	req := &kmsg.OffsetFetchRequest{
		Version: 9, Groups: []kmsg.OffsetFetchRequestGroup{{Group: readersGroup, MemberEpoch: -1, Topics: topics}},
	}
	w.await("a group has a wrong position", func() error {
		resp, err := askCoordinator[*kmsg.OffsetFetchResponse](w.admin, readersGroup, req)
		if err != nil {
			return err
		}
		if got := resp.Groups[0].Topics[0].Partitions[0].Offset; got != want {
			return fmt.Errorf("%s-0 has the offset %d, want %d", t.name, got, want)
		}
		return nil
	})
}
