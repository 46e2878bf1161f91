package tiered

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// removeFiles removes the files that match the glob patterns from a stopped broker's log
// directories.
func removeFiles(t *testing.T, broker *kit.Server, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		paths, err := filepath.Glob(filepath.Join(broker.Dir, "*", pattern))
		if len(paths) == 0 {
			t.Fatalf("the broker has no %s (%v)", pattern, err)
		}
		for _, path := range paths {
			kit.Must(t, os.RemoveAll(path))
		}
	}
}

// usedCatalogPartitions counts the non-empty partitions of __remote_log_metadata on a broker.
func usedCatalogPartitions(t *testing.T, broker *kit.Server) int {
	paths, err := filepath.Glob(filepath.Join(broker.Dir, "*", "__remote_log_metadata-*", "*.log"))
	kit.Must(t, err)
	used := map[string]bool{}
	for _, path := range paths {
		info, err := os.Stat(path)
		kit.Must(t, err)
		if info.Size() > 0 {
			used[filepath.Dir(path)] = true
		}
	}
	return len(used)
}

// recoverPartitions waits until a dry run of `gregor recover` lists at least the given number of
// lost logs and prints the text want. Then it runs the command with --execute.
func (c *cluster) recoverPartitions(t *testing.T, lost int, want string) (stdout string) {
	t.Helper()
	kit.Eventually(t, func() error {
		plan := kit.Tool(kit.Context(t), t, "", "recover", "--bootstrap-server", c.seed()).Stdout
		if strings.Count(plan, "has lost its log") < lost || !strings.Contains(plan, want) {
			return fmt.Errorf("the plan does not have %d lost logs and %q:\n%s", lost, want, plan)
		}
		return nil
	})
	return c.tool(t, "recover", "--execute")
}

func (c *cluster) awaitLogLine(t *testing.T, text string) {
	t.Helper()
	kit.Until(t, "broker 1 has logged "+text, func() bool { return strings.Contains(c.broker(1).Log(), text) })
}

func (p *topic) deleteBefore(offset int64) {
	p.t.Helper()
	var start kadm.Offsets
	start.AddOffset(p.name, 0, offset, -1)
	deleted, err := p.admin.DeleteRecords(kit.Context(p.t), start)
	kit.Must(p.t, errors.Join(err, deleted.Error()))
}

// cutTransaction writes a transaction that begins in the only uploaded segment and ends after it.
// It returns the records that a read_committed consumer must get from that segment.
func (p *topic) cutTransaction(end kgo.TransactionEndTry) []*kgo.Record {
	p.fill(perSegment - 2)
	producer := p.c.client(p.t, append(smallBatches(p.name), kgo.TransactionalID(p.name))...)
	kit.Must(p.t, producer.BeginTransaction())
	records := p.newRecords(6, "cut")
	kit.Produce(p.t, producer, records...)
	kit.Must(p.t, producer.EndTransaction(kit.Context(p.t), end))
	last := p.awaitOffset("the last copied offset", latestTiered, perSegment-2)
	if end == kgo.TryAbort {
		return p.records
	}
	return slices.Concat(p.records, records)[:last+1]
}

func TestLostLogsContinueAfterTheStore(t *testing.T) {
	onlyOurs(t)
	run := func(t *testing.T, losesCatalog bool) {
		c := startSingle(t, store{dir: t.TempDir()})
		orders := c.newTopic(t, "lost-orders", onlyFirst)
		orders.offload()
		orders.deleteBefore(ordersStart)
		emptied := c.newTopic(t, "lost-emptied", onlyFirst)
		emptied.offload()
		emptied.deleteBefore(someSegments)
		emptied.awaitNoObjects()
		spared := c.newTopic(t, "spared", onlyFirst)
		spared.offload()
		visible := map[*topic][]*kgo.Record{}
		for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
			p := c.newTopic(t, fmt.Sprint("lost-committed-", end), onlyFirst)
			visible[p] = p.cutTransaction(end)
		}
		c.awaitBackup(t)
		kit.Must(t, c.broker(1).Stop())
		removeFiles(t, c.broker(1), "lost-*")
		want := fmt.Sprint("the remote store has the records before offset ", copiedEnd)
		lost := 4
		if losesCatalog {
			lost += usedCatalogPartitions(t, c.broker(1))
			removeFiles(t, c.broker(1), "__remote_log_metadata-*")
			want = "what the remote store has is not known"
		}
		c.broker(1).Restart(t)
		said := c.recoverPartitions(t, lost, want)
		for _, outcome := range []string{"committed", "aborted"} {
			if !strings.Contains(said, "began at offset 12 is "+outcome) {
				t.Errorf("gregor recover does not name the %s transaction that was cut:\n%s", outcome, said)
			}
		}
		c.awaitLogLine(t, "a transaction was cut")

		spared.wantRecordsFrom(0)
		orders = orders.in(c, copiedEnd)
		if losesCatalog {
			c.tiered(t, 0, "claim --own-topics --execute")
		}
		orders.offload()
		orders.wantRecordsFrom(ordersStart)
		emptied.wantOffset("the end", latest, someSegments)
		for p, records := range visible {
			p.records = records
			p.newProducer()
			p.fill(1)
			kit.SameRecords(t, p.records, p.read(kgo.FetchIsolationLevel(kgo.ReadCommitted())))
		}
	}
	atOnce(t, map[string]func(*testing.T){
		"with the catalog":    func(t *testing.T) { run(t, false) },
		"without the catalog": func(t *testing.T) { run(t, true) },
	})
}

// The broker must derive a log's start offset from the remote store when its local files are
// misleading. The test simulates the files left by two other programs:
//   - A gregor version without tiered storage, which ignores the remote records.
//   - Apache Kafka, which deletes remote records without updating the file gregor-remote-part.
func TestTheStoreTellsWhereALogStarts(t *testing.T) {
	onlyOurs(t)
	c := startSingle(t, store{dir: t.TempDir()})
	fileOf := func(p *topic, name string) string { return filepath.Join(filepath.Dir(p.segmentFiles(1)[0]), name) }
	unaware := c.newTopic(t, "unaware", onlyFirst)
	unaware.offload()
	unaware.deleteBefore(ordersStart)
	emptied := c.newTopic(t, "emptied", onlyFirst)
	emptied.offload()
	c.tool(t, "configs", "--alter", "--topic", emptied.name, "--add-config", "remote.log.copy.disable=true,local.retention.bytes=-2")
	oldNote, err := os.ReadFile(fileOf(emptied, "gregor-remote-part"))
	kit.Must(t, err)
	emptied.fill(someSegments)
	emptied.deleteBefore(2 * copiedEnd)
	emptied.awaitNoObjects()
	kit.Until(t, "the deleted segments have left the disk", func() bool { return emptied.firstOnDisk(1) == 2*copiedEnd })
	c.awaitBackup(t)
	kit.Must(t, c.broker(1).Stop())

	kit.Must(t, os.WriteFile(fileOf(emptied, "gregor-remote-part"), oldNote, 0o644))
	kit.Must(t, os.WriteFile(fileOf(unaware, "leader-epoch-checkpoint"), fmt.Appendf(nil, "0\n1\n0 %d\n", copiedEnd), 0o644))
	removeFiles(t, c.broker(1), "unaware-0/gregor-remote-part", "log-start-offset-checkpoint")
	c.broker(1).Restart(t)
	unaware.offload()
	unaware.wantRecordsFrom(ordersStart)
	emptied.awaitOffset("the start", earliest, 2*copiedEnd)
	emptied.wantRecordsFrom(2 * copiedEnd)
}

// A broker is restored from an old backup, without a partition's log. The remote store has newer
// records, with leader epochs that the restored metadata does not know. After recovery, new records
// must get a higher leader epoch and producer id than those records.
func TestLeaderEpochPassesThoseOfTheStore(t *testing.T) {
	onlyOurs(t)
	c := startSingle(t, store{dir: t.TempDir()})
	broker := c.broker(1)
	p := c.newTopic(t, "orders", onlyFirst)
	p.offload()
	kit.Must(t, broker.Stop())
	older := filepath.Join(t.TempDir(), "older")
	kit.Must(t, os.CopyFS(older, os.DirFS(broker.Dir)))
	for range 2 {
		broker.Restart(t)
		kit.Must(t, broker.Stop())
	}
	broker.Restart(t)
	p.newProducer()
	copied := p.offload()
	kit.Must(t, broker.Stop())
	kit.Must(t, os.RemoveAll(broker.Dir))
	kit.Must(t, os.Rename(older, broker.Dir))
	removeFiles(t, broker, "orders-0")
	broker.Restart(t)
	c.recoverPartitions(t, 1, "remote store")

	p = p.in(c, int(copied))
	p.fill(1)
	p.wantRecordsFrom(0)
	got := p.read()
	if last, next := got[copied-1], got[copied]; next.LeaderEpoch <= last.LeaderEpoch || next.ProducerID <= last.ProducerID {
		t.Errorf("the new record has leader epoch %d and producer %d, want more than %d and %d",
			next.LeaderEpoch, next.ProducerID, last.LeaderEpoch, last.ProducerID)
	}
}

// The only replica crashes and loses its last segments, as in a power failure. It must still serve
// the lost records that it had uploaded, and append new records after them.
func TestSoleReplicaGetsItsTailBackFromTheStore(t *testing.T) {
	onlyOurs(t)
	run := func(t *testing.T, hasELR bool) {
		c := startSingle(t, store{dir: t.TempDir()})
		if !hasELR {
			kit.MustTool(t, "features", "--bootstrap-server", c.seed(), "disable", "--feature", "eligible.leader.replicas.version")
		}
		p := c.newTopic(t, "orders", onlyFirst, "local.retention.bytes=-2")
		p.fill(someSegments)
		p.awaitOffset("the last copied offset", latestTiered, copiedEnd-1)
		c.crash()
		for base := 2 * perSegment; base <= copiedEnd; base += perSegment {
			removeFiles(t, c.broker(1), fmt.Sprintf("orders-0/%020d.*", base))
		}
		c.broker(1).Restart(t)
		p = p.in(c, copiedEnd)
		p.fill(1)
		p.wantRecordsFrom(0)
	}
	atOnce(t, map[string]func(*testing.T){
		"with eligible leader replicas": func(t *testing.T) { run(t, true) },
		"without them":                  func(t *testing.T) { run(t, false) },
	})
}

// A broker is restored from an old backup, so neither its log nor its __remote_log_metadata knows
// the newest segments in the remote store. It must find those segments and append after them. That
// must also work if the last segment's manifest is damaged at the first start, and repaired before
// the second.
func TestOlderDiskContinuesAfterTheStore(t *testing.T) {
	onlyOurs(t)
	c := startBrokerAndController(t, store{dir: t.TempDir()})
	broker := c.broker(1)
	p := c.newTopic(t, "orders", onlyFirst)
	p.offload()
	kit.Must(t, broker.Stop())
	older := c.copyDirs(t)
	broker.Restart(t)
	copied := int(p.offload())
	kit.Must(t, broker.Stop())
	kit.Must(t, os.RemoveAll(broker.Dir))
	kit.Must(t, os.Rename(older, broker.Dir))
	if broker.RestartAs(t, "") == nil {
		t.Fatal("the broker has started from an older copy without the operator's word")
	}
	kit.MustTool(t, "recover", "--execute", "--config", filepath.Join(broker.Dir+".config", "server.properties"))

	manifest := objectOf(t, p, copied-perSegment, ".rsm-manifest")
	sound, err := os.ReadFile(manifest)
	kit.Must(t, err)
	putObject(t, manifest, 0)
	broker.Restart(t)
	c.awaitLogLine(t, filepath.Base(manifest))
	kit.Must(t, broker.Stop())
	kit.Must(t, os.WriteFile(manifest, sound, 0o644))
	broker.Restart(t)
	p = p.in(c, copied)
	p.fill(1)
	p.wantRecordsFrom(0)
}

func TestSoleReplicaServesAfterACrashWhileThereIsNoCatalog(t *testing.T) {
	onlyOurs(t)
	c := &cluster{store: store{dir: t.TempDir()}}
	c.add(t, 3, kit.Options{Extra: []string{c.store.url()}})
	p := c.newTopic(t, "orders", onlyFirst)
	p.fill(2)
	c.crash()
	c.broker(1).Restart(t)
	p.fill(2)
	p.wantRecordsFrom(0)
}

func TestLostSettingsNeedTheUsersChoice(t *testing.T) {
	onlyOurs(t)
	rebuilt := startSingle(t, store{dir: t.TempDir()})
	broker := rebuilt.broker(1)
	rebuilt.newTopic(t, "events", onlyFirst, "max.message.bytes=77777").offload()
	rebuilt.awaitBackup(t)
	kit.Must(t, broker.Stop())
	removeFiles(t, broker, "__cluster_metadata-0")
	kit.MustTool(t, "recover", "--execute", "--config", filepath.Join(broker.Dir+".config", "server.properties"))
	broker.Restart(t)
	rebuilt.awaitBackup(t)
	rebuilt.crash()

	c := startSingle(t, rebuilt.store)
	refusal := c.tiered(t, 1, "restore", "had lost settings")
	c.tiered(t, 0, "restore --output json "+regexp.MustCompile(`--at \d\S+`).FindString(refusal), "77777")
}

// Two replicas diverge, because each leads while the other is down. Broker 1 writes first, but
// uploads its records only after broker 2 has written different ones in a later epoch. When broker
// 2 leads again, the uploaded records must replace its own, despite their earlier epoch.
func TestTheStoreWinsAgainstATailThatWasGivenUp(t *testing.T) {
	onlyOurs(t)
	c := startWithOwnController(t, store{dir: t.TempDir()})
	c.newTopic(t, "first", onlyFirst).offload() // creates __remote_log_metadata
	p := c.newTopic(t, "orders", firstTwo, "unclean.leader.election.enable=true",
		"remote.log.copy.disable=true", "local.retention.bytes=-2")
	p.fill(2)
	kit.Must(t, c.broker(2).Stop())
	p.fill(someSegments - 2)
	handOver := func(from, to int32) {
		kit.Must(t, c.broker(from).Stop())
		c.broker(to).Restart(t)
		p.awaitPartition("the other replica leads", func(d kadm.PartitionDetail) bool { return d.Leader == to })
	}
	handOver(1, 2)
	p.in(c, 0).fill(2)
	handOver(2, 1)
	kit.Must(t, p.alter("remote.log.copy.disable=false"))
	p.awaitOffset("the last copied offset", latestTiered, copiedEnd-1)
	handOver(1, 2)
	p = p.in(c, copiedEnd)
	p.fill(1)
	p.wantRecordsFrom(0)
}

func TestAFirstSegmentThatIsPutBackAfterARecoveryIsServed(t *testing.T) {
	onlyOurs(t)
	c := startSingle(t, store{dir: t.TempDir()})
	p := c.newTopic(t, "orders", onlyFirst)
	p.offload()
	kit.Must(t, c.broker(1).Stop())
	lost := 1 + usedCatalogPartitions(t, c.broker(1))
	removeFiles(t, c.broker(1), "orders-0", "__remote_log_metadata-*")
	manifest := objectOf(t, p, 0, ".rsm-manifest")
	sound, err := os.ReadFile(manifest)
	kit.Must(t, err)
	putObject(t, manifest, 0)
	c.broker(1).Restart(t)
	c.recoverPartitions(t, lost, "remote store")
	kit.Must(t, os.WriteFile(manifest, sound, 0o644))
	p.in(c, copiedEnd).wantRecordsFrom(0)
}
