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
	standby.Run("mirror failover dr --execute")
	main.DeleteBelow("orders", 2)
	main.Run("mirror reverse dr --execute --source "+standby.Addr, "this cluster has removed: orders-0 below offset 2")
	main.Run("mirror status --json", `"shortenedTopics"`)
	main.Fails("mirror promote dr --execute", "the source keeps older records of topic orders")

	main.Run("topics --delete --topic orders")
	main.wantRecords("orders", "0:a 1:b 2:c")
	main.Run("mirror promote dr --execute")
}

// The older records are in the source's store, which is gone. So their age is unknown.
func TestACopyIsNotPromotedUntilTheSourceSaysWhatItKeeps(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	main, standby := following(t, "a b c", eagerlyTiered(store)...)
	standby.Run("mirror failover dr --execute")
	main.DeleteBelow("orders", 2)
	main.Run("mirror reverse dr --execute --source " + standby.Addr)
	main.Run("mirror pause dr")
	standby.tierBeyond(0)
	for _, folder := range kit.MustGet(filepath.Glob(filepath.Join(store, "orders-*"))) {
		kit.Must(t, os.Rename(folder, filepath.Join(t.TempDir(), "away")))
	}
	main.Fails("mirror promote dr --execute", "it is unknown whether the source keeps older records", "orders-0")
}

// Each cluster has its own segments, so retention removes expired records at different times.
func TestACopyMayLackRecordsThatHaveExpired(t *testing.T) {
	t.Parallel()
	main, standby := start(t, "log.retention.check.interval.ms=3600000"), start(t, "log.retention.check.interval.ms=3600000")
	main.Run("topics --create --topic orders --config retention.ms=86400000")
	expired := kit.NewRecord("orders", "a")
	expired.Timestamp = time.Now().Add(-48 * time.Hour)
	kit.Produce(t, main.Client(), expired)
	main.Produce("orders", "b")
	standby.follow(main)
	standby.awaitEnd("orders", 2)
	standby.Run("mirror failover dr --execute")
	main.DeleteBelow("orders", 1)
	if output := main.Run("mirror reverse dr --execute --source " + standby.Addr); strings.Contains(output, "Warning") {
		t.Errorf("the reverse warns of expired records:\n%s", output)
	}
	main.Run("mirror promote dr --execute")
	standby.Run("mirror reverse dr --source "+main.Addr, "The other cluster has removed 1 record at the start of partition orders-0")
}

// The failover was a false alarm, and the clients have stayed at the source.
func TestANewMirrorIsNotPromotedWithTheTopicsThatItsPredecessorHasOpened(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a")
	target.Run("mirror failover dr --execute")
	source.Produce("orders", "b")
	const advice = "delete the mirror and its topics here, and create the mirror again"
	target.Fails("mirror resume dr", advice)
	target.Fails("mirror reverse dr --source "+source.Addr, advice)

	target.Run("mirror delete dr")
	target.Run("mirror create dr --topics .* --source "+source.Addr, "skips topic orders, which a promotion or a failover has opened")
	target.Fails("mirror promote dr --execute", "has got records for topic orders since that was opened here", "delete the topic here")
	target.Run("topics --delete --topic orders")
	target.awaitEnd("orders", 2)
	target.Run("mirror promote dr --execute")
}

func TestATopicThatHasMovedDoesNotHoldUpTheOthers(t *testing.T) {
	t.Parallel()
	source, target := start(t), start(t)
	for _, topic := range []string{"moved", "removed", "orders"} {
		source.Run("topics --create --topic " + topic)
		source.Produce(topic, "a")
	}
	target.follow(source)
	target.Run("mirror promote dr --topics moved|removed --execute")
	target.Produce("moved", "b")
	source.Run("topics --delete --topic removed")
	target.Run("mirror promote dr --execute", "Opened 1 topic")
}

// The main site's topic is an opened copy too, but of the standby's former topic.
func TestATopicThatWasCreatedAgainAtTheStandbyIsNotLeftBehind(t *testing.T) {
	t.Parallel()
	main, standby := roundTrip(t)
	standby.Run("mirror reverse dr --execute --source " + main.Addr)
	standby.Run("mirror failover dr --execute")
	standby.Run("topics --delete --topic orders")
	standby.Await("topics --create --topic orders")
	main.Run("mirror reverse dr --execute --source "+standby.Addr,
		"The other cluster has no copy of topic orders", "uses the name for a topic of its own")
	main.Fails("mirror promote dr --execute", "the mirror skips topic orders")
}

// Only the operator knows whether the clients of the topic have moved.
func TestAReverseNamesTheTopicsThatHaveLeftTheExpression(t *testing.T) {
	t.Parallel()
	main, standby := following(t, "a")
	standby.Run("mirror failover dr --topics orders --execute")
	standby.Run("mirror update dr --exclude orders")
	standby.Run("mirror failover dr --execute")
	standby.Produce("orders", "b")
	main.Run("mirror reverse dr --execute --source "+standby.Addr, "The reverse leaves out topic orders")
	main.Produce("orders", "own")
	main.Run("mirror reverse dr --topics orders --exclude other --execute --source "+standby.Addr, "Set 1 record aside")
	main.wantRecords("orders", "0:a 1:b")
}

func TestNobodyIsToldToDeleteAnOpenTopicThatHasRecordsOfItsOwn(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a")
	target.Run("mirror promote dr --topics orders --execute")
	target.Produce("orders", "new")
	source.Produce("orders", "forgotten")
	target.Fails("mirror promote dr --execute", "save the source's newer records with gregor dump")
}

// Retention has removed the leader epochs that tell where the copied records ended.
func TestAPromotionSaysThatItCannotCheckAnOpenTopic(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a")
	target.Run("mirror promote dr --topics orders --execute")
	target.Produce("orders", "b c d")
	target.DeleteBelow("orders", 3)
	source.Produce("orders", "forgotten")
	const warning = "It is unknown whether the source has got records for topic orders"
	target.Run("mirror promote dr", warning)
	target.Run("mirror promote dr --execute", warning)
}

// produceLarge writes four records of 600 kB, each of which fills a segment of 1 MiB.
func (c *cluster) produceLarge(topic string) {
	c.T.Helper()
	for key := range byte(4) {
		value := make([]byte, 600_000)
		rand.Read(value)
		kit.Produce(c.T, c.Client(), &kgo.Record{Topic: topic, Key: []byte{key}, Value: value})
	}
}

// limitedBySize returns a source with four large records in one segment, which no limit in bytes
// can remove. The copy has a segment for each record, and has removed the first one.
func limitedBySize(t *testing.T, settings string) (source, target *cluster) {
	source = start(t, "remote.log.storage.url=file://"+t.TempDir())
	target = start(t, append(eagerlyTiered(t.TempDir()), "log.segment.bytes=1048576")...)
	source.Run("topics --create --topic orders --config retention.bytes=1500000 " + settings)
	source.produceLarge("orders")
	target.follow(source)
	target.awaitEnd("orders", 4)
	target.Await("get-offsets --topic orders --time earliest", "orders:0:1")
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
			target.Await("get-offsets --topic orders --time earliest-local", c.localStart)
			source.Run("configs --alter --topic orders --add-config retention.bytes=2000000")
			target.Fails("mirror promote dr --execute", "the source keeps older records of topic orders")
			source.Run("configs --alter --topic orders --add-config retention.bytes=1500000")
			target.Run("mirror promote dr --execute")
		})
	}
}

// The deleted records are still in the copy's only segment, which is larger than the limit.
func TestDeletedRecordsDoNotCountTowardsTheLimitInBytes(t *testing.T) {
	t.Parallel()
	main, standby := following(t, "a b c d")
	main.Run("configs --alter --topic orders --add-config retention.bytes=200")
	standby.Await("configs --describe --topic orders", "retention.bytes=200")
	standby.Run("mirror failover dr --execute")
	main.DeleteBelow("orders", 3)
	main.Run("mirror reverse dr --execute --source " + standby.Addr)
	main.Fails("mirror promote dr --execute", "the source keeps older records of topic orders")
}

// The source's cleaner may run before its retention, and the copy's after it.
func TestACompactedCopyDeletesNoKeyForItsSize(t *testing.T) {
	t.Parallel()
	source := start(t, "log.retention.check.interval.ms=3600000")
	target := start(t, "log.retention.check.interval.ms=100", "log.initial.task.delay.ms=0")
	const create = "topics --create --config segment.bytes=1048576 --config retention.bytes=1500000 --topic "
	source.Run(create + "keys --config cleanup.policy=compact,delete --config min.compaction.lag.ms=3600000")
	source.Run(create + "plain")
	source.produceLarge("keys")
	target.follow(source)
	target.awaitEnd("keys", 4)
	source.produceLarge("plain")
	target.Await("get-offsets --topic plain --time earliest", "plain:0:1")
	target.Run("get-offsets --topic keys --time earliest", "keys:0:0")
	target.Run("mirror promote dr --execute")
	target.Await("get-offsets --topic keys --time earliest", "keys:0:1")
}

// The periodic check has found nothing when the mirror was created.
func TestThePlanOfAPromotionChecksAllPartitionsAnew(t *testing.T) {
	t.Parallel()
	source := start(t, "log.retention.check.interval.ms=3600000")
	target := start(t, "log.retention.check.interval.ms=100", "log.initial.task.delay.ms=0")
	source.Run("topics --create --topic orders --config segment.bytes=1048576 --config retention.bytes=1500000")
	target.follow(source)
	source.produceLarge("orders")
	target.Await("get-offsets --topic orders --time earliest", "orders:0:1")
	source.Run("configs --alter --topic orders --add-config retention.bytes=-1")
	target.Fails("mirror promote dr", "would be refused now: the source keeps older records of topic orders")
}

// The copy is large only because its cleaner has not run.
func TestTheSizeOfACompactedCopyExcusesNoMissingKey(t *testing.T) {
	t.Parallel()
	main, standby := start(t, "log.retention.check.interval.ms=3600000"), start(t, "log.retention.check.interval.ms=3600000")
	main.Run("topics --create --topic orders --config cleanup.policy=compact,delete --config retention.bytes=1")
	main.Produce("orders", "a b c")
	standby.follow(main)
	standby.awaitEnd("orders", 3)
	standby.Run("mirror failover dr --execute")
	main.DeleteBelow("orders", 1)
	main.Run("mirror reverse dr --execute --source " + standby.Addr)
	main.Fails("mirror promote dr --execute", "the source keeps older records of topic orders")
}
