package mirror

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// A promotion says that the copies have all records of the source. In these cases they have no lag,
// and still lack records.

// The old site has emptied its log. After a fail back, the standby would follow that log start, and
// delete the last copy.
func TestACopyThatLacksOlderRecordsIsNotPromoted(t *testing.T) {
	t.Parallel()
	main, standby := following(t, "a b c")
	standby.run("mirror failover dr --execute")
	main.deleteBelow("orders", 2)
	main.run("mirror reverse dr --execute --source "+standby.addr, "this cluster has removed: orders-0 below offset 2")
	main.run("mirror status --json", `"shortenedTopics"`)
	main.fails("mirror promote dr --execute", "the source keeps older records of topic orders")

	main.run("topics --delete --topic orders")
	main.wantRecords("orders", "0:a 1:b 2:c")
	main.run("mirror promote dr --execute")
}

// The older records are in the source's store, which is gone. So their age is unknown.
func TestACopyIsNotPromotedUntilTheSourceSaysWhatItKeeps(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	main, standby := following(t, "a b c", eagerlyTiered(store)...)
	standby.run("mirror failover dr --execute")
	main.deleteBelow("orders", 2)
	main.run("mirror reverse dr --execute --source " + standby.addr)
	main.run("mirror pause dr")
	standby.tierBeyond(0)
	for _, folder := range kit.MustGet(filepath.Glob(filepath.Join(store, "orders-*"))) {
		kit.Must(t, os.Rename(folder, filepath.Join(t.TempDir(), "away")))
	}
	main.fails("mirror promote dr --execute", "it is unknown whether the source keeps older records", "orders-0")
}

// Each cluster has its own segments, so retention removes expired records at different times.
func TestACopyMayLackRecordsThatHaveExpired(t *testing.T) {
	t.Parallel()
	main, standby := start(t, "log.retention.check.interval.ms=3600000"), start(t, "log.retention.check.interval.ms=3600000")
	main.run("topics --create --topic orders --config retention.ms=86400000")
	expired := newRecord("orders", "a")
	expired.Timestamp = time.Now().Add(-48 * time.Hour)
	kit.Produce(t, main.client(), expired)
	main.produce("orders", "b")
	standby.follow(main)
	standby.awaitEnd("orders", 2)
	standby.run("mirror failover dr --execute")
	main.deleteBelow("orders", 1)
	if output := main.run("mirror reverse dr --execute --source " + standby.addr); strings.Contains(output, "Warning") {
		t.Errorf("the reverse warns of expired records:\n%s", output)
	}
	main.run("mirror promote dr --execute")
	standby.run("mirror reverse dr --source "+main.addr, "The other cluster has removed 1 record at the start of partition orders-0")
}

// The failover was a false alarm, and the clients have stayed at the source.
func TestANewMirrorIsNotPromotedWithTheTopicsThatItsPredecessorHasOpened(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a")
	target.run("mirror failover dr --execute")
	source.produce("orders", "b")
	const advice = "delete the mirror and its topics here, and create the mirror again"
	target.fails("mirror resume dr", advice)
	target.fails("mirror reverse dr --source "+source.addr, advice)

	target.run("mirror delete dr")
	target.run("mirror create dr --topics .* --source "+source.addr, "skips topic orders, which a promotion or a failover has opened")
	target.fails("mirror promote dr --execute", "has got records for topic orders since that was opened here", "delete the topic here")
	target.run("topics --delete --topic orders")
	target.awaitEnd("orders", 2)
	target.run("mirror promote dr --execute")
}

func TestATopicThatHasMovedDoesNotHoldUpTheOthers(t *testing.T) {
	t.Parallel()
	source, target := start(t), start(t)
	for _, topic := range []string{"moved", "removed", "orders"} {
		source.run("topics --create --topic " + topic)
		source.produce(topic, "a")
	}
	target.follow(source)
	target.run("mirror promote dr --topics moved|removed --execute")
	target.produce("moved", "b")
	source.run("topics --delete --topic removed")
	target.run("mirror promote dr --execute", "Opened 1 topic")
}

// The main site's topic is an opened copy too, but of the standby's former topic.
func TestATopicThatWasCreatedAgainAtTheStandbyIsNotLeftBehind(t *testing.T) {
	t.Parallel()
	main, standby := roundTrip(t)
	standby.run("mirror reverse dr --execute --source " + main.addr)
	standby.run("mirror failover dr --execute")
	standby.run("topics --delete --topic orders")
	standby.await("topics --create --topic orders")
	main.run("mirror reverse dr --execute --source "+standby.addr,
		"The other cluster has no copy of topic orders", "uses the name for a topic of its own")
	main.fails("mirror promote dr --execute", "the mirror skips topic orders")
}

// Only the operator knows whether the clients of the topic have moved.
func TestAReverseNamesTheTopicsThatHaveLeftTheExpression(t *testing.T) {
	t.Parallel()
	main, standby := following(t, "a")
	standby.run("mirror failover dr --topics orders --execute")
	standby.run("mirror update dr --topics payments")
	standby.run("mirror failover dr --execute")
	standby.produce("orders", "b")
	main.run("mirror reverse dr --execute --source "+standby.addr, "The reverse leaves out topic orders")
	main.produce("orders", "own")
	main.run("mirror reverse dr --topics orders|payments --execute --source "+standby.addr, "Set 1 record aside")
	main.wantRecords("orders", "0:a 1:b")
}

func TestNobodyIsToldToDeleteAnOpenTopicThatHasRecordsOfItsOwn(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a")
	target.run("mirror promote dr --topics orders --execute")
	target.produce("orders", "new")
	source.produce("orders", "forgotten")
	target.fails("mirror promote dr --execute", "save the source's newer records with gregor dump")
}

// Retention has removed the leader epochs that tell where the copied records ended.
func TestAPromotionSaysThatItCannotCheckAnOpenTopic(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a")
	target.run("mirror promote dr --topics orders --execute")
	target.produce("orders", "b c d")
	target.deleteBelow("orders", 3)
	source.produce("orders", "forgotten")
	const warning = "It is unknown whether the source has got records for topic orders"
	target.run("mirror promote dr", warning)
	target.run("mirror promote dr --execute", warning)
}

// produceLarge writes four records of 600 kB, each of which fills a segment of 1 MiB.
func (c *cluster) produceLarge(topic string) {
	c.t.Helper()
	for key := range byte(4) {
		value := make([]byte, 600_000)
		rand.Read(value)
		kit.Produce(c.t, c.client(), &kgo.Record{Topic: topic, Key: []byte{key}, Value: value})
	}
}

// limitedBySize returns a source with four large records in one segment, which no limit in bytes
// can remove. The copy has a segment for each record, and has removed the first one.
func limitedBySize(t *testing.T, settings string) (source, target *cluster) {
	source = start(t, "remote.log.storage.url=file://"+t.TempDir())
	target = start(t, append(eagerlyTiered(t.TempDir()), "log.segment.bytes=1048576")...)
	source.run("topics --create --topic orders --config retention.bytes=1500000 " + settings)
	source.produceLarge("orders")
	target.follow(source)
	target.awaitEnd("orders", 4)
	target.await("get-offsets --topic orders --time earliest", "orders:0:1")
	return source, target
}

func TestACopyMayLackOnlyTheRecordsBeyondItsLimitInBytes(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ settings, localStart string }{
		"local":  {"", "orders:0:1"},
		"tiered": {"--config remote.storage.enable=true --config local.retention.bytes=1", "orders:0:3"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			source, target := limitedBySize(t, c.settings)
			target.await("get-offsets --topic orders --time earliest-local", c.localStart)
			source.run("configs --alter --topic orders --add-config retention.bytes=2000000")
			target.fails("mirror promote dr --execute", "the source keeps older records of topic orders")
			source.run("configs --alter --topic orders --add-config retention.bytes=1500000")
			target.run("mirror promote dr --execute")
		})
	}
}

// The deleted records are still in the copy's only segment, which is larger than the limit.
func TestDeletedRecordsDoNotCountTowardsTheLimitInBytes(t *testing.T) {
	t.Parallel()
	main, standby := following(t, "a b c d")
	main.run("configs --alter --topic orders --add-config retention.bytes=200")
	standby.await("configs --describe --topic orders", "retention.bytes=200")
	standby.run("mirror failover dr --execute")
	main.deleteBelow("orders", 3)
	main.run("mirror reverse dr --execute --source " + standby.addr)
	main.fails("mirror promote dr --execute", "the source keeps older records of topic orders")
}

// The source's cleaner may run before its retention, and the copy's after it.
func TestACompactedCopyDeletesNoKeyForItsSize(t *testing.T) {
	t.Parallel()
	source := start(t, "log.retention.check.interval.ms=3600000")
	target := start(t, "log.retention.check.interval.ms=100", "log.initial.task.delay.ms=0")
	const create = "topics --create --config segment.bytes=1048576 --config retention.bytes=1500000 --topic "
	source.run(create + "keys --config cleanup.policy=compact,delete --config min.compaction.lag.ms=3600000")
	source.run(create + "plain")
	source.produceLarge("keys")
	target.follow(source)
	target.awaitEnd("keys", 4)
	source.produceLarge("plain")
	target.await("get-offsets --topic plain --time earliest", "plain:0:1")
	target.run("get-offsets --topic keys --time earliest", "keys:0:0")
	target.run("mirror promote dr --execute")
	target.await("get-offsets --topic keys --time earliest", "keys:0:1")
}

// The periodic check has found nothing when the mirror was created.
func TestThePlanOfAPromotionChecksAllPartitionsAnew(t *testing.T) {
	t.Parallel()
	source := start(t, "log.retention.check.interval.ms=3600000")
	target := start(t, "log.retention.check.interval.ms=100", "log.initial.task.delay.ms=0")
	source.run("topics --create --topic orders --config segment.bytes=1048576 --config retention.bytes=1500000")
	target.follow(source)
	source.produceLarge("orders")
	target.await("get-offsets --topic orders --time earliest", "orders:0:1")
	source.run("configs --alter --topic orders --add-config retention.bytes=-1")
	target.run("mirror promote dr", "It would be refused now: the source keeps older records of topic orders")
}

// The copy is large only because its cleaner has not run.
func TestTheSizeOfACompactedCopyExcusesNoMissingKey(t *testing.T) {
	t.Parallel()
	main, standby := start(t, "log.retention.check.interval.ms=3600000"), start(t, "log.retention.check.interval.ms=3600000")
	main.run("topics --create --topic orders --config cleanup.policy=compact,delete --config retention.bytes=1")
	main.produce("orders", "a b c")
	standby.follow(main)
	standby.awaitEnd("orders", 3)
	standby.run("mirror failover dr --execute")
	main.deleteBelow("orders", 1)
	main.run("mirror reverse dr --execute --source " + standby.addr)
	main.fails("mirror promote dr --execute", "the source keeps older records of topic orders")
}
