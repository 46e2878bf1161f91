package tiered

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/restore"
	"gregor/test/kit"
	"gregor/test/kit/seaweed"
	"gregor/test/kit/zookeeper"
)

// copiedEnd is the end offset of a topic's uploaded records after one call of topic.offload.
const copiedEnd = someSegments / perSegment * perSegment

// startSingle starts a cluster of one node.
func startSingle(t *testing.T, s store, settings ...string) *cluster {
	c := &cluster{store: s}
	c.add(t, 1, kit.Options{Env: s.env(), Extra: append([]string{s.url(), "remote.log.backup.interval.ms=200"}, settings...)})
	return c
}

// tiered runs `gregor tiered` with args. It checks the exit code, and that the output contains each
// string in want.
func (c *cluster) tiered(t *testing.T, code int, args string, want ...string) (stdout string) {
	t.Helper()
	all := slices.Concat(strings.Fields(args), []string{"--bootstrap-server", c.seed()}, c.toolLogin)
	result := kit.Tool(kit.Context(t), t, "", "tiered", all...)
	output := result.Stdout + result.Stderr
	if result.Code != code {
		t.Fatalf("gregor tiered %s ends with %d, want %d:\n%s", args, result.Code, code, output)
	}
	for _, text := range want {
		if !strings.Contains(output, text) {
			t.Errorf("gregor tiered %s does not say %q:\n%s", args, text, output)
		}
	}
	return result.Stdout
}

// in returns a handle for this topic as restored in cluster c. The handle expects only the records
// before the given end.
func (p *topic) in(c *cluster, end int) *topic {
	restored := &topic{t: p.t, c: c, name: p.name, began: p.began, records: slices.Clone(p.records[:end])}
	restored.newProducer()
	restored.admin = kadm.NewClient(restored.client)
	return restored
}

func (p *topic) commit(group string, offset int64) {
	p.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: p.name, At: offset, LeaderEpoch: -1, Metadata: "of " + group})
	kit.Eventually(p.t, func() error { return p.admin.CommitAllOffsets(kit.Context(p.t), group, offsets) })
}

func (p *topic) wantCommitted(group string, want int64) {
	p.t.Helper()
	offsets, err := p.admin.FetchOffsets(kit.Context(p.t), group)
	kit.Must(p.t, err)
	if got := offsets[p.name][0]; got.At != want || got.Metadata != "of "+group {
		p.t.Errorf("group %s has committed %+v, want offset %d with its metadata", group, got, want)
	}
}

// awaitBackup waits until every broker has written a metadata backup to the remote store that is
// newer than this call.
func (c *cluster) awaitBackup(t *testing.T) {
	t.Helper()
	asked := time.Now()
	kit.Eventually(t, func() error {
		paths, err := filepath.Glob(filepath.Join(c.store.dir, "gregor", "clusters", "*", "broker-*.json.gz"))
		fresh := 0
		for _, path := range paths {
			content, _ := os.ReadFile(path)
			if f, err := backup.Decode(content); err == nil && f.At.After(asked) {
				fresh++
			}
		}
		if fresh < len(c.brokers) {
			return errors.Join(err, fmt.Errorf("%d of %d brokers have written a new backup", fresh, len(c.brokers)))
		}
		return nil
	})
}

func (c *cluster) crash() {
	for _, broker := range c.brokers {
		broker.Kill()
	}
}

// oldTopics holds the topics of the original cluster, which the test restores into a new one.
type oldTopics struct {
	// The topic "orders" has the log start offset ordersStart, and committed offsets of several
	// groups.
	orders *topic
	// In the topic "payments", two transactions are open at the end of the uploaded records. One is
	// later committed, and the other aborted.
	payments *topic
}

const (
	ordersStart = 21
	// settledPayments is the number of records in the payments topic before its first transaction.
	settledPayments = 4
	abortedPayments = 2
)

func fillOldCluster(t *testing.T, c *cluster) oldTopics {
	orders := c.newTopic(t, "orders", onlyFirst, "max.message.bytes=77777")
	orders.offload()
	orders.deleteBefore(ordersStart)
	orders.commit("behind", 30)
	orders.commit("ahead", someSegments)
	kit.Eventually(t, func() error { return setShareStart(t, orders, "queue", 40) })
	c.tool(t, "configs", "--alter", "--group", "queue", "--add-config", "share.isolation.level=read_committed")

	payments := c.newTopic(t, "payments", onlyFirst)
	payments.fill(settledPayments)
	producer := c.client(t, append(smallBatches(payments.name), kgo.TransactionalID("cut"))...)
	kit.Must(t, producer.BeginTransaction())
	aborter := c.client(t, append(smallBatches(payments.name), kgo.TransactionalID("aborted"))...)
	kit.Must(t, aborter.BeginTransaction())
	kit.Produce(t, aborter, payments.newRecords(abortedPayments, "aborted")...)
	committed := payments.newRecords(perSegment, "cut")
	kit.Produce(t, producer, committed...)
	payments.records = append(payments.records, committed...)
	kit.Must(t, aborter.EndTransaction(kit.Context(t), kgo.TryAbort))
	kit.Must(t, producer.EndTransaction(kit.Context(t), kgo.TryCommit))
	payments.awaitOffset("the last copied offset", latestTiered, settledPayments)

	c.newTopic(t, "local", onlyFirst, "remote.storage.enable=false", "local.retention.bytes=-2", "confluent.value.schema.validation=true")
	c.awaitBackup(t)
	return oldTopics{orders: orders, payments: payments}
}

func setShareStart(t *testing.T, p *topic, group string, offset int64) error {
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = group
	req.Topics = []kmsg.AlterShareGroupOffsetsRequestTopic{{
		Topic:      p.name,
		Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: offset}},
	}}
	resp, err := req.RequestWith(kit.Context(t), p.client)
	if err == nil && (resp.ErrorCode != 0 || resp.Topics[0].Partitions[0].ErrorCode != 0) {
		err = fmt.Errorf("AlterShareGroupOffsets: %+v", resp)
	}
	return err
}

// TestRestore restores from one remote store three times: read-only while the original cluster
// still runs, after that cluster is lost, and after the restored cluster is lost too.
func TestRestore(t *testing.T) {
	onlyOurs(t)
	s := store{dir: t.TempDir()}
	schemas := newRegistry(t)
	lost := startSingle(t, s, "log.retention.hours=999", "log.roll.hours=1000", schemas.setting())
	lost.newSchemasTopic(t, "int", "long")
	schemas.wantID(t, "string", 3)
	old := fillOldCluster(t, lost)
	drill(t, s, old)
	lost.crash()

	second := startWithOwnController(t, s)
	orders := restoreAfterLoss(t, second, old)
	second.awaitBackup(t)
	second.crash()

	z := zookeeper.StartAny(t, "maxSessionTimeout=3600000")
	schemas = newRegistry(t)
	third := startSingle(t, s, schemas.setting(), "zookeeper.connect="+z.Connect, "zookeeper.session.timeout.ms=3600000")
	third.tiered(t, 1, "restore --execute", "needs 2 brokers", "Nothing was restored")
	third.tiered(t, 0, "restore --execute --replication-factor 1")
	again := orders.in(third, 2*copiedEnd)
	again.wantRecordsFrom(ordersStart)
	again.wantCommitted("behind", 70)
	schemas.wantID(t, "double", 300_004)
	schemas.wantID(t, "string", 3)
	schemas.wantID(t, "long", 2)
}

// drill rehearses a restore while the original cluster is still running. The restore must be
// read-only: nothing that the new cluster does may change the remote store.
func drill(t *testing.T, s store, old oldTopics) {
	c := startSingle(t, s, "schema.registry.topic=other")
	c.tiered(t, 1, "restore", "Restart them with schema.registry.topic=_schemas")
	c.tiered(t, 1, "restore --execute --no-schemas", "still runs", "--read-only")
	c.tiered(t, 1, "restore --topic order", "no topic order")
	c.tiered(t, 0, "restore --execute --read-only --no-schemas --topic orders", "Restored 1 topic")
	orders := old.orders.in(c, copiedEnd)
	orders.wantRecordsFrom(ordersStart)
	orders.fill(someSegments)
	_, err := orders.admin.DeleteTopic(kit.Context(t), orders.name)
	kit.Must(t, err)
	c.tiered(t, 1, "check --delete-orphans --execute --older-than 0s --unknown-topics", "nothing was deleted")
	kit.Must(t, c.broker(1).Stop())
	old.orders.c.tiered(t, 0, "check", "Missing segments: 0. Damaged: 0. Gaps: 0. Orphans: 0.")
}

func restoreAfterLoss(t *testing.T, c *cluster, old oldTopics) *topic {
	var plan restore.Plan
	kit.Must(t, json.Unmarshal([]byte(c.tiered(t, 0, "restore --output json")), &plan))
	if len(plan.Topics) != 2 || plan.Executed || len(plan.Skipped) != 1 || plan.Skipped[0].Reason != restore.SkippedLocal {
		t.Fatalf("the plan is %+v, want two topics, and the one without tiering left out", plan)
	}
	if p := plan.Topics[0].Partitions[0]; p.Start != ordersStart || p.End != copiedEnd || p.Missing != someSegments-copiedEnd {
		t.Errorf("the plan for orders is %+v, want the offsets %d to %d, and the rest missing", p, ordersStart, copiedEnd)
	}

	c.tiered(t, 1, "restore --execute --topics orders,loc.*", "Nothing can be restored for loc.*", "--local-topics")
	c.tiered(t, 0, "restore --execute --replication-factor 2 --local-topics",
		"Restored 3 topics and the schemas", "Aborted: 1 transaction", "Committed again: 1",
		"began at offset 4 is aborted", "began at offset 6 is committed without the records that it had from offset 14 on")
	c.tiered(t, 0, "restore --execute", "nothing to restore")
	if got := c.tool(t, "configs", "--describe", "--topic", "local"); !strings.Contains(got, "confluent.value.schema.validation=true") {
		t.Errorf("a topic has lost its schema validation in a cluster that serves no registry:\n%s", got)
	}
	orders := old.orders.in(c, copiedEnd)
	orders.wantCommitted("behind", 30)
	orders.wantCommitted("ahead", copiedEnd)
	if got := c.tool(t, "share-groups", "--describe", "--group", "queue", "--offsets"); !strings.Contains(got, " 40 ") {
		t.Errorf("the share group does not start at 40:\n%s", got)
	}
	if got := c.tool(t, "configs", "--describe", "--group", "queue"); !strings.Contains(got, "share.isolation.level=read_committed") {
		t.Errorf("the share group would get aborted records:\n%s", got)
	}
	settings := c.tool(t, "configs", "--describe", "--topic", orders.name)
	for _, want := range []string{"max.message.bytes=77777", "retention.ms=3596400000", "retention.bytes=-1", "segment.ms=3600000000"} {
		if !strings.Contains(settings, "  "+want) {
			t.Errorf("orders lacks %s, which it had itself or from the old brokers:\n%s", want, settings)
		}
	}

	// New producers must not get producer ids that the old cluster used. A transaction that was
	// open in the restored records must not block read_committed consumers.
	payments := old.payments.in(c, perSegment-abortedPayments)
	payments.fill(2)
	kit.SameRecords(t, payments.records, payments.read(kgo.FetchIsolationLevel(kgo.ReadCommitted())))
	if id := payments.records[perSegment-abortedPayments].ProducerID; id < 10_000 {
		t.Errorf("a new producer has the id %d, which the old cluster may have given out", id)
	}

	// Make a follower the leader. Its restored log must continue at the same offset as the old
	// leader's, and uploads to the remote store must keep working.
	topics, err := orders.admin.ListTopics(kit.Context(t), orders.name)
	kit.Must(t, err)
	replicas := topics[orders.name].Partitions[0].Replicas
	orders.reassign(replicas[1], 6-replicas[0]-replicas[1])
	orders.offload()
	orders.wantRecordsFrom(ordersStart)
	orders.commit("behind", 70)
	c.tiered(t, 0, "check --verify", "Orphans: 0")
	return orders
}

// TestRestoreFromSegmentsAlone restores from a bucket that has only segments, like one written by
// Apache Kafka. It lacks gregor's metadata backup, and the object that says which cluster owns the
// bucket.
func TestRestoreFromSegmentsAlone(t *testing.T) {
	onlyOurs(t)
	s := store{dir: t.TempDir()}
	lost := startSingle(t, s)
	old := lost.newTopic(t, "events", onlyFirst)
	old.offload()
	lost.crash()
	kit.Must(t, os.RemoveAll(filepath.Join(s.dir, "gregor")))
	missing := objectOf(t, old, perSegment, ".log")
	away := filepath.Join(t.TempDir(), "away")
	kit.Must(t, os.Rename(missing, away))

	c := startSingle(t, s, "log.retention.ms=1000")
	c.tiered(t, 1, "restore --execute", "--with-gaps", "--after-gaps", "Nothing was restored")
	c.tiered(t, 0, "restore --after-gaps", "only segments", "lacks the offsets 14 to 27, so it starts after them", "No cluster has claimed")
	c.tiered(t, 1, "restore --execute --set retention.ms=soon", "does not accept topic events")
	c.tiered(t, 0, "restore --execute --with-gaps", "Restored 1 topic")
	events := old.in(c, copiedEnd)
	events.wantOffset("the start", earliest, 0)
	events.wantOffset("the end", latest, copiedEnd)
	events.awaitFetch(1, 0)
	events.awaitFetch(1, 2*perSegment)
	c.tiered(t, 1, "check", "gap      events-0, offsets 14 to 27", "give the records up")
	kit.Must(t, os.Rename(away, missing))
	c.tiered(t, 1, "check", "The orphans may have their records")
}

// TestRestoreWaitsForAnUnfinishedCopyOfTheBucket restores from a bucket that lacks segments, as if
// it were still being copied. The restore must refuse to run, because segments that arrive later
// would be lost.
func TestRestoreWaitsForAnUnfinishedCopyOfTheBucket(t *testing.T) {
	onlyOurs(t)
	s := store{dir: t.TempDir()}
	lost := startSingle(t, s)
	old := lost.newTopic(t, "events", onlyFirst, "retention.ms=-1")
	old.offload()
	lost.awaitBackup(t)
	lost.crash()

	c := startSingle(t, s)
	away := filepath.Join(t.TempDir(), "away")
	for offsets, path := range map[string]string{
		"0 to 13":  objectOf(t, old, 0, ".rsm-manifest"),
		"42 to 55": objectOf(t, old, copiedEnd-perSegment, ".log"),
		"0 to 55":  filepath.Dir(objectOf(t, old, 0, ".log")),
	} {
		kit.Must(t, os.Rename(path, away))
		c.tiered(t, 1, "restore --execute", "lacks the offsets "+offsets, "Nothing was restored")
		c.tiered(t, 0, "restore --with-gaps", "lacks the offsets "+offsets)
		kit.Must(t, os.Rename(away, path))
	}
	c.tiered(t, 0, "restore --execute", "Restored 1 topic")
	old.in(c, copiedEnd).wantRecordsFrom(0)
}

// TestRestoreGoesOnAfterAFailure makes a restore from the remote store fail partway. The
// half-restored topic must refuse producers. Repeating the restore must complete it, even after a
// broker restart or after the topic was deleted.
func TestRestoreGoesOnAfterAFailure(t *testing.T) {
	onlyOurs(t)
	s := store{dir: t.TempDir()}
	lost := startSingle(t, s)
	old := lost.newTopic(t, "events", onlyFirst)
	old.offload()
	old.commit("early", 30)
	lost.newSchemasTopic(t, "int", "long")
	lost.awaitBackup(t)
	lost.crash()
	lostAt := time.Now()

	c := startSingle(t, s)
	refuseOtherSchemas(t, c)
	other := c.newTopic(t, "other", onlyFirst, "remote.storage.enable=false", "local.retention.bytes=-2")
	other.fill(2)
	member := c.client(t, kgo.ConsumerGroup("early"), kgo.ConsumeTopics(other.name))
	kit.Must(t, member.PollFetches(kit.Context(t)).Err())
	c.tiered(t, 1, "restore --execute", `group "early": it has members`)
	onlyTiering := []kadm.AlterConfig{{Name: "remote.storage.enable", Value: new("true")}}
	altered, err := other.admin.AlterTopicConfigsState(kit.Context(t), onlyTiering, old.name)
	kit.Must(t, err)
	if !strings.Contains(altered[0].ErrMessage, "is being restored") {
		t.Errorf("a request that replaces all settings gets %+v, want it refused", altered[0])
	}
	if err := old.in(c, 0).alter("remote.log.restore=done"); err == nil {
		t.Fatal("the restore can be ended by hand, although a group lacks its offsets")
	}
	_, err = other.admin.DeleteTopic(kit.Context(t), old.name)
	kit.Must(t, err)
	c.tiered(t, 1, "restore --execute", `group "early": it has members`)
	member.Close()

	c.crash()
	c.broker(1).Restart(t)
	c.tiered(t, 0, "check", "The restore of topic events has not ended")
	c.awaitBackup(t)
	var plan restore.Plan
	kit.Must(t, json.Unmarshal([]byte(c.tiered(t, 0, "restore --execute --output json")), &plan))
	if !plan.Executed || plan.Schemas != nil || !plan.Topics[0].Begun || plan.BackupAt.IsZero() || plan.BackupAt.After(lostAt) {
		t.Errorf("the plan is %+v, want it to end what was begun, from a backup of before %v", plan, lostAt)
	}
	events := old.in(c, copiedEnd)
	events.fill(2)
	events.wantRecordsFrom(0)
	events.wantCommitted("early", 30)
}

// TestRestoreOnS3WithTLSAndACLs restores topics from S3 into a cluster set up by `gregor secure`.
// Its brokers have only the permissions that a broker needs.
func TestRestoreOnS3WithTLSAndACLs(t *testing.T) {
	kit.SoakOnly(t)
	onlyOurs(t)
	s3 := seaweed.Start(t)
	lost := startSecured(t, s3)
	lost.newSchemasTopic(t, "int")
	old := lost.newTopic(t, "secret", firstTwo)
	old.offload()
	old.commit("readers", 30)

	c := startSecured(t, s3)
	properties := filepath.Join(t.TempDir(), "store.properties")
	kit.Must(t, os.WriteFile(properties, []byte(strings.Join(c.store.pluginSettings(), "\n")), 0o600))
	kit.Eventually(t, func() error {
		if plan := c.tiered(t, 0, "restore --config "+properties); !strings.Contains(plan, "those of 1 group") {
			return errors.New(plan)
		}
		return nil
	})
	lost.crash()
	c.tiered(t, 0, "restore --execute --config "+properties, "Restored 1 topic and the schemas")
	restored := old.in(c, copiedEnd)
	restored.wantRecordsFrom(0)
	restored.wantCommitted("readers", 30)
	c.tiered(t, 0, "check --verify --config "+properties, "4 segments read")
}
