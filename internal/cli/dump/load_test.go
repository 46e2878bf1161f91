package dump

import (
	"os"
	"slices"
	"testing"

	"gregor/internal/protocol/record"
	"gregor/test/kit"
)

const sample = "testdata/format-1.dump"

func TestDamagedFileChangesNothing(t *testing.T) {
	s, file := startWithRegistry(t), newPath(t)
	whole := kit.MustGet(os.ReadFile(sample))
	flipped := slices.Clone(whole)
	flipped[len(flipped)-10] ^= 1
	for cause, content := range map[string][]byte{
		"cut off": whole[:len(whole)-1], "checksum": flipped, "followed by": slices.Concat(whole, whole), "not written by": []byte("{}"),
	} {
		kit.Must(t, os.WriteFile(file, content, 0o600))
		s.load("copy", file, "--registry", s.url).exits(1, cause, "No record was written")
	}
	s.load("copy", t.TempDir()).exits(1, "not an ordinary file")
	s.lacks("copy")
	same(t, "the subjects", kit.MustGet(s.registry.Subjects(t.Context(), "", true)), "[]")
}

func TestGapsOfCompactionAreClosed(t *testing.T) {
	s, records := startBroker(t), randomRecords(3, 10, 0)
	records[1].Value = nil
	b := record.NewBuilder(record.BuilderOptions{BaseOffset: 90, Codec: record.LZ4, DeleteHorizon: true, DeleteHorizonMs: 7})
	for i, r := range records {
		r.Offset = int64(100 + 7*i)
		b.AppendRecord(r)
	}
	b.ReachTo(200)
	s.load("copy", fileOf(t, original(1, "cleanup.policy=compact"), b.Build())).exits(0, "!WARN")
	s.has("copy", 0, records...)
}

func TestSecondLoadNeedsAppend(t *testing.T) {
	s, records := startBroker(t), randomRecords(3, 10, 0)
	file := fileOf(t, original(2), batchOf(record.None, records...))
	s.load("copy", file).exits(0)
	s.load("copy", file).exits(1, "already has records", "--append")
	s.load("copy", file, "--append", "--config", "retention.ms=1").exits(1, "only for a new topic")
	s.load("copy", file, "--append").exits(0)
	s.has("copy", 1, slices.Concat(records, records)...)
}

func TestRecordsNeverChangeTheirPartition(t *testing.T) {
	s, records := startBroker(t), randomRecords(3, 10, 0)
	file := fileOf(t, original(2), batchOf(record.None, records...))
	s.create("fewer", 1)
	s.load("fewer", file).exits(1, "--partitions 2")
	s.has("fewer", 0)
	s.create("more", 3)
	s.load("more", file).exits(0, "WARN Topic more has 3 partitions")
	s.has("more", 1, records...)
	s.has("more", 2)
	s.load("__consumer_offsets", file).exits(1, "only brokers")
}

func TestLargeBatchesAreSplit(t *testing.T) {
	s, records := startBroker(t), randomRecords(300, 331, 0)
	for _, codec := range codecs {
		s.create(codec.String(), 1, "max.message.bytes", "2000")
		s.load(codec.String(), fileOf(t, original(1), batchOf(codec, records...))).exits(0)
		s.has(codec.String(), 0, records...)
	}
	fitsOnlyCompressed := record.Record{Timestamp: -1, Value: make([]byte, 3<<20)}
	file := fileOf(t, original(1), batchOf(record.Zstd, fitsOnlyCompressed))
	s.load("zstd", file, "--append").exits(0)
	s.create("unpacks", 1, "compression.type", "uncompressed")
	s.load("unpacks", file).exits(1, "max.message.bytes", "3.0 MiB")
}

func TestSettingsThatRefuseRecordsAreRelaxedOnlyInANewTopic(t *testing.T) {
	s := startWithRegistry(t)
	records := slices.Concat(randomRecords(1, 10, 0), randomRecords(1, 5000, dayMs), randomRecords(1, 10, -60_000*30))
	for key, value := range map[string]string{
		"max.message.bytes": "1000", "max.decompressed.message.bytes": "1000", "message.timestamp.type": "LogAppendTime",
		"message.timestamp.before.max.ms": "600000", "message.timestamp.after.max.ms": "1000", "confluent.value.schema.validation": "true",
	} {
		file := fileOf(t, original(1, key+"="+value, "deletion.protection=true"), batchOf(record.Gzip, records...))
		s.load("new-"+key, file).exits(0, "!WARN")
		s.has("new-"+key, 0, records...)
		s.hasSettings("new-"+key, key+"="+value, "deletion.protection=true", "retention.ms=-1")
		s.create(key, 1, key, value)
		s.load(key, file).exits(1, "With "+key+"="+value, "--add-config")
		s.has(key, 0)
	}
}

func TestRecordsAreNeverRemovedSilently(t *testing.T) {
	s, batch := startBroker(t), batchOf(record.None, randomRecords(10, 500, 30*dayMs)...)
	h := original(1, "retention.ms=86400000")
	s.load("fresh", fileOf(t, h, batch)).exits(0, "WARN With retention.ms=86400000")
	h.CreatedMs -= 30 * dayMs
	old := fileOf(t, h, batch)
	s.load("old", old).exits(1, "--config retention.ms=-1", "--allow-loss")
	s.lacks("old")
	s.load("old", old, "--config", "retention.ms=-1").exits(0, "!WARN")
	for key, value := range map[string]string{"retention.ms": "1000", "retention.bytes": "1000", "cleanup.policy": "compact"} {
		s.create(key, 1, "retention.ms", "-1", key, value)
		file := fileOf(t, original(1), batch)
		s.load(key, file).exits(1, "With "+key)
		s.load(key, file, "--allow-loss").exits(0, "WARN With "+key)
	}
	keyless := fileOf(t, original(1, "cleanup.policy=compact"), batchOf(record.None, oddRecords...))
	s.load("keyless", keyless, "--allow-loss").exits(1, "1 record without a key", "--config cleanup.policy=delete")
}

func TestNewTopicLeavesOutWhatTheClusterCannotHave(t *testing.T) {
	s := startBroker(t)
	h := original(1, "min.insync.replicas=2", "remote.storage.enable=true", "leader.replication.throttled.replicas=0:7",
		"vendor.setting=1", "segment.ms=123456")
	h.ReplicationFactor = 3
	file := fileOf(t, h, batchOf(record.None, oddRecords...))
	s.load("copy", file, "--config", "retension.ms=1").exits(1, "retension.ms")
	s.load("copy", file, "--replication-factor", "2").exits(1, "cannot be created")
	s.load("copy", file).exits(0, "factor is 1 instead of 3", "min.insync.replicas is 1 instead of 2",
		"remote.storage.enable=true is left out", "throttled.replicas is left out", "vendor.setting=1 is left out")
	s.hasSettings("copy", "min.insync.replicas=1", "segment.ms=123456", "retention.ms=-1")
}
