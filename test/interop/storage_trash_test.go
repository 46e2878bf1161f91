package interop

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// trashedTopic is a deleted topic that is still in gregor's trash when Apache Kafka takes over the
// log directory.
const trashedTopic = "trashed"

// useTrash creates topics that use features which Apache Kafka lacks:
//   - a topic with deletion protection
//   - a deleted topic that is restored from the trash under its old name
//   - a deleted topic that is restored under a new name
//   - a deleted topic that stays in the trash
//
// The test's consumer group has a committed offset in each of them.
func useTrash(t *testing.T, s *kit.Server, want content) {
	t.Helper()
	tool := func(name, args string) {
		kit.MustTool(t, name, append(strings.Fields(args), "--bootstrap-server", s.Addr)...)
	}
	tool("configs", "--alter --topic kept-gzip --add-config deletion.protection=true")
	tool("configs", "--alter --broker-defaults --add-config deleted.topic.retention.ms=86400000")
	c := kit.Client(t, s.Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for topic, later := range map[string]string{trashedTopic: trashedTopic, "misnamed": "renamed"} {
		kit.CreateTopic(t, s.Addr, topic, 2)
		records := []*kgo.Record{{Topic: topic, Value: []byte("first")}, {Topic: topic, Partition: 1, Value: []byte("second")}}
		kit.Produce(t, c, records...)
		position := kadm.OffsetsList{{Topic: topic, Partition: 1, At: int64(len(later)), Metadata: "at " + later}}.Offsets()
		kit.Retry(t, func() error { return kadm.NewClient(c).CommitAllOffsets(kit.Context(t), group, position) })
		for _, r := range records {
			r.Topic = later
		}
		want.add(records...)
	}
	delete(want, trashedTopic)
	tool("topics", "--delete --topic kept-zstd,misnamed,"+trashedTopic)
	tool("trash", "restore kept-zstd --execute")
	tool("trash", "restore misnamed --as renamed --execute")
	check(t, s, want)
	if kept, _ := filepath.Glob(filepath.Join(s.Dir, trashedTopic+"-*-stray")); len(kept) != 2 {
		t.Fatalf("the trash has the logs %q, want two", kept)
	}
}

// checkTopicNames checks that a server lists the wanted topics and no deleted one.
func checkTopicNames(t *testing.T, s *kit.Server, want content) {
	t.Helper()
	topics, err := kadm.NewClient(kit.Client(t, s.Addr)).ListTopics(kit.Context(t))
	if err != nil || len(topics) != len(want) {
		t.Errorf("the server lists %v with the error %v, want %d topics", topics.Names(), err, len(want))
	}
}
