package backup

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"gregor/internal/backup/create"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered/admin"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestASecondBackupCopiesOnlyTheNewRecords(t *testing.T) {
	t.Parallel()
	source, target, s := start(t), start(t), newStore(t)
	source.Run("topics --create --topic orders --config segment.bytes=3000000")
	client := source.Client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	add := func(megabytes int) {
		for range 2 * megabytes {
			kit.Produce(t, client, &kgo.Record{Topic: "orders", Value: []byte(rand.Text() + strings.Repeat(".", 500_000))})
		}
	}
	add(20)
	source.backUp(s)
	add(1)
	if g := source.backUp(s); g.WrittenBytes < 1_000_000 || g.WrittenBytes > 1_001_000 {
		t.Errorf("the backup of 1,000,000 new bytes has written %d", g.WrittenBytes)
	}
	kit.Must(t, source.Brokers[0].Stop())
	source.Brokers[0].Restart(t)
	if g := source.backUp(s); g.WrittenBytes != 0 {
		t.Errorf("a backup after a restart has written %d bytes, want none", g.WrittenBytes)
	}
	target.restore(s, "")
	target.wantRecords("orders", source.text("orders"))
}

func TestALogThatWasRewrittenIsCopiedAnew(t *testing.T) {
	t.Parallel()
	source, target, s := start(t), start(t), newStore(t)
	broker, older := source.Brokers[0], t.TempDir()
	topics := map[string]string{"orders": "delete", "same-end": "delete", "state": "compact"}
	for topic, policy := range topics {
		source.Run("topics --create --topic " + topic + " --config cleanup.policy=" + policy)
		source.Produce(topic, "a")
	}
	kit.Must(t, broker.Stop())
	kit.Must(t, os.CopyFS(older, os.DirFS(broker.Dir)))
	broker.Restart(t)
	for topic := range topics {
		source.Produce(topic, "b")
	}
	first := source.backUp(s)

	t.Log("the node starts from the older directory, and gives offset 1 to other records in the same epoch")
	kit.Must(t, broker.Stop())
	kit.Must(t, os.RemoveAll(broker.Dir))
	kit.Must(t, os.CopyFS(broker.Dir, os.DirFS(older)))
	broker.Restart(t)
	source.Produce("orders", "x y")
	source.Produce("state", "x y")
	source.Produce("same-end", "x")
	source.backUp(s)
	target.restore(s, "")
	for topic := range topics {
		target.wantRecords(topic, source.text(topic))
	}
	target.restore(s, "--topics orders --as before --at "+first.At)
	target.wantRecords("before", "0:a 1:b")
}

func TestALogWhoseEpochHasGoneBackIsCopiedAnew(t *testing.T) {
	t.Parallel()
	source, target, s := start(t), start(t), newStore(t)
	broker, older := source.Brokers[0], t.TempDir()
	source.Run("topics --create --topic orders")
	source.Produce("orders", "a")
	kit.Must(t, broker.Stop())
	kit.Must(t, os.CopyFS(older, os.DirFS(broker.Dir)))
	for _, word := range []string{"b", "c", "d"} {
		broker.Restart(t)
		source.Produce("orders", word)
		source.backUp(s)
		kit.Must(t, broker.Stop())
	}
	kit.Must(t, os.RemoveAll(broker.Dir))
	kit.Must(t, os.CopyFS(broker.Dir, os.DirFS(older)))
	broker.Restart(t)
	source.Produce("orders", "w x y z")
	source.backUp(s)
	target.restore(s, "")
	target.wantRecords("orders", "0:a 1:w 2:x 3:y 4:z")
}

// before returns a client that calls happen before each request.
func before(client admin.Client, happen func(kmsg.Request)) admin.Client {
	return func(broker int32) kmsg.Requestor {
		return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			happen(req)
			return client(broker).Request(ctx, req)
		})
	}
}

func TestATopicThatIsCreatedAgainDuringTheCutIsSavedWhole(t *testing.T) {
	t.Parallel()
	c, s := start(t), newStore(t)
	c.Run("topics --create --topic orders")
	c.Produce("orders", "a b")
	c.DeleteBelow("orders", 2)
	createAgain := sync.OnceFunc(func() {
		c.Run("topics --delete --topic orders")
		c.Run("topics --create --topic orders")
		c.Produce("orders", "x y z")
	})
	o := c.options(s.archive())
	o.Client = before(o.Client, func(req kmsg.Request) {
		if req.Key() == int16(kmsg.ListGroups) {
			createAgain()
		}
	})
	kit.MustGet(create.Run(kit.Context(t), o))
	c.restore(s, "--topics orders --as copy")
	c.wantRecords("copy", "0:x 1:y 2:z")
}

const compacted = "topics --create --topic state --config cleanup.policy=compact --config segment.ms=1 --config min.cleanable.dirty.ratio=0"

// awaitCompaction writes the key z until no record has the given key and value.
func (c *cluster) awaitCompaction(key string, value *string) {
	kit.Until(c.T, "compaction has removed the record", func() bool {
		c.Produce("state", "z")
		for _, r := range c.records("state") {
			if r.Key == key && (value == nil || r.Value != nil && *r.Value == *value) {
				return false
			}
		}
		return true
	})
}

// lastValues returns the state that a reader of the topic ends with, without the key z.
func (c *cluster) lastValues() string {
	values := map[string]string{}
	for _, r := range c.records("state") {
		if r.Value == nil || r.Key == "z" {
			delete(values, r.Key)
		} else {
			values[r.Key] = *r.Value
		}
	}
	return fmt.Sprint(values)
}

func TestAKeyStaysDeletedIfItsTombstoneIsGoneBeforeTheNextBackup(t *testing.T) {
	t.Parallel()
	source, target, s := start(t), start(t), newStore(t)
	source.Run(compacted + " --config delete.retention.ms=1")
	source.Produce("state", "a=1 b=1")
	source.backUp(s)
	source.Produce("state", "a=")
	source.awaitCompaction("a", nil)
	source.backUp(s)
	target.restore(s, "")
	if got := target.lastValues(); got != "map[b:1]" {
		t.Errorf("the restored state is %s, want only b", got)
	}
}

func TestCompactionBetweenBackupsCostsNoSecondCopy(t *testing.T) {
	t.Parallel()
	source, target, s := start(t), start(t), newStore(t)
	source.Run(compacted)
	source.Produce("state", "b=1 a=1")
	source.backUp(s)
	source.Produce("state", "a=2 a=3")
	source.awaitCompaction("a", new("2"))
	source.backUp(s)
	if again := s.objects(".0.1/"); len(again) > 0 {
		t.Errorf("the partition was copied anew: %q", again)
	}
	target.restore(s, "")
	if got := target.lastValues(); got != "map[a:3 b:1]" {
		t.Errorf("the restored state is %s, want a=3 and b=1", got)
	}
}

func TestABackupWithAnotherSelectionDoesNotHideALostObject(t *testing.T) {
	t.Parallel()
	c, s := start(t), newStore(t)
	c.Run(compacted)
	c.Produce("state", "a=1")
	first := c.backUp(s)
	c.Produce("state", "a=2")
	c.awaitCompaction("a", new("1"))
	kit.Must(t, os.Remove(s.objects("/state/")[0]))
	c.backUp(s, "--topics state")
	c.Fails("backup restore --execute --topics state --as old --at "+first.At+s.from, "is missing")
}

func TestATopicIsLeftOutWhileItIsRestoredFromTieredStorage(t *testing.T) {
	t.Parallel()
	c := start(t, "remote.log.storage.system.enable=true", "remote.log.storage.url="+kit.FileURL(t.TempDir()))
	c.Run("topics --create --topic orders")
	restore := metadata.Restore{TopicID: metadata.UUID{1, 2, 3}, LeaderEpoch: 1}
	settings := map[string]*string{"remote.storage.enable": new("true"), metadata.RestoreKey: new(restore.String())}
	kit.MustGet(c.Admin().CreateTopic(kit.Context(t), 1, 1, settings, "events"))
	c.Await("topics --list", "events")
	c.Run("backup create"+newStore(t).to, "It has 1 topic", "topic events, whose restore has not ended")
}

func TestAKeyIsNotLostIfCompactionOvertakesTheCopy(t *testing.T) {
	t.Parallel()
	source, target, s := start(t), start(t), newStore(t)
	source.Run(compacted)
	source.Produce("state", "a=1 b=1")
	kit.MustGet(create.Run(kit.Context(t), beforeFirstCopy(source.options(s.archive()), func() {
		source.Produce("state", "a=2")
		source.awaitCompaction("a", new("1"))
	})))
	target.restore(s, "")
	if got := target.lastValues(); got != "map[a:2 b:1]" {
		t.Errorf("the restored state is %s, want a=2 and b=1", got)
	}
}

func TestDeletionsDuringABackupDoNotFailIt(t *testing.T) {
	t.Parallel()
	source, target, s := start(t), start(t), newStore(t)
	for _, topic := range []string{"orders", "gone"} {
		source.Run("topics --create --topic " + topic)
		source.Produce(topic, "a b c")
	}
	source.commit("billing", "orders", 2)
	g := kit.MustGet(create.Run(kit.Context(t), beforeFirstCopy(source.options(s.archive()), func() { source.DeleteBelow("orders", 2) })))
	if !strings.Contains(fmt.Sprint(g.Missing), "deleted the oldest records of partition orders-0") {
		t.Errorf("the generation lacks %q, want the deleted records", g.Missing)
	}
	source.Produce("gone", "d")
	kit.MustGet(create.Run(kit.Context(t), beforeFirstCopy(source.options(s.archive()),
		func() { source.Run("topics --delete --topic gone") })))
	target.restore(s, "", "Restored 1 topic.")
	target.wantRecords("orders", "2:c")
}

func TestRecordsThatStreamsHadProcessedAreNotMissed(t *testing.T) {
	t.Parallel()
	c, s := start(t), newStore(t)
	topics := []string{"app-read-repartition", "app-unread-repartition"}
	for _, topic := range topics {
		c.Run("topics --create --topic " + topic)
		c.Produce(topic, "a b c")
	}
	c.commit("app", topics[0], 2)
	c.commit("onlooker", topics[1], 2)
	g := kit.MustGet(create.Run(kit.Context(t), beforeFirstCopy(c.options(s.archive()), func() {
		for _, topic := range topics {
			c.DeleteBelow(topic, 2)
		}
	})))
	if len(g.Missing) != 1 || !strings.Contains(g.Missing[0], "of partition app-unread-repartition-0 before") {
		t.Errorf("the generation lacks %q, want only the records that their application had not read", g.Missing)
	}
}

// Kafka Streams deletes the records of a repartition topic that it has processed.
func TestAPurgeDuringTheCopyLosesNoOutput(t *testing.T) {
	t.Parallel()
	source, target, s := start(t), start(t), newStore(t)
	source.Run("topics --create --topic in")
	source.Run("topics --create --topic out")
	source.Produce("in", "a b c")
	source.Produce("out", "a")
	source.commit("app", "in", 1)
	kit.MustGet(create.Run(kit.Context(t), beforeFirstCopy(source.options(s.archive()), func() {
		source.Produce("out", "b c")
		source.commit("app", "in", 3)
		source.DeleteBelow("in", 3)
	})))
	target.restore(s, "")
	target.wantRecords("out", "0:a 1:b 2:c")
	if at := target.position("app", "in"); at != 3 {
		t.Errorf("the group is at %d, want 3", at)
	}
}

func TestNoGenerationIsWrittenIfThePiecesGoElsewhere(t *testing.T) {
	t.Parallel()
	c, s := start(t), newStore(t)
	c.Run("topics --create --topic orders")
	c.Produce("orders", "a")
	o := c.options(s.archive())
	o.Copy = c.options(newStore(t).archive()).Copy
	if _, err := create.Run(kit.Context(t), o); err == nil || !strings.Contains(err.Error(), "must use the same store") {
		t.Errorf("got %v, want an error about the store", err)
	}
	c.Fails("backup create --topics orders,other"+s.to, "no topic matches")
	s.run(1, "list", "no complete backup")
}

func TestSlipsOnTheCommandLineAreRefused(t *testing.T) {
	t.Parallel()
	s := newStore(t)
	const somewhere = " --bootstrap-server localhost:1"
	for line, want := range map[string]string{
		"create --to backups" + somewhere:                        "file:///DIRECTORY",
		"create --to s3://key:secret@bucket" + somewhere:         "must not contain a key",
		"create --topics= " + s.to + somewhere:                   "is empty",
		"create --topics (" + s.to + somewhere:                   "not valid",
		"create --topics a b" + s.to + somewhere:                 "belongs to no option",
		"create --key " + os.DevNull + s.to + somewhere:          "cannot use the key",
		"restore --as new" + s.from + somewhere:                  "needs --topics",
		"restore --topics a --as a/b" + s.from + somewhere:       "not a valid name",
		"restore --set gregor.mirror=x" + s.from + somewhere:     "cannot change",
		"prune --keep 14" + s.from:                               "such as 14d",
		"verify" + s.from:                                        "no complete backup",
		"list --from " + kit.FileURL(s.dir) + "/is-not-mounted/": "is-not-mounted",
	} {
		_, err := kit.TryTool(t, "", strings.Fields("backup "+line), 1, want)
		if err != nil {
			t.Error(err)
		}
	}
}
