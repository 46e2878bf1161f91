package logdirs

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

// damagedFiles is a log directory for tests to damage. Its log puts data into every kind of file.
// It has several segments, three leader epochs, a raised log start offset and idempotent producers.
// It also has committed and aborted transactions that span segments, and an open one.
type damagedFiles struct {
	*dirsFixture
	clock *logtest.Clock
	topic [16]byte
}

func newDamagedFiles(t *testing.T) *damagedFiles {
	clock := &logtest.Clock{Ms: logtest.EpochMs}
	disk := vfstest.NewMem(clock.Now)
	f := &damagedFiles{
		&dirsFixture{
			t, disk, Options{Paths: []string{"/a"}, ClusterID: "cluster-1", NodeID: 4, FS: disk, Logger: slog.New(slog.DiscardHandler),
				Clock: clock.Now, Stepped: true},
		}, clock, [16]byte{7, 7, 7},
	}
	cfg := log.DefaultConfig()
	cfg.SegmentBytes, cfg.IndexIntervalBytes, cfg.FileDeleteDelayMs = 900, 150, 0
	f.o.Config = cfg
	return f
}

func (f *damagedFiles) fill(l *log.Log) {
	f.t.Helper()
	epoch := int32(0)
	add := func(b record.Batch) {
		f.clock.Ms += 1000
		if _, err := appendLeader(l, b, epoch, log.Coordinator); err != nil {
			f.t.Fatal(err)
		}
	}
	marker := func(id int64, commit bool) {
		if _, err := l.AppendMarker(log.Marker{ProducerID: id, CoordinatorEpoch: 3, Commit: commit}, epoch); err != nil {
			f.t.Fatal(err)
		}
	}
	var sequences [9]int32
	next := func(id int64) int32 { sequences[id]++; return sequences[id] - 1 }
	text := strings.Repeat("x", 40)
	for i := range 12 {
		epoch = int32(i / 4 * 2)
		add(logtest.BatchAt(f.clock.Ms, fmt.Sprint("plain ", i, text), "second"))
		add(logtest.ProducerBatch(1, 0, next(1), fmt.Sprint("idempotent ", i)))
		add(logtest.TxnBatch(2, 0, next(2), fmt.Sprint("in two ", i)))
		add(logtest.TxnBatch(3, 0, next(3), fmt.Sprint("in three ", i, text)))
		if i%2 == 1 {
			marker(2, i%4 == 1)
		}
		if i%3 == 2 {
			marker(3, i%6 == 2)
		}
	}
	add(logtest.TxnBatch(4, 0, 0, "open"))
	add(logtest.BatchAt(f.clock.Ms, "last"))
	l.SetHighWatermark(l.EndOffset())
	if _, err := l.DeleteRecordsBefore(5); err != nil {
		f.t.Fatal(err)
	}
}

// harms lists the ways in which the tests damage a file.
var harms = []struct {
	name string
	do   func(b []byte, rnd *rand.Rand) []byte // returns the new content, or nil to delete the file
}{
	{"missing", func([]byte, *rand.Rand) []byte { return nil }},
	{"empty", func([]byte, *rand.Rand) []byte { return []byte{} }},
	{"half", func(b []byte, _ *rand.Rand) []byte { return b[:len(b)/2] }},
	{"cut", func(b []byte, rnd *rand.Rand) []byte { return b[:rnd.IntN(len(b)+1)] }},
	{"cut by an entry", func(b []byte, _ *rand.Rand) []byte { return b[:max(0, len(b)-logfile.AbortedTxnSize)] }},
	{"garbage", func(b []byte, rnd *rand.Rand) []byte { return noise(len(b), rnd) }},
	{"zeros", func(b []byte, _ *rand.Rand) []byte { return make([]byte, len(b)) }},
	{"garbage behind", func(b []byte, rnd *rand.Rand) []byte { return append(b, noise(1+rnd.IntN(60), rnd)...) }},
	{"a flipped bit", func(b []byte, rnd *rand.Rand) []byte {
		if len(b) > 0 {
			b[rnd.IntN(len(b))] ^= 1 << rnd.IntN(8)
		}
		return b
	}},
}

func noise(n int, rnd *rand.Rand) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(rnd.Uint32())
	}
	return b
}

// The test damages each file that can be derived from the records, after a clean stop and after a
// kill. The log must either read as before, or be refused with advice.
func TestDamagedDerivedFilesAreRebuiltOrRefused(t *testing.T) {
	if kit.Race {
		t.Skip("this takes many seconds under the race detector; the gate runs this package without it too")
	}
	t.Logf("seed %d", kit.Seed())
	rnd := rand.New(rand.NewPCG(kit.Seed(), 28))
	for _, clean := range []bool{true, false} {
		f := ended(t, clean)
		files := damageable(t, f.disk)
		d := f.dirsFixture.open()
		want, err := logtest.StateOf(d.Get("t", 0))
		f.close(d)
		if err != nil || len(want.Records) < 40 || !strings.Contains(want.Aborted, "{3 ") {
			t.Fatal(len(want.Records), want.Aborted, err)
		}
		for _, path := range files {
			name := filepath.Base(path)
			for _, h := range harms {
				rounds := 1
				if h.name == "a flipped bit" || h.name == "cut" {
					rounds = kit.Size(2, 12)
				}
				for range rounds {
					seed := rnd.Uint64()
					t.Run(fmt.Sprintf("clean=%v/%s/%s", clean, strings.TrimPrefix(path, "/a/"), h.name), func(t *testing.T) {
						harmed(t, clean, path, name, func(b []byte) []byte { return h.do(b, rand.New(rand.NewPCG(seed, 1))) }, want)
					})
				}
			}
		}
	}
}

// ended writes a log to a log directory, and then simulates a clean shutdown or a kill.
func ended(t *testing.T, clean bool) *damagedFiles {
	t.Helper()
	f := newDamagedFiles(t)
	d := f.dirsFixture.open()
	l, err := d.Create("t", f.topic, 0, [16]byte{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	f.fill(l)
	if clean {
		f.close(d)
		return f
	}
	if err := errors.Join(l.Flush(l.EndOffset()/2), d.Checkpoint()); err != nil {
		t.Fatal(err)
	}
	d.background.stop()
	f.disk.Kill()
	return f
}

// damageable lists the files that the test damages, such as indexes and checkpoints. It omits only
// the .log files and the lock file.
func damageable(t *testing.T, fsys vfs.FS) (files []string) {
	t.Helper()
	for _, dir := range []string{"/a", "/a/t-0"} {
		names, err := fsys.ReadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range names {
			switch suffix := filepath.Ext(e.Name()); {
			case e.IsDir(), suffix == logfile.LogSuffix, e.Name() == logfile.LockFile:
			default:
				files = append(files, filepath.Join(dir, e.Name()))
			}
		}
	}
	return files
}

// harmed damages one file of a log directory with the harm function, and reopens the directory. It
// checks that the log is recovered without loss, or that the error tells the operator what to do.
func harmed(t *testing.T, clean bool, path, name string, harm func([]byte) []byte, want logtest.FileState) {
	f := ended(t, clean)
	was, err := logio.ReadFile(f.disk, path)
	if err != nil {
		t.Fatal(err)
	}
	is := harm(slices.Clone(was))
	if is == nil {
		err = f.disk.Remove(path)
	} else {
		err = vfs.WriteFile(f.disk, path, is, vfs.Synced)
	}
	if err != nil {
		t.Fatal(err)
	}
	unreadable := is != nil && string(is) != string(was)
	advice := func(err error) {
		t.Helper()
		if err == nil || !strings.Contains(filepath.FromSlash(err.Error()), filepath.Dir(path)) || !strings.Contains(err.Error(), ";") {
			t.Fatalf("%q: the error does not name the file and what to do: %v", is, err)
		}
	}
	d, err := Open(f.o)
	if name == logfile.MetaPropertiesFile && unreadable && err != nil {
		advice(err)
		return
	}
	if err != nil {
		t.Fatalf("%q: %v", is, err)
	}
	defer d.Close()
	l := d.Get("t", 0)
	if name == logfile.PartitionMetadataFile && l == nil && unreadable {
		advice(d.Broken("t", 0))
		return
	}
	if l == nil {
		t.Fatalf("%q: %v", is, d.Broken("t", 0))
	}
	if id := l.TopicID(); id != f.topic && name != logfile.PartitionMetadataFile {
		t.Fatal(id)
	}
	got, err := logtest.StateOf(l)
	if err != nil {
		t.Fatalf("%x: %v", is, err)
	}
	epochsSaySo := name == logfile.EpochCheckpointFile && strings.Contains(string(is), fmt.Sprintf("\n0 %d\n", got.Start))
	if (name == logfile.LogStartCheckpointFile || epochsSaySo) && got.Start < want.Start {
		// The damaged checkpoint was the only record of a log start offset in the middle of a
		// segment. Deleted records may therefore reappear, but no record may be lost.
		for offset, b := range want.Records {
			if got.Records[offset] != b {
				t.Fatal("lost: ", offset)
			}
		}
		return
	}
	if text := want.Differs(got); text != "" {
		t.Fatalf("%x\nwas %x\n%s", is, was, text)
	}
	// Reopen the directory to check that the rebuilt files are correct too.
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if d, err = Open(f.o); err != nil {
		t.Fatal(err)
	}
	if got, err = logtest.StateOf(d.Get("t", 0)); err != nil || want.Differs(got) != "" {
		t.Fatalf("after another start: %v: %s", err, want.Differs(got))
	}
}

// The log start offset is stored both in leader-epoch-checkpoint and in
// log-start-offset-checkpoint. If the first file has a lower value, the broker cannot tell which
// file is damaged. It must not lose any records.
func TestLowerStartInTheEpochsLosesNothing(t *testing.T) {
	f := ended(t, true)
	d := f.dirsFixture.open()
	want, err := logtest.StateOf(d.Get("t", 0))
	f.must(err)
	f.close(d)
	harmed(t, true, "/a/t-0/"+logfile.EpochCheckpointFile, logfile.EpochCheckpointFile, func(b []byte) []byte {
		return []byte(strings.Replace(string(b), "\n0 5\n", "\n0 1\n", 1))
	}, want)
}
