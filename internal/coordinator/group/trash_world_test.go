package group

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

// renamedTopics looks up a topic id by searching all topics, so the lookup still works after a
// topic is renamed.
type renamedTopics struct{ topicsWithIDs }

func (ts renamedTopics) TopicByID(id metadata.UUID) *metadata.Topic {
	for _, t := range ts.byName {
		if t.ID == id {
			return t
		}
	}
	return nil
}

// trashWorld is a test fixture whose topics can be deleted and restored. The coordinator's topic
// lookups reflect a change immediately. The corresponding event is delivered only when the test
// calls notify.
type trashWorld struct {
	*world
	live   map[string]*metadata.Topic
	trash  map[metadata.UUID]*metadata.Topic
	events []Event
	// image follows the same changes, to know the former owners of names.
	image *metadata.Image
}

func newTrashWorld() *trashWorld {
	w := &trashWorld{world: newWorld(), live: map[string]*metadata.Topic{}, trash: map[metadata.UUID]*metadata.Topic{}}
	w.config.Cluster.Topics = renamedTopics{topicsWithIDs{byName: w.live, reads: new(0)}}
	w.config.Cluster.Trashed = func(id metadata.UUID) *metadata.Topic { return w.trash[id] }
	w.config.Cluster.WasDeleted = func(id metadata.UUID) bool { return w.trash[id] == nil }
	w.image = metadata.NewImage("c")
	w.changeImage(&metadata.RegisterBrokerRecord{}) // a Kafka broker, which is then upgraded
	w.changeImage(&metadata.RegisterBrokerRecord{Features: []metadata.RecordFeature{{Name: metadata.TrashFeature, MaxSupportedVersion: 1}}})
	w.changeImage(&metadata.TopicRecord{Name: ident.OffsetsTopic, TopicID: idOf("offsets")})
	w.changeImage(&metadata.PartitionRecord{TopicID: idOf("offsets")})
	return w
}

func (w *trashWorld) changeImage(r metadata.Record) {
	d := metadata.NewDelta(w.image)
	if err := d.Apply(r); err != nil {
		panic(err)
	}
	w.image = d.Image(0, 0)
	w.config.Cluster.TopicOfKafkaCommit = w.image.TopicOfKafkaCommit
}

// startEpoch raises the leader epoch of the group's partition of __consumer_offsets, and returns
// it.
func (w *trashWorld) startEpoch() int32 {
	w.changeImage(&metadata.PartitionChangeRecord{TopicID: idOf("offsets")})
	return w.image.Topic(ident.OffsetsTopic).Partitions[0].LeaderEpoch
}

// forgetOwners replaces the image by one without former owners, as the snapshot of a Kafka broker
// would.
func (w *trashWorld) forgetOwners() {
	w.changeImage(&metadata.NoOpRecord{HasHadKafkaBroker: true})
}

func (w *trashWorld) create(name string, id metadata.UUID) {
	w.live[name] = &metadata.Topic{Name: name, ID: id, Partitions: make([]*metadata.Partition, 1)}
	w.config.Cluster.NoteTopicChanges(w.config.Cluster.TopicsVersion+1, []string{name})
	creation := &metadata.TopicRecord{Name: name, TopicID: id}
	if trashed := w.trash[id]; trashed != nil {
		creation.FormerName = &trashed.Name
		w.takeOut(id)
	}
	w.changeImage(creation)
}

func (w *trashWorld) takeOut(id metadata.UUID) {
	delete(w.trash, id)
	w.config.Cluster.TrashVersion++
	w.events = append(w.events, Event{})
}

func (w *trashWorld) remove(name string, toTrash bool) {
	e := Event{DeletedTopics: []string{name}}
	t := w.live[name]
	removal := &metadata.RemoveTopicRecord{TopicID: t.ID}
	if toTrash {
		w.trash[t.ID] = t
		w.config.Cluster.TrashVersion++
		removal.ExpiresMs = 1
	}
	w.changeImage(removal)
	delete(w.live, name)
	w.config.Cluster.NoteTopicChanges(w.config.Cluster.TopicsVersion+1, []string{name})
	w.events = append(w.events, e)
}

func (w *trashWorld) notify(thenMs int64) {
	w.deliver()
	w.pass(thenMs)
}

// deliver tells the coordinator about the changes of topics, and runs no timer.
func (w *trashWorld) deliver() {
	for _, e := range w.events {
		w.token++
		w.decide(e)
	}
	w.events = nil
}

func (w *trashWorld) commit(name string, id metadata.UUID, at int64) bool {
	return w.commitWithRetention(name, id, at, -1)
}

func (w *trashWorld) commitWithRetention(name string, id metadata.UUID, at, retentionMs int64) bool {
	w.release()
	req := unmanagedCommit("g", fmt.Sprintf("%s/0=%d", name, at))
	req.Topics[0].TopicID = id
	req.RetentionTimeMillis = retentionMs
	return w.answered[w.ask(Caller{}, req)].(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode == 0
}

// commitInTransaction sends a TxnOffsetCommit of producer 1, and reports whether it is accepted.
func (w *trashWorld) commitInTransaction(name string, id metadata.UUID, at int64) bool {
	return w.txnCommitCode(name, id, at, 1) == 0
}

func (w *trashWorld) txnCommitCode(name string, id metadata.UUID, at, producer int64) int16 {
	w.release()
	req := &kmsg.TxnOffsetCommitRequest{Version: 5, Group: "g", ProducerID: producer, Generation: -1}
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{
		{Topic: name, TopicID: id, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: at}}},
	}
	return w.answered[w.ask(Caller{}, req)].(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
}

// commitUnchecked stores an offset as a coordinator without support for the trash would. Afterwards
// a new coordinator takes over.
func (w *trashWorld) commitUnchecked(name string, id metadata.UUID, at, producer int64) {
	w.release()
	r := offsetRecord("g", name, 0, &offset{at: at, leaderEpoch: -1, committedMs: w.time().WallMs, expiresMs: -1, topicID: id})
	r.ProducerID = producer
	r.LeaderEpoch = w.startEpoch()
	w.apply(r)
	w.startEpoch()
	w.events = nil
	w.elect()
}

func (w *trashWorld) endTransaction(commits bool) {
	w.release()
	w.mark(coordinator.Marker{ProducerID: 1, Commit: commits})
}

// isUnused reports whether the group has no offset under a topic name.
func (w *trashWorld) isUnused(name string) bool {
	return w.m.offsets["g"][name] == nil && w.m.inTransactions["g"][place{"g", name, 0}] == nil
}

func (w *trashWorld) wantOffsets(t *testing.T, want string) {
	t.Helper()
	w.notify(1000)
	w.take()
	if got := w.tell(fetchOfAll("g")); !strings.Contains(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
}
