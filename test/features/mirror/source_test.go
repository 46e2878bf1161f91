package mirror

import (
	"errors"
	"net"
	"os"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestADeletedOrRecreatedSourceTopicLeavesTheCopyAlone(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a b")
	source.run("topics --delete --topic orders")
	target.awaitError("orders", "deleted")
	source.run("topics --create --topic orders --config retention.ms=1")
	source.produce("orders", "x y z")
	target.awaitError("orders", "created again")
	target.fails("mirror promote dr --execute", "orders-0")
	target.run("mirror status", "Error: partition orders-0")
	target.follow(source) // That waits for a round which compares all settings.
	target.run("topics --describe --topic orders", "retention.ms=604800000")
	target.wantRecords("orders", "0:a 1:b")

	target.run("topics --delete --topic orders")
	target.awaitEnd("orders", 3)
}

func TestASourceThatHasLostRecordsStopsTheCopy(t *testing.T) {
	t.Parallel()
	for name, written := range map[string]string{"it ends earlier": "", "it has grown again": "x y z"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			source, target := following(t, "a")
			node, backup := source.brokers[0], t.TempDir()
			kit.Must(t, node.Stop())
			kit.Must(t, os.CopyFS(backup, os.DirFS(node.Dir)))
			node.Restart(t)
			source.produce("orders", "b c")
			target.awaitEnd("orders", 3)

			target.run("mirror pause dr")
			kit.Must(t, node.Stop())
			kit.Must(t, os.RemoveAll(node.Dir))
			kit.Must(t, os.CopyFS(node.Dir, os.DirFS(backup)))
			node.Restart(t)
			source.produce("orders", written)
			target.run("mirror resume dr")
			target.awaitError("orders", "has lost")
			target.brokers[0].Kill()
			target.brokers[0].Restart(t)
			target.awaitError("orders", "has lost")
			target.fails("mirror promote dr --execute", "orders-0")
			target.run("mirror failover dr --execute", "The copy has stalled in partition orders-0: the source")
			target.wantRecords("orders", "0:a 1:b 2:c")
		})
	}
}

func TestAnotherClusterAtTheAddressIsNotFollowed(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a")
	source.brokers[0].Kill()
	other := of(t, kit.Start(t, kit.Options{Ours: true, Port: source.brokers[0].Port, Extra: quick}))
	for _, topic := range []string{"orders", "strange"} {
		other.run("topics --create --topic " + topic)
		other.produce(topic, "x y")
	}
	target.awaitError("orders", "cluster")
	target.fails("mirror update dr --source "+other.addr, "cluster")
	target.fails("topics --describe --topic strange")
	target.wantRecords("orders", "0:a")
}

func TestTheCopyFollowsTheStartOfTheSource(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a b c")
	source.deleteBelow("orders", 1)
	target.wantRecords("orders", "1:b 2:c")

	target.run("mirror pause dr")
	source.produce("orders", "d e")
	source.deleteBelow("orders", 5)
	target.run("mirror resume dr")
	target.awaitEnd("orders", 5)
	target.await("mirror status --json", `"missed": 2`)
	target.run("mirror promote dr --execute")
	target.produce("orders", "f")
	target.wantRecords("orders", "5:f")
}

func TestATopicOfTheTargetKeepsItsName(t *testing.T) {
	t.Parallel()
	source, target := start(t), start(t)
	source.run("topics --create --topic orders")
	source.produce("orders", "theirs")
	source.commit("billing", "orders", 1)
	target.run("topics --create --topic orders")
	target.produce("orders", "ours")
	target.run("mirror create dr --topics .* --groups .* --source "+source.addr, "skips topic orders")
	target.produce("orders", "too")
	target.wantRecords("orders", "0:ours 1:too")
	target.fails("mirror promote dr --execute", "was not promoted", "skips topic orders")
	if offsets := kit.MustGet(target.admin().ListGroups(kit.Context(t))); len(offsets) > 0 {
		t.Errorf("the target has the groups %v, whose offsets belong to another topic", offsets.Groups())
	}
}

func TestAClientDoesNotCreateATopicThatAMirrorExpects(t *testing.T) {
	t.Parallel()
	source, target := start(t), start(t, "auto.create.topics.enable=true")
	target.run("mirror create dr --topics order.* --source " + source.addr)
	client := target.client(kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(0))
	if err := client.ProduceSync(kit.Context(t), newRecord("orders", "early")).FirstErr(); !errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.Errorf("a producer gets %v, want UNKNOWN_TOPIC_OR_PARTITION", err)
	}
	client = target.client(kgo.AllowAutoTopicCreation())
	kit.Produce(t, client, newRecord("own", "a"))
	source.run("topics --create --topic orders")
	target.awaitEnd("orders", 0)
	_, err := target.try(2, "migrate check --to apache", "would accept writes to topic orders")
	kit.Must(t, err)

	target.run("mirror failover dr --execute")
	kit.Produce(t, client, newRecord("orders-new", "a"))
}

func TestAProtectedCopyKeepsWhatTheSourceDeletes(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a b")
	target.run("configs --alter --topic orders --add-config deletion.protection=true")
	var start kadm.Offsets
	start.Add(kadm.Offset{Topic: "orders", At: 2})
	kit.Must(t, kit.MustGet(source.admin().DeleteRecords(kit.Context(t), start)).Error())
	source.run("configs --alter --topic orders --add-config retention.ms=3600000")
	source.produce("orders", "c")
	target.await("mirror status", "Warning", "deletion.protection")
	target.run("mirror promote dr --execute")
	target.run("topics --describe --topic orders", "retention.ms=604800000", "deletion.protection=true")
	target.wantRecords("orders", "0:a 1:b 2:c")
}

func TestASourceThatNeverAnswersFailsTheCreation(t *testing.T) {
	t.Parallel()
	silent := kit.MustGet(net.Listen("tcp", "localhost:0"))
	defer silent.Close()
	target := start(t)
	target.fails("mirror create dr --topics .* --source "+silent.Addr().String(), "was not created", "cannot be reached")
	target.run("mirror status", "no mirrors")
}
