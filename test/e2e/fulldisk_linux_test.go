package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"gregor/test/kit"
)

// disk mounts a small file system.
func disk(t *testing.T, sizeBytes int) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "disk")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%d", sizeBytes)); err != nil {
		if errors.Is(err, unix.EPERM) || errors.Is(err, unix.EACCES) {
			kit.Missing(t, "root, to mount a file system: %v", err)
		}
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, 0); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// A broker's disk fills up. The broker must:
//   - refuse records with a retriable error, and keep its reserved space free
//   - keep serving fetches, offset commits and topic changes
//   - start even if the disk is completely full
//   - accept records again when space is freed
//   - lose no acknowledged record
func TestFullDisk(t *testing.T) {
	const reserve = 8 << 20
	dir := disk(t, 40<<20)
	s := kit.Start(t, kit.Options{Ours: true, Dir: filepath.Join(dir, "data"), Extra: []string{
		fmt.Sprintf("log.dirs.reserved.bytes=%d", reserve), "offsets.topic.num.partitions=1", "log.index.size.max.bytes=4096",
		"log.segment.delete.delay.ms=100", "log.retention.check.interval.ms=200"}})
	kit.CreateTopic(t, s.Addr, "filled", 1, "segment.bytes", "1048576")
	ctx := kit.Context(t)
	cl := kit.Client(t, s.Addr, kgo.DisableIdempotentWrite(), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RecordRetries(0), kgo.RequiredAcks(kgo.AllISRAcks()), kgo.DefaultProduceTopic("filled"))
	admin := kadm.NewClient(cl)
	acked := 0
	produce := func() error {
		value := make([]byte, 100_000)
		copy(value, fmt.Sprintf("%08d", acked))
		err := cl.ProduceSync(ctx, &kgo.Record{Value: value}).FirstErr()
		if err == nil {
			acked++
		}
		return err
	}
	read := func(what string) {
		t.Helper()
		for i, r := range kit.ReadPartition(t, s.Addr, "filled", 0, int64(acked)) {
			if string(r.Value[:8]) != fmt.Sprintf("%08d", i) {
				t.Fatalf("%s: record %d holds %s", what, i, r.Value[:8])
			}
		}
	}
	var err error
	for err == nil {
		err = produce()
	}
	if !errors.Is(err, kerr.KafkaStorageError) || !kerr.IsRetriable(err) {
		t.Fatalf("a full disk after %d records: %v", acked, err)
	}
	if free := freeBytes(t, dir); free < reserve/4 {
		t.Errorf("%d bytes are left of a reserve of %d", free, reserve)
	}
	read("a disk that is nearly full")
	offsets := make(kadm.Offsets)
	offsets.AddOffset("filled", 0, int64(acked), -1)
	if err := admin.CommitAllOffsets(ctx, "readers", offsets); err != nil {
		t.Error("offsets are committed out of the reserve:", err)
	}
	kit.CreateTopic(t, s.Addr, "another", 1)

	// Kill the broker, and fill the rest of the disk as another program might.
	s.Kill()
	rest, err := os.Create(filepath.Join(dir, "rest"))
	if err != nil {
		t.Fatal(err)
	}
	for block := make([]byte, 1<<20); len(block) > 0; {
		if _, err := rest.Write(block); err != nil {
			block = block[:len(block)/2]
		}
	}
	rest.Close()
	if free := freeBytes(t, dir); free > 4096 {
		t.Fatalf("%d bytes are left", free)
	}
	s.Restart(t)
	read("after a start on a full disk")
	// Retry, because the first attempts may use connections that the restart has broken.
	kit.Eventually(t, func() error {
		err := produce()
		if err == nil {
			t.Fatal("a record for a full disk was acknowledged")
		}
		if errors.Is(err, kerr.KafkaStorageError) {
			return nil
		}
		return fmt.Errorf("a record for a full disk: %w", err)
	})

	if err := os.Remove(filepath.Join(dir, "rest")); err != nil {
		t.Fatal(err)
	}
	for range 5 {
		kit.Eventually(t, func() error {
			err := produce()
			if err != nil && !errors.Is(err, kerr.KafkaStorageError) {
				t.Fatalf("production does not go on: %v", err)
			}
			return err
		})
	}
	read("there is room again")
}

func freeBytes(t *testing.T, dir string) int64 {
	t.Helper()
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		t.Fatal(err)
	}
	return int64(st.Bavail) * st.Bsize
}
