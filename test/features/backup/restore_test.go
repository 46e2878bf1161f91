package backup

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestAClusterOfThreeComesBackInOneNode(t *testing.T) {
	t.Parallel()
	source, target, s := startThree(t, "log.retention.hours=1000", "min.insync.replicas=2"), start(t), newStore(t)
	source.Run("topics --create --topic orders --partitions 3 --config max.message.bytes=2000000 --config deletion.protection=true")
	client := source.Client(kgo.ProducerBatchMaxBytes(2_000_000))
	for i := range 30 {
		kit.Produce(t, client, &kgo.Record{Topic: "orders", Partition: int32(i % 2), Value: fmt.Append(nil, i)})
	}
	for _, topic := range []string{"trimmed", "emptied", "unused", "a.gregor-upload-b"} {
		source.Run("topics --create --topic " + topic)
	}
	// One batch, in the middle of which the log starts.
	kit.Produce(t, source.Client(kgo.ProducerLinger(time.Second)), kit.NewRecord("trimmed", "a"), kit.NewRecord("trimmed", "b"),
		kit.NewRecord("trimmed", "c"))
	source.DeleteBelow("trimmed", 1)
	source.Produce("emptied", "a b")
	source.DeleteBelow("emptied", 2)
	source.Produce("a.gregor-upload-b", "a")
	source.commit("billing", "orders", 4)
	source.commit("hasty", "trimmed", 1000)
	source.Run("share-groups --reset-offsets --group workers --topic trimmed --to-earliest --execute")
	source.Run("configs --alter --entity-type groups --entity-name workers --add-config share.record.lock.duration.ms=20000")
	source.Run("configs --alter --entity-type clients --entity-name app --add-config producer_byte_rate=5000000")
	if g := source.backUp(s); len(g.Missing) > 0 {
		t.Errorf("the backup lacks %q, want nothing", g.Missing)
	}

	target.Run("backup restore"+s.from, "fewer replicas", "Nothing was changed. Add --execute to restore 5 topics.")
	if topics := target.Stdout("topics --list"); strings.TrimSpace(topics) != "" {
		t.Fatalf("a plan has created %q", topics)
	}
	target.restore(s, "", "Restored 5 topics.")
	for _, topic := range []string{"orders", "trimmed", "a.gregor-upload-b"} {
		if got, want := target.records(topic), source.records(topic); len(want) == 0 || !reflect.DeepEqual(got, want) {
			t.Errorf("topic %s has %v, want %v", topic, got, want)
		}
	}
	target.Produce("emptied", "c")
	target.wantRecords("emptied", "2:c")
	if billing, hasty := target.position("billing", "orders"), target.position("hasty", "trimmed"); billing != 4 || hasty != 3 {
		t.Errorf("the groups are at %d and %d, want 4, and the end 3", billing, hasty)
	}
	target.Run("share-groups --describe --group workers", "trimmed")
	target.Run("export", "retention.ms: 3600000000", "max.message.bytes: 2000000", "deletion.protection: true",
		"share.record.lock.duration.ms: 20000", "producer_byte_rate: 5000000")
	if exported := target.Stdout("export"); strings.Contains(exported, "segment.bytes") {
		t.Errorf("a default that both clusters share has become a setting:\n%s", exported)
	}

	t.Log("the restored cluster can be saved and restored again, into three nodes")
	again := newStore(t)
	target.backUp(again)
	source.restore(again, "--topics orders --as copy --replication-factor 3")
	source.wantRecords("copy", source.text("orders"))
}

func TestADeletedTopicComesBackIntoARunningCluster(t *testing.T) {
	t.Parallel()
	c, s := start(t), newStore(t)
	c.Run("topics --create --topic orders")
	c.Run("topics --create --topic other")
	c.Produce("orders", "a b")
	c.commit("billing", "orders", 1)
	first := c.backUp(s)
	c.Produce("orders", "c")
	c.commit("billing", "orders", 2)
	c.backUp(s)

	c.Fails("backup restore --execute"+s.from, "already has topics orders, other", "Nothing was changed.")
	c.Fails("backup restore --execute --topics orders --as other"+s.from, "already has topic other")
	c.Fails("backup restore --execute --topics o.* --as both"+s.from, "exactly one topic")
	c.Fails("backup restore --execute --topics order"+s.from, "must match a whole name")
	c.Fails("backup restore --execute --at 2020-01-01T00:00:00Z"+s.from, "the first is from "+first.At[:19])
	c.restore(s, "--topics orders --as before --at "+first.At)
	c.wantRecords("before", "0:a 1:b")
	if at := c.position("billing", "orders"); at != 2 {
		t.Errorf("a restore under another name has moved the group to %d, want it at 2", at)
	}

	t.Log("the generations after the deletion do not hide the topic")
	c.Run("topics --delete --topic orders")
	c.backUp(s)
	member := c.Client(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("before"))
	member.PollFetches(kit.Context(t))
	c.Fails("backup restore --execute --topics orders"+s.from, `group "billing"`, "Stop the consumers")
	member.Close()
	c.restore(s, "--topics orders", "Restored 1 topic.")
	c.Produce("orders", "d")
	c.restore(s, "--topics orders", "Restored 0 topics.")
	c.wantRecords("orders", "0:a 1:b 2:c 3:d")
	if at := c.position("billing", "orders"); at != 2 {
		t.Errorf("the group is at %d, want 2", at)
	}
}

func TestTheBackupOfANewClusterDoesNotHideTheOldOne(t *testing.T) {
	t.Parallel()
	source, target, s := start(t), start(t), newStore(t)
	source.Run("topics --create --topic orders")
	source.Run("topics --create --topic payments")
	source.Produce("orders", "a")
	source.backUp(s)
	source.backUp(s, "--topics payments")
	target.Run("topics --create --topic early")
	target.backUp(s)
	target.restore(s, "", "has only some topics", "Restored 2 topics.")
	target.wantRecords("orders", "0:a")
}

func TestOnlyAConfirmedRetentionDeletesRestoredRecords(t *testing.T) {
	t.Parallel()
	source, target, s := start(t, "log.retention.check.interval.ms=3600000"), start(t, "log.retention.ms=1"), newStore(t)
	client := source.Client()
	for topic, limit := range map[string]string{"old": "retention.ms=3600000", "large": "retention.bytes=1", "young": "segment.ms=999999"} {
		source.Run("topics --create --config " + limit + " --topic " + topic)
		kit.Produce(t, client, &kgo.Record{Topic: topic, Value: []byte("a"), Timestamp: time.Now().Add(-2 * time.Hour)})
	}
	source.backUp(s)

	target.restore(s, "", "Topic old gets retention.ms=-1", "--topic old --add-config retention.ms=3600000",
		"Topic large gets retention.bytes=-1")
	target.Run("configs --describe --topic young", "retention.ms=604800000")
	for topic, consent := range map[string]string{"agreed": "--expired delete", "chosen": "--set retention.ms=60000"} {
		target.restore(s, "--topics old --as "+topic+" "+consent)
		target.Await("get-offsets --time earliest --topic "+topic, topic+":0:1")
	}
	for _, topic := range []string{"old", "large", "young"} {
		target.wantRecords(topic, "0:a")
	}
}

func TestDamagedObjectsAreRefusedByName(t *testing.T) {
	t.Parallel()
	source, target, s := start(t), start(t), newStore(t)
	source.Run("topics --create --topic orders")
	source.Run("topics --create --topic sound")
	source.Produce("sound", "s")
	for _, word := range []string{"a", "b", "c"} {
		source.Produce("orders", word)
		source.backUp(s)
	}
	path := s.objects("/orders/")[1]
	name := path[strings.LastIndexAny(path, `/\`)+1:]
	intact := kit.MustGet(os.ReadFile(path))
	s.run(0, "verify", "Checked 3 generations with 7 objects")

	t.Log("a missing or shortened object is found before any change")
	kit.Must(t, os.Remove(path))
	s.run(1, "verify", name[:20]+"* is missing, with the offsets 1 to 1 of orders-0")
	target.Fails("backup restore --execute"+s.from, name[:20], "Nothing was changed.")
	kit.Must(t, os.WriteFile(path, intact[:len(intact)-1], 0o600))
	s.run(1, "verify", name)
	target.Fails("backup restore --execute"+s.from, name, "Nothing was changed.")

	t.Log("the next backup copies it again")
	source.backUp(s)
	s.run(0, "verify")

	t.Log("a changed leader epoch, which no batch's checksum covers, keeps its topic closed")
	damaged := slices.Clone(intact)
	damaged[15]++
	kit.Must(t, os.WriteFile(path, damaged, 0o600))
	s.run(1, "verify", name)
	target.Fails("backup restore --execute"+s.from, name, "the restore of topic orders has not ended")
	target.wantRecords("sound", "0:s")
	if err := target.Client().ProduceSync(kit.Context(t), kit.NewRecord("orders", "x")).FirstErr(); err == nil {
		t.Error("a half-restored topic has taken a record")
	}
	if g := target.backUp(newStore(t)); !strings.Contains(fmt.Sprint(g.Missing), "topic orders, whose restore has not ended") {
		t.Errorf("a backup of that cluster lacks %q, want the unfinished topic", g.Missing)
	}

	t.Log("with the object back, the restore goes on in its own generation")
	kit.Must(t, os.WriteFile(path, intact, 0o600))
	source.Produce("orders", "d")
	source.backUp(s)
	target.restore(s, "", "Restored 1 topic.")
	target.wantRecords("orders", "0:a 1:b 2:c")

	t.Log("a damaged generation is not passed over")
	generations := s.objects("/generations/")
	newest := generations[len(generations)-1]
	kit.Must(t, os.WriteFile(newest, []byte("x"), 0o600))
	name = newest[strings.LastIndexAny(newest, `/\`)+1:]
	target.Fails("backup restore --topics orders --as again"+s.from, name, "--at")
	s.run(1, "list", name)
	s.run(1, "prune --keep 0s --execute", name)
	if left := len(s.objects("/generations/")); left != len(generations) {
		t.Errorf("a prune has left %d of %d generations although the newest is damaged", left, len(generations))
	}
}

// startRegistry starts a node with a schema registry, and returns a function that calls it.
func startRegistry(t *testing.T) (*cluster, func(path, schema string) string) {
	url := fmt.Sprint("http://localhost:", kit.FreePort(t))
	return start(t, "schema.registry.listener="+url), func(path, schema string) (answer string) {
		kit.Eventually(t, func() error {
			req := kit.MustGet(http.NewRequest(http.MethodGet, url+path, nil))
			if schema != "" {
				req = kit.MustGet(http.NewRequest(http.MethodPost, url+path, strings.NewReader(fmt.Sprintf(`{"schema":%q}`, schema))))
				req.Header.Set("Content-Type", "application/json")
			}
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			answer = string(kit.MustGet(io.ReadAll(resp.Body)))
			if resp.StatusCode != http.StatusOK {
				return fmt.Errorf("%s: %s", path, answer)
			}
			return nil
		})
		return answer
	}
}

func TestSchemasComeAlongWithAnyTopic(t *testing.T) {
	t.Parallel()
	source, atSource := startRegistry(t)
	target, atTarget := startRegistry(t)
	other, atOther := startRegistry(t)
	s := newStore(t)
	atSource("/subjects/orders-value/versions", `"int"`)
	atOther("/subjects/own-value/versions", `"long"`)
	source.Run("topics --create --topic orders")
	source.Run("configs --alter --topic orders --add-config confluent.value.schema.validation=true")
	source.backUp(s, "--topics orders")

	atTarget("/subjects", "")
	target.restore(s, "", "_schemas", "Restored 2 topics.")
	if got := atTarget("/schemas/ids/1", ""); !strings.Contains(got, "int") {
		t.Errorf("schema 1 is %s, want int", got)
	}
	if got := atTarget("/subjects/new-value/versions", `"string"`); strings.Contains(got, `"id":1}`) {
		t.Errorf("a new schema got %s, which a restored one has", got)
	}

	t.Log("a cluster that has these schemas keeps them, and one with others refuses")
	source.backUp(s, "--topics orders")
	source.restore(s, "--topics orders --as copy", "Restored 1 topic.")
	target.restore(s, "--topics orders --as copy", "Restored 1 topic.")
	other.Fails("backup restore --execute"+s.from, "other schemas", "--no-schemas")
	other.restore(s, "--no-schemas", "Restored 1 topic.")
	if got := atOther("/schemas/ids/1", ""); !strings.Contains(got, "long") {
		t.Errorf("the cluster's own schema 1 is %s, want long", got)
	}
}

func TestATieredTopicOutlastsItsSegments(t *testing.T) {
	t.Parallel()
	remote := newStore(t)
	tiering := []string{
		"remote.log.storage.system.enable=true", "remote.log.storage.url=" + kit.FileURL(remote.dir),
		"remote.log.manager.task.interval.ms=50",
	}
	source, target := start(t, tiering...), start(t)
	source.Run("topics --create --topic events --config remote.storage.enable=true --config segment.ms=1 --config local.retention.ms=1")
	var want []string
	for i := range 5 {
		source.Produce("events", fmt.Sprint(i))
		want = append(want, fmt.Sprintf("%d:%d", i, i))
	}
	source.Await("get-offsets --topic events --time earliest-local", "events:0:5")

	t.Log("without a backup, the commands read what tiered storage has saved")
	kit.Eventually(t, func() error {
		_, err := kit.TryTool(t, "", strings.Fields("backup list"+remote.from), 0, "store of tiered storage", "COPIED-OFFSETS")
		return err
	})

	target.Fails("backup restore --execute"+remote.from, "the brokers must run with it")
	source.Run("backup restore"+remote.from, "store of tiered storage", "nothing to restore")

	t.Log("a backup may share the store, and keeps the records that the cluster deletes there")
	source.backUp(remote)
	source.Run("tiered check", "Orphans: 0.")
	source.DeleteBelow("events", 5)
	kit.Until(t, "the tiered segments are gone", func() bool { return len(remote.objects(".log")) == 0 })
	target.restore(remote, "", "no tiered storage")
	target.wantRecords("events", strings.Join(want, " "))
	source.restore(remote, "--topics events --as again")
	source.Await("get-offsets --topic again --time earliest-local", "again:0:5")
	source.wantRecords("again", strings.Join(want, " "))
}

func TestTheAuditLogOfTheNewClusterIsNoObstacle(t *testing.T) {
	t.Parallel()
	source, target, s := start(t, "audit.log.topic=audit"), start(t, "audit.log.topic=audit"), newStore(t)
	source.Run("topics --create --topic orders")
	target.Run("topics --create --topic early")
	for _, c := range []*cluster{source, target} {
		c.Await("consume audit", "CreateTopics")
	}
	source.backUp(s)
	target.restore(s, "", "Topic audit is left out", "Restored 1 topic.")
	target.restore(s, "--topics audit --as old-audit")
	target.Run("consume old-audit", "orders")
}

func TestARestoreNeverGuessesAmongClusters(t *testing.T) {
	t.Parallel()
	a, b, successor, s := start(t), start(t), start(t), newStore(t)
	for c, word := range map[*cluster]string{a: "a", b: "b"} {
		c.Run("topics --create --topic orders")
		c.Run("topics --create --topic older")
		c.Produce("orders", word)
		c.backUp(s)
	}
	idOfA := kit.MustGet(a.Admin().BrokerMetadata(kit.Context(t))).Cluster
	a.Run("topics --delete --topic older")
	a.backUp(s)
	a.Run("topics --delete --topic orders")
	a.Fails("backup restore --execute --topics orders"+s.from, "--cluster", idOfA)
	a.restore(s, "--topics orders|older --cluster="+idOfA, "Only older generations have topic older")
	a.wantRecords("orders", "0:a")

	t.Log("a cluster that was restored from the last generation of another one takes its place")
	s = newStore(t)
	b.backUp(s)
	successor.restore(s, "--topics older")
	successor.backUp(s)
	a.Fails("backup restore"+s.from, "--cluster")
	successor.restore(s, "")
	successor.Produce("orders", "later")
	successor.backUp(s)
	successor.restore(s, "--topics orders --as copy")
	successor.wantRecords("copy", "0:b 1:later")
}

func TestATopicWithMorePartitionsThanOneRequestCreates(t *testing.T) {
	kit.SoakOnly(t)
	source, target, s := start(t), start(t), newStore(t)
	source.Run("topics --create --topic wide --partitions 6000")
	source.Run("topics --alter --topic wide --partitions 10500")
	kit.Produce(t, source.Client(), &kgo.Record{Topic: "wide", Partition: 10499, Value: []byte("last")})
	source.backUp(s)
	target.restore(s, "")
	target.Run("consume wide --partition 10499", "last")
}
