package docs

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"gregor/test/docs/page"
	"gregor/test/kit"
)

const (
	tieredEvents = " --bootstrap-server localhost:9092 --topic events"
	// tieredSettings name a store, and let a broker copy, delete and save its backup without delay.
	tieredSettings = `remote.log.storage.url=file:///mnt/tiered
remote.log.manager.task.interval.ms=200
log.retention.check.interval.ms=200
log.initial.task.delay.ms=0
rlmm.config.remote.log.metadata.topic.num.partitions=1`
)

// startTieredBroker starts a broker on localhost:9092 whose log directory is dir.
func startTieredBroker(p *page.Page, dir string, settings ...string) *page.Job {
	p.Sh("mkdir -p /mnt/tiered")
	return p.Broker(tieredSettings, "log.dirs="+dir, strings.Join(settings, "\n"))
}

// createTieredEvents creates the topic events, and waits until its first records are only remote.
func createTieredEvents(t *testing.T, p *page.Page) {
	t.Helper()
	p.Sh("kafka-topics.sh --create --config remote.storage.enable=true --config segment.bytes=1048576 --config local.retention.bytes=1" +
		tieredEvents)
	addTieredEvents(t, p)
}

// addTieredEvents writes more than two segments to events, and waits until they are only remote.
func addTieredEvents(t *testing.T, p *page.Page) {
	t.Helper()
	end := eventsOffset(t, p, "latest")
	p.Sh("kafka-producer-perf-test.sh --num-records 2500 --record-size 1000 --throughput -1" + tieredEvents)
	// The active segment stays local, and has at most 1,048 of these records.
	kit.Until(t, "two more segments are only remote", func() bool { return eventsOffset(t, p, "earliest-local") >= end+2500-1048 })
}

func eventsOffset(t *testing.T, p *page.Page, which string) int {
	t.Helper()
	answer := p.Background("kafka-get-offsets.sh --time " + which + tieredEvents).Until("events:0:")
	offset, err := strconv.Atoi(answer.Find(`events:0:(-?\d+)`))
	if err != nil {
		t.Fatal(err)
	}
	return offset
}

// firstTieredEvent returns the record with offset 0.
func firstTieredEvent(p *page.Page, port int) string {
	const consume = "kafka-console-consumer.sh --topic events --partition 0 --offset 0 --max-messages 1 --bootstrap-server localhost:"
	return p.Sh(fmt.Sprint(consume, port)).Find(`([A-Z]{1000})`)
}

func TestTieredStoragePage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/tiered-storage.md")
	trial := p.Start("up --tiered").Prints("Ctrl-C")
	p.Run("earliest-local")
	kit.Until(t, "the local part begins above offset 7,000", func() bool { return eventsOffset(t, p, "earliest-local") > 7000 })
	p.Run("console-consumer", "Offset:0\n")
	p.Run("latest-tiered")
	p.Run("remote.log.copy.disable")
	firstTieredEvent(p, 9092)
	p.Run("remote.log.delete.on.disable")
	kit.Until(t, "the log starts with its local part", func() bool { return eventsOffset(t, p, "earliest") > 7000 })
	trial.Interrupt()

	p.Sh("mkdir -p /mnt/tiered")
	p.Broker(p.Block("file:///mnt/tiered")).Prints(p.Block("the remote store works"))
}

func TestTieredEncryptionPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/tiered-encryption.md", "openssl")
	p.Before("tiered check")
	p.Sh("mkdir -p /etc/gregor && cp first.key first.pub /etc/gregor")
	broker := startTieredBroker(p, "/tmp/logs", p.Block("encryption.enabled"))
	createTieredEvents(t, p)
	first := firstTieredEvent(p, 9092)
	p.Background("grep -rq " + first + " /mnt/tiered").Exits(1)
	check := p.Await("tiered check", "Damaged: 0.")
	broker.Interrupt()

	t.Log("the old segments stay readable with a second key pair")
	p.Sh("cd /etc/gregor && openssl genpkey -algorithm RSA -out second.key && openssl pkey -in second.key -pubout -out second.pub")
	p.Broker(p.Block("first,second"), "rsm.config.encryption.key.pair.id=second")
	addTieredEvents(t, p)
	check.Again().Exits(0)
	if firstTieredEvent(p, 9092) != first {
		t.Error("the first record has changed")
	}
}

func TestTieredCheckPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/tiered-check.md")
	startTieredBroker(p, "/tmp/logs")
	createTieredEvents(t, p)
	p.Await("--verify", "Missing segments: 0. Damaged: 0. Gaps: 0. Orphans: 0.")

	object := p.Sh("ls /mnt/tiered/events-*/0/00000000000000000000-*.log").Find(`(\S+)`)
	p.Sh("mv " + object + " saved.log")
	p.Start("tiered check").Exits(1).Prints("Missing segments: 1.")

	orphan := regexp.MustCompile(`.{22}\.log$`).ReplaceAllString(object, "AAAAAAAAAAAAAAAAAAAAAg.log")
	p.Sh("cp saved.log " + object + " && cp saved.log " + orphan + " && touch -d yesterday " + orphan)
	p.Run("--delete-orphans", "Orphans: 1")
	p.Sh("test -e " + orphan)
	p.Run("--execute")
	p.Sh("test ! -e " + orphan)
	firstTieredEvent(p, 9092)
}

func TestTieredRestorePage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/tiered-restore.md")
	const resetBilling = "kafka-consumer-groups.sh --group billing --reset-offsets --execute" + tieredEvents + " --to-offset "
	// lastGeneration returns the time of the newest generation that has the group, or "".
	lastGeneration := func() string {
		listed := p.Sh("gregor tiered generations --bootstrap-server localhost:9092").Output()
		all := regexp.MustCompile(`(?m)^(\S+Z)\s.*\s1\s*$`).FindAllStringSubmatch(listed, -1)
		if all == nil {
			return ""
		}
		return all[len(all)-1][1]
	}
	lost := startTieredBroker(p, "/tmp/lost")
	createTieredEvents(t, p)
	first := firstTieredEvent(p, 9092)
	p.Sh(resetBilling + "1000")
	kit.Until(t, "the backup has the group", func() bool { return lastGeneration() != "" })
	p.Replace("2026-05-17T09:29:45Z", lastGeneration())
	lost.Kill()

	restored := startTieredBroker(p, "/tmp/restored")
	p.Await("tiered restore")
	p.Run("--execute")
	describe := p.Run("--describe", " 1000 ")

	p.Sh("cp config/server.properties rehearsal.properties")
	p.Node("rehearsal.properties", "log.dirs=/tmp/rehearsal",
		"listeners=PLAINTEXT://localhost:9095", "advertised.listeners=PLAINTEXT://localhost:9095").Serves()
	p.Await("--read-only")
	if firstTieredEvent(p, 9092) != first || firstTieredEvent(p, 9095) != first {
		t.Error("a restored cluster has another first record")
	}

	t.Log("a restore with --at undoes a reset of the group")
	before := lastGeneration()
	p.Sh(resetBilling + "7")
	kit.Until(t, "the backup has changed", func() bool { return lastGeneration() != before })
	restored.Interrupt()
	startTieredBroker(p, "/tmp/earlier")
	p.Await("tiered generations", "Damaged objects: 0.")
	p.Await("--at")
	describe.Again().Exits(0).Prints(" 1000 ")
}

func TestTieredClaimPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/tiered-claim.md")
	const behind = "this cluster is behind its remote store"
	broker := startTieredBroker(p, "/tmp/original")
	createTieredEvents(t, p)
	broker.Interrupt()
	p.Sh("cp -a /tmp/original /tmp/moved && cp -a /tmp/original /tmp/backup")

	broker = startTieredBroker(p, "/tmp/moved").Prints(behind)
	p.Start("tiered claim").Exits(1)
	p.Run("--own-topics")
	broker.Prints("this cluster now owns its place in the remote store")
	addTieredEvents(t, p)
	broker.Interrupt()

	broker = startTieredBroker(p, "/tmp/backup").Prints(behind)
	p.Background("gregor tiered claim --bootstrap-server localhost:9092").Exits(1).Prints("--give-up-segments")
	p.Run("--give-up-segments")
	addTieredEvents(t, p)
	broker.Interrupt()

	broker = startTieredBroker(p, "/tmp/another").Prints("this cluster does not own its place")
	p.Run("--execute")
	broker.Prints("the remote store works")
	p.Sh("ls /mnt/tiered/events-*/0", ".rsm-manifest")
}

// The class that the manual shows for Aiven's plugin must be the one with which the plugin is
// tested.
func TestMigrationReferenceHasThePluginsClass(t *testing.T) {
	shown := page.Block(t, "docs/reference/migration.md", "class ByteBufferInputStream")
	if tested := page.Read(t, "test/kit/reference/java/ByteBufferInputStream.java"); shown+"\n" != tested {
		t.Errorf("docs/reference/migration.md must show this class:\n%s", tested)
	}
}
