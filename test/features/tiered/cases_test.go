package tiered

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

var (
	onlyFirst = []int32{1}
	firstTwo  = []int32{1, 2}
)

// aivenKey matches the object keys of the topic "copy" in the layout of Aiven's tiered storage
// plugin.
var aivenKey = regexp.MustCompile(`/copy-[\w-]{22}/0/\d{20}-[\w-]{22}\.(log|indexes|rsm-manifest)$`)

// copyAndRead checks that segments are uploaded, and then deleted from the disks of the leader and
// the follower. Both brokers must still serve their records.
func copyAndRead(t *testing.T, c *cluster) {
	p := c.newTopic(t, "copy", firstTwo)
	p.offload()
	p.wantRecordsFrom(0)
	kit.Until(t, "the follower has deleted a copied segment", func() bool { return p.firstOnDisk(2) > 0 })
	p.awaitFetch(2, 0)
	p.awaitObjects("the first segment is in the bucket", func(first int64) bool { return first == 0 })
	for _, key := range c.store.keys(t, p.name) {
		if !aivenKey.MatchString(key) {
			t.Errorf("the key %s is not in the layout of Aiven's plugin", key)
		}
	}
}

func offsetsAndTools(t *testing.T, c *cluster) {
	p := c.newTopic(t, "offsets", firstTwo)
	localStart := p.offload()
	p.wantOffset("the start", earliest, 0)
	p.wantOffset("the last copied offset", latestTiered, localStart-1)
	p.wantOffset("the first offset to copy", pendingUpload, localStart)
	for _, offset := range []int64{0, 1, 17, localStart - 1, localStart, someSegments - 1} {
		at := p.records[offset].Timestamp.UnixMilli()
		p.wantOffset("the offset for the time of a record", at, offset)
		p.wantOffset("the offset for a time just before a record", at-1, offset)
	}
	p.wantOffset("the offset for a time after all records", time.Now().UnixMilli(), -1)

	for name, offset := range map[string]int64{
		"earliest-local": localStart, "latest-tiered": localStart - 1, "earliest-pending-upload": localStart,
	} {
		got := c.tool(t, "get-offsets", "--topic", p.name, "--time", name)
		if want := fmt.Sprintf("offsets:0:%d\n", offset); got != want {
			t.Errorf("kafka-get-offsets --time %s prints %q, want %q", name, got, want)
		}
	}
}

// localRetentionByTime checks that an active segment older than local.retention.ms is rolled and
// uploaded, so that no record stays on the local disk.
func localRetentionByTime(t *testing.T, c *cluster) {
	p := c.newTopic(t, "idle", firstTwo, "local.retention.bytes=-2", "local.retention.ms=1000")
	p.fill(3)
	p.awaitOffset("the local start", earliestLocal, 3)
	p.wantRecordsFrom(0)
	p.fill(1)
	p.wantRecordsFrom(0)
}

// wantExpiredBelow waits until the remote segments below the given offset are deleted, and checks
// that the log now starts there.
func (p *topic) wantExpiredBelow(start int64) {
	p.t.Helper()
	p.awaitObjects("the expired segments are deleted", func(first int64) bool { return first == start })
	p.wantOffset("the start", earliest, start)
	p.wantRecordsFrom(start)
}

// retentionBySize checks that retention.bytes applies to the sum of remote and local bytes. A
// segment is deleted only if at least retention.bytes remain afterwards.
func retentionBySize(t *testing.T, c *cluster) {
	p := c.newTopic(t, "sized", firstTwo)
	p.offload()
	kit.Must(t, p.alter(fmt.Sprint("retention.bytes=", 2*segmentBytes)))
	p.wantExpiredBelow(2 * perSegment)
}

// retentionByTime checks that a segment is deleted when its newest record is older than
// retention.ms.
func retentionByTime(t *testing.T, c *cluster) {
	p := c.newTopic(t, "aged", firstTwo)
	p.began = p.began.Add(-48 * time.Hour)
	p.fill(2*perSegment + 2)
	p.began = p.began.Add(48 * time.Hour)
	p.offload()
	kit.Must(t, p.alter(fmt.Sprint("retention.ms=", (24*time.Hour).Milliseconds())))
	p.wantExpiredBelow(2 * perSegment)
}

// copyLag checks that a segment is uploaded only once remote.copy.lag.bytes of newer data follow it
// (KIP-1241).
func copyLag(t *testing.T, c *cluster) {
	const lag = 3 * segmentBytes
	p := c.newTopic(t, "lagging", onlyFirst, "local.retention.bytes=-2",
		"remote.copy.lag.ms=86400000", fmt.Sprint("remote.copy.lag.bytes=", lag))
	p.fill(2 * someSegments)
	copied := p.awaitOffset("the last copied offset", latestTiered, 2*someSegments-(lag+2*segmentBytes)/valueBytes)
	if after := (2*someSegments - copied) * (valueBytes + 50); after < lag {
		t.Errorf("offset %d is copied, although only about %d bytes follow it", copied, after)
	}
	kit.Must(t, p.alter("remote.copy.lag.ms=0"))
	p.awaitOffset("the last copied offset", pendingUpload, 2*someSegments-perSegment)
}

func deleteRecords(t *testing.T, c *cluster) {
	const start = 21 // inside a batch of the second segment
	p := c.newTopic(t, "trimmed", firstTwo)
	p.offload()
	var offsets kadm.Offsets
	offsets.AddOffset(p.name, 0, start, -1)
	deleted, err := p.admin.DeleteRecords(kit.Context(t), offsets)
	kit.Must(t, errors.Join(err, deleted.Error()))
	p.wantOffset("the start", earliest, start)
	p.wantOffset("the offset for the time of a deleted record", p.began.UnixMilli(), start)
	p.wantRecordsFrom(start)
	for _, broker := range firstTwo {
		if _, err := p.fetch(broker, start-1); !errors.Is(err, kerr.OffsetOutOfRange) {
			t.Errorf("broker %d answers a fetch of a deleted record with %v, want OFFSET_OUT_OF_RANGE", broker, err)
		}
	}
	p.awaitObjects("only the first segment is deleted", func(first int64) bool { return first == perSegment })
}

// switchOff disables tiered storage in the two steps of KIP-950: it first stops the uploads, and
// then deletes the remote segments. Finally it enables tiered storage again.
func switchOff(t *testing.T, c *cluster) {
	p := c.newTopic(t, "off", firstTwo)
	localStart := p.offload()
	c.tool(t, "configs", "--alter", "--topic", p.name, "--add-config", "remote.log.copy.disable=true,local.retention.bytes=-2")
	p.fill(someSegments)
	p.wantRecordsFrom(0)
	p.wantOffset("the last copied offset without copying", latestTiered, localStart-1)

	kit.Must(t, p.alter("remote.storage.enable=false", "remote.log.delete.on.disable=true"))
	p.awaitNoObjects()
	p.wantOffset("the start", earliest, localStart)
	p.wantRecordsFrom(localStart)

	kit.Must(t, p.alter("remote.storage.enable=true", "remote.log.copy.disable", "local.retention.bytes=1"))
	p.awaitOffloaded()
	p.wantRecordsFrom(localStart)
}

// switchOnLater enables tiered storage on a topic that already has segments. Those segments must be
// uploaded too.
func switchOnLater(t *testing.T, c *cluster) {
	p := c.newTopic(t, "later", onlyFirst, "remote.storage.enable=false")
	p.fill(someSegments)
	p.wantOffset("the last copied offset", latestTiered, -1)
	p.wantOffset("the first offset to copy", pendingUpload, -1)
	kit.Must(t, p.alter("remote.storage.enable=true"))
	p.awaitOffloaded()
	p.reassign(2)
	p.wantRecordsFrom(0)
}

func invalidSettings(t *testing.T, c *cluster) {
	p := c.newTopic(t, "invalid", onlyFirst)
	for _, settings := range [][]string{
		{"cleanup.policy=compact"},
		{"retention.ms=1000", "local.retention.ms=2000"},
		{"retention.bytes=1000", "local.retention.bytes=2000"},
		{"remote.storage.enable=false"},
		{"remote.log.copy.disable=true", "retention.bytes=1000"},
	} {
		if err := p.alter(settings...); !errors.Is(err, kerr.InvalidConfig) {
			t.Errorf("%v: got %v, want INVALID_CONFIG", settings, err)
		}
	}
}

// deleteTopic checks that deleting a topic removes its remote objects, and that a new topic with
// the same name contains none of the old records.
func deleteTopic(t *testing.T, c *cluster) {
	p := c.newTopic(t, "deleted", firstTwo)
	p.offload()
	c.tool(t, "topics", "--delete", "--topic", p.name)
	p.awaitNoObjects()
	p = c.newTopic(t, p.name, firstTwo)
	p.began = p.began.Add(time.Minute)
	p.offload()
	p.wantRecordsFrom(0)
}

// readCommitted checks that a read_committed consumer skips aborted transactions in remote
// segments. One transaction lies within a segment, one spans several, and one has its abort marker
// in the local log.
func readCommitted(t *testing.T, c *cluster) {
	p := c.newTopic(t, "transactions", firstTwo)
	producer := c.client(t, append(smallBatches(p.name), kgo.TransactionalID("tiered"))...)
	abort := func(records, between int) {
		kit.Must(t, producer.BeginTransaction())
		kit.Produce(t, producer, p.newRecords(records, "aborted")...)
		p.fill(between)
		kit.Must(t, producer.EndTransaction(kit.Context(t), kgo.TryAbort))
	}
	abort(1, 1)
	abort(20, 20)
	kit.Must(t, producer.BeginTransaction())
	committed := p.newRecords(5, "committed")
	kit.Produce(t, producer, committed...)
	p.records = append(p.records, committed...)
	kit.Must(t, producer.EndTransaction(kit.Context(t), kgo.TryCommit))
	abort(2, 30)
	p.fill(1)
	p.awaitOffloaded()
	kit.SameRecords(t, p.records, p.read(kgo.FetchIsolationLevel(kgo.ReadCommitted())))
	if all := p.read(); len(all) != len(p.records)+23 {
		t.Errorf("a consumer of uncommitted records gets %d, want %d", len(all), len(p.records)+23)
	}
}

func shareGroup(t *testing.T, c *cluster) {
	p := c.newTopic(t, "shared", firstTwo)
	p.offload()
	c.tool(t, "configs", "--alter", "--entity-type", "groups", "--entity-name",
		"queue", "--add-config", "share.auto.offset.reset=by_duration:PT2H")
	consumer := c.client(t, kgo.ShareGroup("queue"), kgo.ConsumeTopics(p.name))
	ctx := kit.Context(t)
	var got []*kgo.Record
	for len(got) < len(p.records) && ctx.Err() == nil {
		got = append(got, consumer.PollFetches(ctx).Records()...)
	}
	kit.SameRecords(t, p.records, got)
}

// newReplica reassigns a tiered partition to another broker, which must copy only the local
// segments. As the only replica, it must still know the leader epochs and producers of the remote
// records.
func newReplica(t *testing.T, c *cluster) {
	p := c.newTopic(t, "reassigned", onlyFirst)
	p.fill(2)
	idle := p.records[0].ProducerID
	p.newProducer()
	localStart := p.offload()
	c.tool(t, "configs", "--alter", "--topic", p.name, "--delete-config", "local.retention.bytes")
	p.reassign(2)
	if got := p.firstOnDisk(2); got != localStart {
		t.Errorf("the first segment of the new replica is at %d, want the local start %d", got, localStart)
	}
	p.wantOffset("the start", earliest, 0)
	p.wantRecordsFrom(0)
	producers := c.tool(t, "transactions", "describe-producers", "--topic", p.name, "--partition", "0")
	if !regexp.MustCompile(fmt.Sprintf(`(?m)^%d\s`, idle)).MatchString(producers) {
		t.Errorf("the new leader does not know producer %d, whose records are all remote:\n%s", idle, producers)
	}

	kit.Must(t, p.alter("local.retention.bytes=1"))
	p.offload()
	p.wantRecordsFrom(0)
}

func moveBetweenDirectories(t *testing.T, c *cluster) {
	p := c.newTopic(t, "moved", onlyFirst)
	p.offload()
	from := filepath.Dir(filepath.Dir(p.segmentFiles(1)[0]))
	described, err := p.admin.DescribeBrokerLogDirs(kit.Context(t), 1, nil)
	kit.Must(t, err)
	dirs := described.Sorted()
	to := dirs[slices.IndexFunc(dirs, func(d kadm.DescribedLogDir) bool { return d.Dir != from })].Dir
	req := kmsg.NewPtrAlterReplicaLogDirsRequest()
	req.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{
		{Dir: to, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: p.name, Partitions: []int32{0}}}},
	}
	resp, err := req.RequestWith(kit.Context(t), p.client.Broker(1))
	kit.Must(t, err)
	kit.Must(t, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
	kit.Until(t, "the replica has moved", func() bool {
		files := p.segmentFiles(1)
		return len(files) > 0 && strings.HasPrefix(files[0], to+"/")
	})
	p.offload()
	p.wantRecordsFrom(0)
}
