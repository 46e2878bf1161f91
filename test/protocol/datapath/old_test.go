package datapath

import (
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/reference"
	"gregor/test/kit/zookeeper"
)

// The scenes with the versions that Apache Kafka 4 has removed.
var (
	oldScenes = []scene{
		{"old-produce", oldProduce},
		{"old-fetch", oldFetch},
		{"old-list-offsets", oldListOffsets},
		{"old-commits", oldCommits},
	}
	oldScenesOnZooKeeper = []scene{{"old-commits-zookeeper", oldCommits}}
)

// ofOld lists the intended differences from the responses of Apache Kafka 3.9.2.
var ofOld = differences{
	{re(`^(v\d Produce a value that is not gzip: t-p) UNKNOWN_SERVER_ERROR`), "$1 CORRUPT_MESSAGE", "the error says what is wrong"},
	{re(`^(v0 OffsetCommit of a path:) UNKNOWN_SERVER_ERROR`), "$1 INVALID_GROUP_ID", "the error says what is wrong"},
	{re(`^(v\d Produce only half a message: t-p) ok`), "$1 CORRUPT_MESSAGE", "Kafka confirms a message that it has not written"},
	{re(`^(v[01] Fetch a batch above the limit:) \[\]`),
		`$1 [1 magic 0 attributes 0 time -1 (1 as 1 attributes 0 time -1 "key"="value 0" null false)]`,
		"the messages that fit are sent; with Kafka the consumer is stuck"},
	{re(`^(v2 Fetch a batch above the limit:) \[\]`),
		`$1 [1 magic 1 attributes 0 time 0 (1 as 1 attributes 0 time 0 "key"="value 0" null false)]`,
		"the same in format 1"},
	{re(`^(v[012] Fetch a message above the limit:) \[\]`), "$1 [an incomplete message]",
		"the consumer learns that its limit is too low; with Kafka it is stuck without an error"},
	{re(`^(v[01] Fetch the middle of a batch, gzip: .*) \(1 as 1 .*?\)`), "$1",
		"messages below the fetch offset are left out, also of a wrapper"},
	{re(`^(v[23] Fetch the middle of a batch, gzip: .*) time 5 \(1 as 0 .*?\) \(2 as 1`), "$1 time 3 (2 as 0", "the same in format 1"},
	{re(`^(v\d Fetch transactions: .*), 2 magic [^,]*, an incomplete message`), "$1",
		"Kafka repeats the batch after a marker, and sends a last marker as an incomplete message, which clients take for too large"},
}

func TestSameOldAnswersAsKafka3(t *testing.T) {
	expected, allUsed := ofOld.use()
	check := func(t *testing.T, file, got string) { compare(t, file, "ours", got, expected) }
	whole := playAll(t, kit.Start(t, kit.Options{Ours: true, Extra: settings}).Addr, oldScenes, check)
	connect := zookeeper.Start(t, zookeeper.Options{}).Addr
	cluster := kit.StartCluster(t, kit.ClusterOptions{Nodes: 1, ZooKeeper: connect, Extra: ofSingleBroker})
	if playAll(t, cluster.Node(1).Addr, oldScenesOnZooKeeper, check) && whole {
		allUsed(t)
	}
}

var ofSingleBroker = append([]string{
	"default.replication.factor=1", "min.insync.replicas=1",
	"offsets.topic.replication.factor=1", "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1",
}, settings...)

func TestRecordingsOfKafka3(t *testing.T) {
	skipRecordings(t)
	t.Parallel()
	k := release(t, reference.VersionZooKeeper)
	playAll(t, startNode(t, k), oldScenes, recorded)
	broker, err := k.StartBroker(t.Context(), reference.BrokerOptions{
		Dir: t.TempDir(), Port: kit.FreePort(t), ID: 1, Extra: ofSingleBroker,
		ZooKeeper: zookeeper.Start(t, zookeeper.Options{Apache: true}).Addr,
	})
	kit.Must(t, err)
	t.Cleanup(broker.Kill)
	playAll(t, broker.Addr, oldScenesOnZooKeeper, recorded)
}
