package e2e

import (
	"archive/zip"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// awaitDoctor runs gregor doctor until its report matches all patterns, and returns its exit code.
// Patterns must not depend on the disks and file limits of the machine.
func awaitDoctor(t *testing.T, addrs []string, patterns ...string) (code int) {
	t.Helper()
	kit.Eventually(t, func() error {
		result := kit.Tool(kit.Context(t), t, "", "doctor", "--bootstrap-server", strings.Join(addrs, ","), "--interval-ms", "200")
		code = result.Code
		for _, pattern := range patterns {
			if !regexp.MustCompile("(?m)" + pattern).MatchString(result.Stdout) {
				return fmt.Errorf("no %q in\n%s%s", pattern, result.Stdout, result.Stderr)
			}
		}
		return nil
	})
	return code
}

func TestDoctorIsContentWithUp(t *testing.T) {
	if kit.Apache() {
		t.Skip("of our command")
	}
	up := startUp(t, "--data", t.TempDir(), "--port", "0")
	kit.AwaitText(t, up.Out.String, "Ctrl-C ends")
	addr := kit.AwaitMatch(t, up.Out.String, `--bootstrap-server (\S+)`)[1]
	kit.CreateTopic(t, addr, "t", 1)
	var patterns []string
	for check := range strings.FieldsSeq(
		"listeners fenced-brokers quorum health offline-partitions replicas min-insync-replicas groups transactions settings clocks") {
		patterns = append(patterns, "^"+check+" +ok$")
	}
	awaitDoctor(t, []string{addr}, patterns...)
}

func TestDoctorFindsKilledBroker(t *testing.T) {
	c := startCluster(t)
	cl := clusterClient(t, c)
	for topic, replicas := range map[string]int16{"one": 1, "three": 3} {
		settings := map[string]*string{"min.insync.replicas": new(fmt.Sprint(replicas))}
		if _, err := kadm.NewClient(cl).CreateTopic(kit.Context(t), 3, replicas, settings, topic); err != nil {
			t.Fatal(err)
		}
	}
	awaitDoctor(t, c.Addrs(), "3 brokers, 2 topics", "^listeners +ok", "^fenced-brokers +ok", "^quorum +ok", "^offline-partitions +ok",
		"^replicas +ok", "^groups +ok", "^transactions +ok", "^settings +ok", "^clocks +not checked")

	c.Node(1).Kill()
	code := awaitDoctor(t, c.Addrs(), "Broker 1 cannot be reached",
		"Broker 1 is fenced", "Affected: controller 1$", "1 partition without a leader",
		"Broker 1 is out of sync in 3 partitions", "3 partitions below min.insync.replicas", "^groups +not checked")
	if code != 3 {
		t.Errorf("exit code %d, want 3", code)
	}
}

func TestDoctorSeesGroupsAndTransactions(t *testing.T) {
	s := kit.Start(t, kit.Options{Ours: true, Extra: []string{
		"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1", "transaction.state.log.num.partitions=1",
		"share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1",
		"share.coordinator.state.topic.num.partitions=1", "offsets.topic.num.partitions=1",
		"group.share.min.heartbeat.interval.ms=100", "group.share.heartbeat.interval.ms=100",
	}})
	kit.CreateTopic(t, s.Addr, "t", 1)
	kit.Produce(t, kit.Client(t, s.Addr), &kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t"})
	for name, options := range map[string][]kgo.Opt{"old": nil, "new": {kgo.ServerSideBalancer()}} {
		member := kit.Client(t, s.Addr, append(options, kgo.ConsumerGroup(name), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())...)
		if err := member.CommitRecords(kit.Context(t), member.PollRecords(kit.Context(t), 1).Records()...); err != nil {
			t.Fatal(err)
		}
	}
	kit.MustTool(t, "share-groups", "--bootstrap-server", s.Addr,
		"--group", "queue", "--topic", "t", "--reset-offsets", "--to-earliest", "--execute")
	kit.Client(t, s.Addr, kgo.ShareGroup("queue"), kgo.ConsumeTopics("t"))

	// This transaction's record has an old timestamp. The coordinator still tracks the transaction,
	// so gregor doctor must not report it as hanging.
	producer := kit.Client(t, s.Addr, kgo.TransactionalID("replay"), kgo.TransactionTimeout(10*time.Minute), kgo.RecordDeliveryTimeout(0))
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	kit.Produce(t, producer, &kgo.Record{Topic: "t", Timestamp: time.Now().Add(-time.Hour)})
	awaitDoctor(t, []string{s.Addr}, `"old" \(classic\) has members and lag`, `"new" \(consumer\) has members and lag`,
		`"queue" \(share\) has members and lag`, `t-0 \(lag 2\)`, "^transactions +ok", "^settings +ok", "^min-insync-replicas +ok")

	path := filepath.Join(t.TempDir(), "support.zip")
	kit.Tool(kit.Context(t), t, "", "doctor", "--bootstrap-server", s.Addr, "--interval-ms", "1", "--bundle", path)
	archive, err := zip.OpenReader(path)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	for name, part := range map[string]string{
		"metadata.json": `"startOffset": 3`, "topic-settings.json": "retention.ms", "missing.txt": "web.listener",
	} {
		if data, err := fs.ReadFile(archive, name); err != nil || !strings.Contains(string(data), part) {
			t.Errorf("%s lacks %q: %v\n%s", name, part, err, data)
		}
	}
}
