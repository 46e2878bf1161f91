package dump

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/record"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

var codecs = []record.Codec{record.None, record.Gzip, record.Snappy, record.LZ4, record.Zstd}

// oddRecords are also in testdata/format-1.dump, so they must not be changed.
var oddRecords = []record.Record{
	{Timestamp: -1},
	{Timestamp: 1_700_000_000_000, Key: []byte{}, Value: []byte{}},
	{Timestamp: 0, Key: []byte{0, 0, 0, 0, 0, 0, 0, 7}, Value: []byte("\xff\x00\r\n")},
	{Timestamp: 5, Key: []byte("k"), Headers: []record.Header{{Key: "h"}, {Key: "h", Value: []byte{}}, {Value: []byte{0xfe}}}},
}

func TestCopyHasEveryByteAndTheSettingsOfTheOriginal(t *testing.T) {
	from, to, file := startBroker(t, "log.retention.ms=-1"), startBroker(t, "log.cleanup.policy=compact"), newPath(t)
	from.create("orders", len(codecs)+1, "segment.ms", "123456")
	for partition, codec := range codecs {
		from.produce("orders", int32(partition), batchOf(codec, oddRecords...))
	}
	from.dump("orders", file).exits(0, "Dumping: ", "Dumped 20 records", "!WARN")
	to.load("copy", file).exits(0, "Loading: ", "with 6 partitions", "Loaded 20 records", "!WARN")
	for partition, codec := range codecs {
		to.has("copy", int32(partition), oddRecords...)
		same(t, "the codec", record.Codec(to.read("copy", int32(partition))[0].Attrs.CompressionType()), codec)
	}
	to.has("copy", 5)
	to.hasSettings("copy", "segment.ms=123456", "retention.ms=-1", "cleanup.policy=delete")
}

func TestCopyKeepsTheAppendTimesOfTheOriginal(t *testing.T) {
	s, file := startBroker(t, "log.message.timestamp.type=LogAppendTime"), newPath(t)
	s.create("orders", 1)
	s.produce("orders", 0, batchOf(record.None, record.Record{Timestamp: 5}))
	s.dump("orders", file).exits(0)
	s.load("copy", file).exits(0, "!WARN")
	s.has("copy", 0, record.Record{Timestamp: s.read("orders", 0)[0].Timestamp.UnixMilli()})
	s.hasSettings("copy")
}

func TestDumpHasOnlyCommittedRecords(t *testing.T) {
	s, file := startBroker(t), newPath(t)
	s.create("orders", 1)
	producer := kit.Client(t, s.addr, kgo.TransactionalID("t"))
	for _, value := range []string{"aborted", "committed", "aborted", "open"} {
		kit.Must(t, producer.BeginTransaction())
		kit.Produce(t, producer, &kgo.Record{Topic: "orders", Value: []byte(value)})
		if value != "open" {
			kit.Must(t, producer.EndTransaction(t.Context(), value == "committed"))
		}
	}
	s.dump("orders", file).exits(0, "Dumped 1 record ", "A transaction is open in partition 0")
	s.load("copy", file).exits(0)
	same(t, "the value", string(s.read("copy", 0)[0].Value), "committed")
}

func TestDumpCutsBatchesAtTheStartOfTheLogAndAtTheTimes(t *testing.T) {
	s, file := startBroker(t, "log.retention.ms=-1"), newPath(t)
	const base = 1_700_000_000_000
	records := randomRecords(6, 10, 0)
	for i, ms := range []int64{30, 20, 10, 50, 30, 40} {
		records[i].Timestamp = base + ms
	}
	s.create("orders", 1)
	s.produce("orders", 0, batchOf(record.Gzip, records...))
	kit.MustGet(s.admin.DeleteRecords(t.Context(), kadm.Offsets{"orders": {0: {At: 1}}}))
	s.dump("orders", file).exits(0, "Dumped 5 records")
	s.dump("orders", file, "--overwrite", "--from", fmt.Sprint(base+20), "--to", fmt.Sprint(base+40)).exits(0)
	s.load("copy", file).exits(0)
	s.has("copy", 0, records[1], records[4])
	s.dump("orders", file, "--from", "1h", "--to", "2h").exits(1, "is not earlier")
}

func TestFileIsPrivateAndEitherWholeOrUntouched(t *testing.T) {
	s, file := startBroker(t), newPath(t)
	s.create("orders", 1)
	atWrite := func(do func() error) tool.Command {
		return commandOn(&vfs.Fault{FS: vfs.OS{}, Hook: func(op vfs.Op, _ string) error {
			if op == vfs.OpWrite {
				return do()
			}
			return nil
		}})
	}
	appears := atWrite(func() error { return os.WriteFile(file, []byte("precious"), 0o644) })
	s.run(t.Context(), appears, "orders", file).exits(1, "--overwrite")
	s.dump("orders", file).exits(1, "--overwrite")
	s.dump("missing", file, "--overwrite").exits(1, "missing")
	s.dump("orders", filepath.Dir(file), "--overwrite").exits(1, "ordinary file")
	s.dump("orders", "-").exits(1, "pipe")
	full := atWrite(func() error { return vfs.ErrNoSpace })
	s.run(t.Context(), full, "orders", file, "--overwrite").exits(1, "orders.dump cannot be written: no space")
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	s.run(ctx, atWrite(func() error {
		interrupt()
		return nil
	}), "orders", file, "--overwrite").exits(tool.Interrupted)
	same(t, "the old file", string(kit.MustGet(os.ReadFile(file))), "precious")
	same(t, "the number of files", len(kit.MustGet(os.ReadDir(filepath.Dir(file)))), 1)

	s.dump("orders", file, "--overwrite").exits(0, "Dumped 0 records")
	if runtime.GOOS != "windows" {
		same(t, "the mode", kit.MustGet(os.Stat(file)).Mode(), "-rw-------")
	}
	s.load("copy", file).exits(0, "Created topic copy", "Loaded 0 records")
}
