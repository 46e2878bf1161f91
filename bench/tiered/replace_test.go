package tiered

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/bench/load"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
)

// measureReplacing measures adding a replica to a 1 GB partition, with and without tiered storage.
// With tiered storage, only a tenth of the partition is on the leader's disk. Local deletion is
// switched off before the replica is added, so its final size shows how much it has copied.
func measureReplacing(t *testing.T, figures *table, s system) {
	const segment = 16 << 20
	segments := scaled(64)
	localSegments := max(segments/10, 1)
	cluster := kit.StartCluster(t, kit.ClusterOptions{Apache: s.apache, Extra: s.newBucket(t).settings})
	addr := cluster.Node(1).Addr
	client := kit.Client(t, addr)
	admin := kadm.NewClient(client)
	for _, topic := range []string{"tiered", "untiered"} {
		isTiered := topic == "tiered"
		kit.CreateTopic(t, addr, topic, 1, topicSettings(isTiered, segment, localSegments*segment)...)
		leaders, err := load.Leaders(kit.Context(t), addr, []string{topic}, 1, 1)
		if err != nil {
			t.Fatal(err)
		}
		end := fill(t, topic, leaders[topic], segments, segment)
		if isTiered {
			awaitOffsets(t, client, topic, 1, latestTiered, end-1)
			awaitOffsets(t, client, topic, 1, earliestLocal, end/int64(segments)*int64(segments-localSegments-1))
			keepLocalRecords(t, admin, topic)
		}
		leader := int32(1 + slices.Index(cluster.Addrs(), leaders[topic][0]))
		newcomer := leader%3 + 1
		local := sizeOfLog(t, cluster.Node(leader), topic)
		took := addReplica(t, admin, addr, topic, leader, newcomer)
		copied := sizeOfLog(t, cluster.Node(newcomer), topic)

		what := fmt.Sprintf("new replica of %d MB, %s: ", segments*segment/megabyte, topic)
		figures.add(t, s, what+"copied, MB", goal{}, copied/megabyte)
		figures.add(t, s, what+"that by the leader's local part", goal{below: 1.01}.onlyIf(isTiered && !s.apache), copied/local)
		figures.add(t, s, what+"until it is in sync, s", goal{}, took.Seconds())
	}
}

func keepLocalRecords(t *testing.T, admin *kadm.Client, topic string) {
	change := []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "local.retention.bytes", Value: new("-2")}}
	answers, err := admin.AlterTopicConfigs(kit.Context(t), change, topic)
	if err != nil || answers[0].Err != nil {
		t.Fatal(err, answers)
	}
}

// addReplica adds a second replica to partition 0, and returns how long it took to join the ISR.
func addReplica(t *testing.T, admin *kadm.Client, addr, topic string, leader, newcomer int32) time.Duration {
	var assignment kadm.AlterPartitionAssignmentsReq
	assignment.Assign(topic, 0, []int32{leader, newcomer})
	began := time.Now()
	answers, err := admin.AlterPartitionAssignments(kit.Context(t), assignment)
	if err != nil || answers.Error() != nil {
		t.Fatal(err, answers)
	}
	if _, err := load.Leaders(kit.Context(t), addr, []string{topic}, 1, 2); err != nil {
		t.Fatal(err)
	}
	return time.Since(began)
}

// sizeOfLog returns the bytes of records that a broker has on its disk for partition 0 of a topic.
func sizeOfLog(t *testing.T, broker *kit.Server, topic string) float64 {
	size := int64(0)
	err := filepath.WalkDir(filepath.Join(broker.Dir, topic+"-0"), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".log") {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			size += info.Size()
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return float64(size)
}
