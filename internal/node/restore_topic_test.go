package node

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/mirror"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// topicRestore does to a topic of one partition what gregor backup restore does.
type topicRestore struct {
	t      *testing.T
	client *kgo.Client
	backupwire.Restore
}

const restoreLabel = "generation 1"

func createRestored(t *testing.T, client *kgo.Client, name string, replicas int16, settings map[string]string) error {
	all := map[string]string{config.MirrorKey: backupwire.NewTopicSetting(restoreLabel, 7)}
	maps.Copy(all, settings)
	topic := request.NewTopic(name, 1, replicas, all)
	_, err := request.CreateTopic(kit.Context(t), client, request.NewCreateTopic(topic, kit.Patience), request.Answer)
	return err
}

func beginRestore(t *testing.T, client *kgo.Client, name string, replicas int16, settings map[string]string) *topicRestore {
	t.Helper()
	kit.Must(t, createRestored(t, client, name, replicas, settings))
	return findRestore(t, client, name)
}

func findRestore(t *testing.T, client *kgo.Client, name string) *topicRestore {
	t.Helper()
	r := &topicRestore{t: t, client: client}
	kit.Eventually(t, func() error {
		all, err := backupwire.Restores(kit.Context(t), client)
		at := slices.IndexFunc(all, func(r backupwire.Restore) bool { return r.Topic == name })
		if at < 0 {
			return fmt.Errorf("topic %s is not among the restores %v: %v", name, all, err)
		}
		r.Restore = all[at]
		return nil
	})
	return r
}

func (r *topicRestore) leader() (int32, error) {
	resp, err := request.Metadata(kit.Context(r.t), r.client, r.Topic)
	if err != nil || len(resp.Topics[0].Partitions) == 0 {
		return -1, request.Transient(fmt.Errorf("topic %s has no leader: %v", r.Topic, err))
	}
	return resp.Topics[0].Partitions[0].Leader, nil
}

func (r *topicRestore) tryAppend(from, start int64, batches ...[]byte) (end int64, err error) {
	ctx := kit.Context(r.t)
	err = request.Retry(ctx, kit.Patience, func() error {
		leader, err := r.leader()
		if err == nil {
			topic := request.Topic{Name: r.Topic, ID: r.ID}
			end, err = backupwire.Append(ctx, r.client.Broker(int(leader)), topic, 0, r.Label, from, slices.Concat(batches...), start)
		}
		return err
	})
	return end, err
}

func (r *topicRestore) append(from, start, wantEnd int64, batches ...[]byte) {
	r.t.Helper()
	if end, err := r.tryAppend(from, start, batches...); err != nil || end != wantEnd {
		r.t.Fatalf("the log ends at %d, want %d: %v", end, wantEnd, err)
	}
}

func (r *topicRestore) step(states ...backupwire.State) {
	r.t.Helper()
	ctx, all := kit.Context(r.t), []backupwire.Restore{r.Restore}
	for _, state := range states {
		kit.Must(r.t, request.Retry(ctx, kit.Patience, func() error { return backupwire.Step(ctx, r.client, all, state) }))
		kit.Must(r.t, request.Retry(ctx, kit.Patience, func() error {
			var brokers []kmsg.Requestor
			for _, b := range r.client.DiscoveredBrokers() {
				brokers = append(brokers, b)
			}
			return backupwire.Obeyed(ctx, brokers, all, state)
		}))
	}
}

func (r *topicRestore) finish() {
	r.t.Helper()
	r.step(backupwire.Stopped, backupwire.Open)
}

func (r *topicRestore) listOffset(timestamp int64) (int64, error) {
	leader := kit.MustGet(r.leader())
	return request.ListOffset(kit.Context(r.t), r.client.Broker(int(leader)), ident.TopicPartition{Topic: r.Topic}, -1, timestamp)
}

// wantRecords checks what a read_committed consumer sees, given as "OFFSET:VALUE ...".
func (r *topicRestore) wantRecords(addr, want string) {
	r.t.Helper()
	consumer := kit.Client(r.t, addr, kgo.ConsumeTopics(r.Topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer consumer.Close()
	var got []string
	for len(got) < len(strings.Fields(want)) {
		fetches := consumer.PollFetches(kit.Context(r.t))
		if err := fetches.Err(); err != nil {
			r.t.Fatalf("got %v, want %s: %v", got, want, err)
		}
		fetches.EachRecord(func(r *kgo.Record) { got = append(got, fmt.Sprintf("%d:%s", r.Offset, r.Value)) })
	}
	if strings.Join(got, " ") != want {
		r.t.Errorf("got the records %v, want %s", got, want)
	}
}

// savedBatch returns a batch of the year 2001 whose records all have one key. Unless producer is 0,
// it belongs to a transaction.
func savedBatch(offset, producer int64, values ...string) []byte {
	o := record.BuilderOptions{BaseOffset: offset, LeaderEpoch: 7}
	if producer != 0 {
		o.Producer = &record.Producer{ID: producer}
		o.Transactional = true
	}
	builder := record.NewBuilder(o)
	for _, value := range values {
		builder.Append(1e12, []byte("key"), []byte(value))
	}
	return builder.Build()
}

func savedCommit(offset, producer int64) []byte {
	builder := record.NewBuilder(record.BuilderOptions{
		BaseOffset: offset, Producer: &record.Producer{ID: producer}, Transactional: true, Control: true,
	})
	builder.Append(1e12, record.AppendControlKey(nil, record.ControlCommit), make([]byte, 6))
	return builder.Build()
}

func wantError(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestARestoredTopicIsClosedUntilItIsWhole(t *testing.T) {
	t.Parallel()
	for _, isOnZooKeeper := range []bool{false, true} {
		var props []string
		if isOnZooKeeper {
			props = []string{startZooKeeper(t).connect(), "broker.id=1", "offsets.topic.replication.factor=1"}
		}
		n := run(t, t.TempDir(), props...)
		client, ctx := kit.Client(t, n.Addr("")), kit.Context(t)
		admin := kadm.NewClient(client)
		newProducerID := func() int64 {
			return kit.MustGet(kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, client)).ProducerID
		}
		earlierID := newProducerID()
		r := beginRestore(t, client, "orders", 1, map[string]string{"max.message.bytes": "200", "retention.ms": "-1"})
		r.append(0, 0, 0)
		r.append(0, 4, 9, savedBatch(3, 0, "deleted", "a"), savedBatch(7, 1, "b"), savedCommit(8, 1))
		r.append(9, 4, 11, savedBatch(9, 2, strings.Repeat("open", 1<<20)), savedBatch(10, 0, "c"))

		err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr()
		wantError(t, "a producer", err, kerr.PolicyViolation)
		_, err = r.listOffset(request.Latest)
		wantError(t, "a consumer", err, kerr.NotLeaderForPartition)
		if !slices.ContainsFunc(n.Problems(), func(p health.Problem) bool { return p.Kind == health.RestoreUnfinished }) {
			t.Errorf("the restore is not among the problems %v", n.Problems())
		}
		if status := kit.MustGet(mirror.Ask(ctx, client, mirror.Question{Kind: mirror.AskStatus})); len(status.Mirrors) > 0 {
			t.Errorf("the restore is reported as a mirror: %+v", status.Mirrors)
		}

		r.step(backupwire.Stopped)
		_, err = r.tryAppend(11, 0, savedBatch(20, 0, "late"))
		wantError(t, "an append after the stop", err, kerr.PolicyViolation)
		offsets := kadm.Offsets{}
		offsets.Add(kadm.Offset{Topic: "orders", At: 7, LeaderEpoch: -1})
		kit.Eventually(t, func() error { return admin.CommitAllOffsets(ctx, "readers", offsets) })
		share := kmsg.AlterShareGroupOffsetsRequest{GroupID: "sharers", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
			Topic: "orders", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: 7}},
		}}}
		kit.Eventually(t, func() error {
			if isOnZooKeeper {
				return nil
			}
			resp, err := share.RequestWith(ctx, client)
			if err != nil || resp.ErrorCode != 0 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
				return fmt.Errorf("the share group's offset is refused: %+v, %v", resp, err)
			}
			return nil
		})

		r.step(backupwire.Open, backupwire.Stopped, backupwire.Open)
		kit.Produce(t, kit.Client(t, n.Addr("")), &kgo.Record{Topic: "orders", Value: []byte("new")})
		r.wantRecords(n.Addr(""), "4:a 7:b 10:c 12:new")
		if id := newProducerID(); id < earlierID+1e6 {
			t.Errorf("the producer id %d follows %d, and may be one of the backup", id, earlierID)
		}
	}
}

func TestARestoreSkipsRepeatsAndRefusesWhatDoesNotFit(t *testing.T) {
	t.Parallel()
	n := run(t, t.TempDir())
	client := kit.Client(t, n.Addr(""))
	r := beginRestore(t, client, "orders", 1, map[string]string{"deletion.protection": "true", "retention.ms": "-1"})
	r.append(100, 100, 100)
	r.append(100, 100, 102, savedBatch(100, 0, "a", "b"))
	r.append(100, 101, 103, savedBatch(100, 0, "a", "b"), savedBatch(102, 0, "c"))
	if end, err := r.tryAppend(110, 101, savedBatch(110, 0, "after a lost tail")); end != 103 || !errors.Is(err, backupwire.ErrBehind) {
		t.Errorf("after a lost tail the end is %d, want 103 and ErrBehind: %v", end, err)
	}
	damaged := savedBatch(103, 0, "damaged")
	damaged[len(damaged)-2]++
	large := strings.Repeat("x", backupwire.MaxAppendBytes)
	for what, c := range map[string]struct {
		batches [][]byte
		want    error
	}{
		"a wrong checksum":       {[][]byte{damaged}, kerr.CorruptMessage},
		"half a batch":           {[][]byte{damaged[:30]}, kerr.InvalidRecord},
		"a batch across the end": {[][]byte{savedBatch(102, 0, "c", "d")}, kerr.InvalidRecord},
		"a wrong order":          {[][]byte{savedBatch(105, 0, "e"), savedBatch(104, 0, "d")}, kerr.InvalidRecord},
		"too many bytes":         {[][]byte{savedBatch(104, 0, large), savedBatch(105, 0, "e")}, kerr.RecordListTooLarge},
	} {
		_, err := r.tryAppend(103, 0, c.batches...)
		wantError(t, what, err, c.want)
	}
	other := *r
	other.Label = "generation 2"
	_, err := other.tryAppend(0, 0, savedBatch(103, 0, "of another backup"))
	wantError(t, "another label", err, kerr.PolicyViolation)
	r.finish()
	r.wantRecords(n.Addr(""), "101:b 102:c")
}

func TestARestoreGoesOnAfterAnElectionAndARestart(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.run()
	kit.Eventually(t, func() error { return kit.Whole(kit.Context(t), kadm.NewClient(c.client()), 3) })
	r := beginRestore(t, c.client(), "orders", 3, map[string]string{"retention.ms": "-1"})
	r.append(0, 0, 3, savedBatch(0, 0, "a"), savedBatch(1, 1, "b"), savedBatch(2, 2, "open"))
	c.stop(int(kit.MustGet(r.leader())))
	r.append(3, 0, 4, savedCommit(3, 1))
	for id := range 3 {
		if c.nodes[id] != nil {
			c.stop(id + 1)
		}
	}
	c.run()
	r = findRestore(t, c.client(), "orders")
	r.append(0, 0, 4)
	r.append(4, 0, 10, savedBatch(9, 0, "c"))
	r.finish()
	c.stop(int(kit.MustGet(r.leader())))
	running := c.nodes[slices.IndexFunc(c.nodes, func(n *Node) bool { return n != nil })]
	r.wantRecords(running.Addr(""), "0:a 1:b 9:c")
}

func TestRetentionAndCompactionWaitForTheEndOfARestore(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := run(t, dir, "log.retention.check.interval.ms=20", "log.initial.task.delay.ms=0", "log.cleaner.backoff.ms=20",
		"remote.log.storage.url="+kit.FileURL(t.TempDir()), "remote.log.manager.task.interval.ms=20",
		"rlmm.config.remote.log.metadata.topic.num.partitions=1", "rlmm.config.remote.log.metadata.topic.replication.factor=1")
	client := kit.Client(t, n.Addr(""))
	segments := func(topic string) int {
		return len(kit.MustGet(filepath.Glob(filepath.Join(dir, topic+"-0", "*.log"))))
	}
	fill := func(topic string, settings map[string]string) *topicRestore {
		settings["internal.segment.bytes"] = "100"
		r := beginRestore(t, client, topic, 1, settings)
		r.append(0, 0, 4, savedBatch(0, 0, "a"), savedBatch(1, 0, "b"), savedBatch(2, 0, "c"), savedBatch(3, 0, "d"))
		return r
	}
	isCompacted := func(topic string) bool {
		return segmentBytes(t, filepath.Join(dir, topic+"-0")) < 4*int64(len(savedBatch(0, 0, "a")))
	}
	compacted := fill("compacted", map[string]string{"cleanup.policy": "compact"})
	expiring := fill("expiring", map[string]string{})
	tiered := fill("tiered", map[string]string{"remote.storage.enable": "true"})
	// Opened twins show that the cleaner and retention have looked at the logs since.
	fill("compacted-twin", map[string]string{"cleanup.policy": "compact"}).finish()
	fill("expiring-twin", map[string]string{}).finish()
	kit.Until(t, "the twins are cleaned", func() bool { return isCompacted("compacted-twin") && segments("expiring-twin") == 1 })
	kit.Until(t, "the tiered topic has left the disk", func() bool { return segments("tiered") == 1 })
	if isCompacted(compacted.Topic) || segments(expiring.Topic) != 4 {
		t.Error("a topic has lost records before the end of its restore")
	}
	edits := request.ConfigEdits{"tiered": {request.SetConfig("retention.ms", "-1")}}
	forever := request.NewAlterConfigs(kmsg.ConfigResourceTypeTopic, edits)
	kit.Must(t, request.AlterConfigs(kit.Context(t), client, forever, request.Answer))
	tiered.append(4, 0, 6, savedBatch(4, 1, "open"), savedBatch(5, 0, "e"))
	tiered.finish()
	tiered.wantRecords(n.Addr(""), "0:a 1:b 2:c 3:d 5:e")
}

func TestARegistryServesRestoredSchemas(t *testing.T) {
	t.Parallel()
	for _, before := range []string{"no topic", "an empty topic", "a topic with a setting"} {
		n := run(t, t.TempDir(), "schema.registry.listener=http://127.0.0.1:0")
		client, ctx := kit.Client(t, n.Addr("")), kit.Context(t)
		call := func(method, path, body string) string {
			req := kit.MustGet(http.NewRequestWithContext(ctx, method, n.RegistryURL()+path, strings.NewReader(body)))
			req.Header.Set("Content-Type", "application/json")
			resp := kit.MustGet((&http.Client{Timeout: kit.Patience}).Do(req))
			defer resp.Body.Close()
			return string(bytes.TrimSpace(kit.MustGet(io.ReadAll(resp.Body))))
		}
		take := func(label string) error {
			topic := request.Topic{Name: "_schemas", ID: n.Image().Topic("_schemas").ID}
			return backupwire.TakeSchemasTopic(ctx, client, topic, label, 7)
		}
		switch before {
		case "an empty topic":
			kit.CreateTopic(t, n.Addr(""), "_schemas", 1, "cleanup.policy", "compact")
		case "a topic with a setting":
			call("PUT", "/config", `{"compatibility":"FULL"}`)
		}
		call("GET", "/subjects", "")
		if before == "no topic" {
			kit.Must(t, createRestored(t, client, "_schemas", 1, map[string]string{"cleanup.policy": "compact"}))
		} else {
			kit.Must(t, take(restoreLabel))
			kit.Must(t, take(restoreLabel))
		}
		r := findRestore(t, client, "_schemas")
		builder := record.NewBuilder(record.BuilderOptions{})
		builder.Append(time.Now().UnixMilli(), []byte(`{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}`),
			[]byte(`{"subject":"s","version":1,"id":41,"schema":"\"int\"","deleted":false}`))
		r.append(0, 0, 1, builder.Build())
		r.finish()
		kit.AwaitText(t, func() string { return call("GET", "/schemas/ids/41", "") }, "int")
		var created struct{ ID int }
		answer := call("POST", "/subjects/new/versions", `{"schema":"\"long\""}`)
		if json.Unmarshal([]byte(answer), &created) != nil || created.ID < 1000 {
			t.Errorf("with %s, a new schema gets %s, want an id far above those that the saved cluster may have given", before, answer)
		}
		wantError(t, "taking a topic with schemas", take("generation 2"), kerr.TopicAlreadyExists)
		wantError(t, "a delayed request", take(restoreLabel), kerr.PolicyViolation)
		if slices.ContainsFunc(n.Problems(), func(p health.Problem) bool { return p.Kind == health.SchemasLost }) {
			t.Errorf("with %s, the node has the problems %v", before, n.Problems())
		}
	}
}

func TestARestoredLogIsOnDiskAfterTheLastAppend(t *testing.T) {
	n := run(t, t.TempDir())
	r := beginRestore(t, kit.Client(t, n.Addr("")), "orders", 1, nil)
	r.append(0, 0, 5, record.EmptyBatch(4, time.Now().UnixMilli()))
	r.append(5, 0, 5)
	if durable := kit.MustGet(n.broker.replicas.PartitionByID(r.ID, 0)).Log().RecoveryPoint(); durable != 5 {
		t.Errorf("the log is on disk up to offset %d, want 5", durable)
	}
}
