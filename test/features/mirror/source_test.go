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
	source.Run("topics --delete --topic orders")
	target.awaitError("orders", "deleted")
	source.Run("topics --create --topic orders --config retention.ms=1")
	source.Produce("orders", "x y z")
	target.awaitError("orders", "created again")
	target.Fails("mirror promote dr --execute", "orders-0")
	target.Fails("mirror status", "Error: partition orders-0")
	target.follow(source) // That waits for a round which compares all settings.
	target.Run("topics --describe --topic orders", "retention.ms=604800000")
	target.wantRecords("orders", "0:a 1:b")

	target.Run("topics --delete --topic orders")
	target.awaitEnd("orders", 3)
}

func TestASourceThatHasLostRecordsStopsTheCopy(t *testing.T) {
	t.Parallel()
	for name, written := range map[string]string{"it ends earlier": "", "it has grown again": "x y z"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			source, target := following(t, "a")
			node, backup := source.Brokers[0], t.TempDir()
			kit.Must(t, node.Stop())
			kit.Must(t, os.CopyFS(backup, os.DirFS(node.Dir)))
			node.Restart(t)
			source.Produce("orders", "b c")
			target.awaitEnd("orders", 3)

			target.Run("mirror pause dr")
			kit.Must(t, node.Stop())
			kit.Must(t, os.RemoveAll(node.Dir))
			kit.Must(t, os.CopyFS(node.Dir, os.DirFS(backup)))
			node.Restart(t)
			source.Produce("orders", written)
			target.Run("mirror resume dr")
			target.awaitError("orders", "has lost")
			target.Brokers[0].Kill()
			target.Brokers[0].Restart(t)
			target.awaitError("orders", "has lost")
			target.Fails("mirror promote dr --execute", "orders-0")
			target.Run("mirror failover dr --execute", "The copy has stalled in partition orders-0: the source")
			target.wantRecords("orders", "0:a 1:b 2:c")
		})
	}
}

func TestAnotherClusterAtTheAddressIsNotFollowed(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a")
	source.Brokers[0].Kill()
	other := of(t, kit.Start(t, kit.Options{Ours: true, Port: source.Brokers[0].Port, Extra: quick}))
	for _, topic := range []string{"orders", "strange"} {
		other.Run("topics --create --topic " + topic)
		other.Produce(topic, "x y")
	}
	target.awaitError("orders", "cluster")
	target.Fails("mirror update dr --source "+other.Addr, "cluster")
	target.Fails("topics --describe --topic strange")
	target.wantRecords("orders", "0:a")
}

func TestTheCopyFollowsTheStartOfTheSource(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a b c")
	source.DeleteBelow("orders", 1)
	target.wantRecords("orders", "1:b 2:c")

	target.Run("mirror pause dr")
	source.Produce("orders", "d e")
	source.DeleteBelow("orders", 5)
	target.Run("mirror resume dr")
	target.awaitEnd("orders", 5)
	target.Await("mirror status --json", `"missed": 2`)
	target.Run("mirror promote dr --execute")
	target.Produce("orders", "f")
	target.wantRecords("orders", "5:f")
}

func TestATopicOfTheTargetKeepsItsName(t *testing.T) {
	t.Parallel()
	source, target := start(t), start(t)
	target.Run("topics --create --topic orders")
	target.Produce("orders", "ours")
	target.Run("mirror create dr --topics .* --source " + source.Addr)
	source.Run("topics --create --topic orders")
	source.Produce("orders", "theirs")
	source.commit("billing", "orders", 1)
	target.Await("mirror status", "skips topic orders")
	target.Fails("mirror create other --topics .* --source "+source.Addr, "was not created", "topic orders", "--exclude")
	target.Fails("mirror update dr --topics orders", "was not changed", "topic orders", "--exclude")
	target.Produce("orders", "too")
	target.wantRecords("orders", "0:ours 1:too")
	target.Fails("mirror promote dr --execute", "was not promoted", "skips topic orders")
	if offsets := kit.MustGet(target.Admin().ListGroups(kit.Context(t))); len(offsets) > 0 {
		t.Errorf("the target has the groups %v, whose offsets belong to another topic", offsets.Groups())
	}
}

func TestAClientDoesNotCreateATopicThatAMirrorExpects(t *testing.T) {
	t.Parallel()
	source, target := start(t), start(t, "auto.create.topics.enable=true")
	source.Run("topics --create --topic order")
	target.Run("mirror create dr --topics order.* --source " + source.Addr)
	client := target.Client(kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(0))
	refusal := client.ProduceSync(kit.Context(t), kit.NewRecord("orders", "early")).FirstErr()
	if !errors.Is(refusal, kerr.UnknownTopicOrPartition) {
		t.Errorf("a producer gets %v, want UNKNOWN_TOPIC_OR_PARTITION", refusal)
	}
	client = target.Client(kgo.AllowAutoTopicCreation())
	kit.Produce(t, client, kit.NewRecord("own", "a"))
	source.Run("topics --create --topic orders")
	target.awaitEnd("orders", 0)
	_, err := target.Try(2, "migrate check --to apache", "would accept writes to topics order, orders")
	kit.Must(t, err)

	target.Run("mirror failover dr --execute")
	kit.Produce(t, client, kit.NewRecord("orders-new", "a"))
}

func TestAProtectedCopyKeepsWhatTheSourceDeletes(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a b")
	target.Run("configs --alter --topic orders --add-config deletion.protection=true")
	var start kadm.Offsets
	start.Add(kadm.Offset{Topic: "orders", At: 2})
	kit.Must(t, kit.MustGet(source.Admin().DeleteRecords(kit.Context(t), start)).Error())
	source.Run("configs --alter --topic orders --add-config retention.ms=3600000")
	source.Produce("orders", "c")
	target.Await("mirror status", "Warning", "deletion.protection")
	target.Run("mirror promote dr --execute")
	target.Run("topics --describe --topic orders", "retention.ms=604800000", "deletion.protection=true")
	target.wantRecords("orders", "0:a 1:b 2:c")
}

func TestASourceThatNeverAnswersFailsTheCreation(t *testing.T) {
	t.Parallel()
	silent := kit.MustGet(net.Listen("tcp", "localhost:0"))
	defer silent.Close()
	target := start(t)
	target.Fails("mirror create dr --topics .* --source "+silent.Addr().String(), "was not created", "cannot be reached")
	target.Run("mirror status", "no mirrors")
}
