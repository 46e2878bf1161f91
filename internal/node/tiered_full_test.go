package node

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"

	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/config"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/objstore/storetest"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Disks fill up while the remote store is down. When the store returns, the brokers must free space
// without waiting for the periodic retention check, which is minutes away in this test.
func TestFullDisksFreeThemselvesWhenTheStoreIsBackAlsoAfterARestart(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var used atomic.Int64
	var storeWorks atomic.Bool
	store := storetest.NewMemory()
	start := func(disk vfs.FS, props []string) *Node {
		m := map[string]string{
			"remote.log.storage.url": "file:///store", "remote.log.manager.task.interval.ms": "200",
			"remote.log.manager.task.retry.backoff.max.ms": "500", "replica.fetch.backoff.ms": "50",
			"rlmm.config.remote.log.metadata.topic.num.partitions": "1", "rlmm.config.remote.log.metadata.topic.replication.factor": "2",
		}
		must(config.Override(m, append(props, "log.dirs=/data/a")))
		client := store.Client()
		client.SetFaults(func(storetest.Request) storetest.Fault {
			if storeWorks.Load() {
				return storetest.Fault{}
			}
			return storetest.Fault{Err: storetest.ErrDown}
		})
		hooks := Hooks{Disk: func(vfs.FS) vfs.FS { return fillable{disk, &used} }}
		n, err := Start(kit.Context(t), Options{
			Config: values(t, m), Hooks: hooks, Store: client, Logs: logging.New(&kit.Buffer{}, slog.LevelInfo),
		})
		must(err)
		t.Cleanup(func() { _ = n.Close(context.Background()) })
		return n
	}
	firstProps := newCluster(t, 1).props(1)
	secondProps := append(slices.Clone(firstProps), "node.id=2", "process.roles=broker", "listeners=PLAINTEXT://127.0.0.1:0")
	secondDisk := vfstest.NewMem(nil)
	first := start(vfstest.NewMem(nil), firstProps)
	second := start(secondDisk, secondProps)
	client := kit.Client(t, first.Addr(""), kgo.ProducerBatchCompression(kgo.NoCompression()))
	settings := map[string]*string{
		"remote.storage.enable": new("true"), "local.retention.bytes": new("1"), "internal.segment.bytes": new("8192"),
	}
	_, err := kadm.NewClient(client).CreateTopic(kit.Context(t), 1, 2, settings, "events")
	must(err)
	for range 4 {
		must(client.ProduceSync(kit.Context(t), &kgo.Record{Topic: "events", Value: bytes.Repeat([]byte("x"), 5000)}).FirstErr())
	}

	used.Store(1<<30 - 5<<20)
	must(second.Close(kit.Context(t)))
	second = start(secondDisk, secondProps)
	isFull := func(p health.Problem) bool { return p.Kind == health.DiskFull }
	for _, n := range []*Node{first, second} {
		kit.Until(t, "the disk is full", func() bool {
			return n.storage.dirs.Get("events", 0) != nil && slices.ContainsFunc(n.problems.Problems(), isFull)
		})
	}
	storeWorks.Store(true)
	for _, n := range []*Node{first, second} {
		kit.Until(t, "the copied segments have left the disk", func() bool {
			return n.storage.dirs.Get("events", 0).LocalStartOffset() == 3
		})
	}
	once := kit.Client(t, first.Addr(""), kgo.DisableIdempotentWrite(), kgo.RecordRetries(0), kgo.ClientID("ops"))
	err = once.ProduceSync(kit.Context(t), &kgo.Record{Topic: ident.RemoteLogTopic}).FirstErr()
	if err != nil {
		t.Errorf("a tool with a client id of its own cannot write to the catalog: %v", err)
	}
}
