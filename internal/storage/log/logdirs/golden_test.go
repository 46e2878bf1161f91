package logdirs

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

// kafkaDir copies the log directory that Apache Kafka wrote.
func kafkaDir(t *testing.T) string {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../testdata/kafka-4.3.0")); err != nil {
		t.Fatal(err)
	}
	return dir
}

func kafkaOptions(dir string) Options {
	c := log.DefaultConfig()
	c.IndexIntervalBytes, c.SegmentBytes, c.RetentionMs = 100, 1500, -1
	return Options{Paths: []string{dir}, NodeID: 1, Config: c}
}

// goldenValues returns the records that Apache Kafka wrote to the test data's log, as
// "offset:value", starting at offset 2.
func goldenValues() (want []string) {
	offset := 0
	add := func(v string) {
		if offset >= 2 {
			want = append(want, fmt.Sprintf("%d:%s", offset, v))
		}
		offset++
	}
	for codec := range 5 {
		for i := range 9 {
			add(fmt.Sprintf("value %d.%d.%d %s", codec, i/3, i%3, strings.Repeat("a", 79)))
		}
	}
	for i := range 4 {
		add(fmt.Sprint("txn ", i))
		add("second")
		add(fmt.Sprint("marker ", i))
	}
	add("open")
	return want
}

func checkGolden(t *testing.T, d *Dirs) {
	t.Helper()
	l := d.Get("golden", 0)
	if l == nil {
		t.Fatal(d.Broken("golden", 0))
	}
	if l.EndOffset() != 58 || l.LatestEpoch() != 0 || l.Segments() != 3 {
		t.Fatal(l.EndOffset(), l.LatestEpoch(), l.Segments())
	}
	got, err := logtest.Values(l, 2)
	if err != nil {
		t.Fatal(err)
	}
	want := goldenValues()
	if len(got) != len(want) {
		t.Fatalf("%d records, want %d", len(got), len(want))
	}
	for i := range got {
		if _, offset, _ := strings.Cut(want[i], "marker"); offset == "" && got[i] != want[i] {
			t.Errorf("got %q, want %q", got[i], want[i])
		}
	}
	l.SetHighWatermark(58)
	if l.LastStableOffset() != 57 {
		t.Errorf("LSO %d", l.LastStableOffset())
	}
	if txns, err := l.LocalAborted(0, 58); err != nil || fmt.Sprint(txns) != "[{5 48 50 51} {5 54 56 57}]" {
		t.Error(txns, err)
	}
}

func TestSearchByTimeWorksWithTheIndexesOfApacheKafka(t *testing.T) {
	d := kit.MustGet(Open(kafkaOptions(kafkaDir(t))))
	defer d.Close()
	l := d.Get("golden", 0)
	var offsets, times []int64
	for next := l.StartOffset(); next < l.EndOffset(); {
		slice := kit.MustGet(l.Read(next, l.EndOffset(), 1, true))
		b := record.Batch(kit.MustGet(slice.Bytes()))
		slice.Close()
		for r, err := range b.Records() {
			kit.Must(t, err)
			if r.Offset >= next {
				offsets, times = append(offsets, r.Offset), append(times, r.Timestamp)
			}
		}
		next = b.NextOffset()
	}
	for _, found := range times {
		for _, ts := range []int64{found - 1, found} {
			want := offsets[slices.IndexFunc(times, func(other int64) bool { return other >= ts })]
			if got, _, _, err := l.OffsetForTimestamp(ts); got != want || err != nil {
				t.Errorf("time %d is at offset %d, %v; want %d", ts, got, err, want)
			}
		}
	}
}

func TestDirectoryOfApacheKafkaCanBeOpened(t *testing.T) {
	dir := kafkaDir(t)
	d, err := Open(kafkaOptions(dir))
	if err != nil {
		t.Fatal(err)
	}
	checkGolden(t, d)
	l := d.Get("golden", 0)
	if l.StartOffset() != 2 || l.RecoveryPoint() != 58 || d.dirs[0].stopEpoch < 0 {
		t.Error(l.StartOffset(), l.RecoveryPoint(), d.dirs[0].stopEpoch)
	}
	if !d.Missing(ident.TopicPartition{Topic: "__transaction_state", Partition: 0}, [16]byte{1}) || d.PreviousBrokerEpoch() != -1 {
		t.Error("the stop counts as clean, although Kafka's checkpoints list a log that was left out of the test data")
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	compareGolden(t, dir, "*/*")
	compareGolden(t, dir, "*-checkpoint")
}

// The test deletes the indexes and producer snapshots of a log that Apache Kafka wrote. Recovery
// must rebuild the same files from the segments.
func TestRecoveryRebuildsTheSameFilesAsApacheKafka(t *testing.T) {
	dir := kafkaDir(t)
	for _, pattern := range []string{"*-checkpoint", ".kafka_cleanshutdown", "*/*.index", "*/*.timeindex", "*/*.txnindex", "*/*.snapshot"} {
		names, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil || len(names) == 0 {
			t.Fatal(pattern, err)
		}
		for _, name := range names {
			if err := os.Remove(name); err != nil {
				t.Fatal(err)
			}
		}
	}
	f, err := os.OpenFile(filepath.Join(dir, "golden-0", "00000000000000000045.log"), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.Write(logtest.Batch("torn")[:65])
	if cerr := f.Close(); err != nil || cerr != nil {
		t.Fatal(err, cerr)
	}
	d, err := Open(kafkaOptions(dir))
	if err != nil {
		t.Fatal(err)
	}
	checkGolden(t, d)
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	compareGolden(t, dir, "*/*")
}

// compareGolden compares files with Kafka's, byte by byte.
func compareGolden(t *testing.T, dir, pattern string) {
	t.Helper()
	const golden = "../testdata/kafka-4.3.0"
	names, err := filepath.Glob(filepath.Join(golden, pattern))
	if err != nil || len(names) == 0 {
		t.Fatal(pattern, err)
	}
	for _, name := range names {
		rel, _ := filepath.Rel(golden, name)
		want, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(filepath.Join(dir, rel))
		if err != nil {
			t.Error(err)
			continue
		}
		if strings.HasSuffix(rel, "-offset-checkpoint") {
			// Compare only the entry of golden-0. Kafka's checkpoint also lists partitions that the
			// test data omits, and the order of entries may differ.
			g, gerr := logfile.DecodeOffsetCheckpoint(rel, got)
			w, werr := logfile.DecodeOffsetCheckpoint(rel, want)
			key := ident.TopicPartition{Topic: "golden", Partition: 0}
			if gerr != nil || werr != nil || g[key] != w[key] {
				t.Errorf("%s: %v, %v; want %v, %v", rel, g, gerr, w, werr)
			}
			continue
		}
		if !bytes.Equal(got, want) {
			t.Errorf("%s: %d bytes %x, want %d bytes %x", rel, len(got), got[:min(len(got), 100)], len(want), want[:min(len(want), 100)])
		}
	}
}
