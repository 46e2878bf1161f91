package interop

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// Apache Kafka's kafka-dump-log must be able to read every file and batch that gregor has written.
func TestOurSegmentsPassDumpLog(t *testing.T) {
	t.Parallel()
	s := kit.Start(t, kit.Options{Extra: []string{"offsets.topic.num.partitions=3"}})
	fill(t, s)
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	dumpLogPasses(t, s.Dir)
}

// dumpLogPasses runs dump-log on every segment, index and time index below a directory.
func dumpLogPasses(t *testing.T, dir string) {
	t.Helper()
	k := kafka(t)
	runner, err := k.StartRunner(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer runner.Close()
	files, err := filepath.Glob(filepath.Join(dir, "*", "*"))
	if err != nil {
		t.Fatal(err)
	}
	count := map[string]int{}
	for _, file := range files {
		var flags []string
		kind := filepath.Ext(file)
		switch kind {
		case ".log":
			flags = []string{"--deep-iteration", "--print-data-log"}
			if strings.Contains(file, "__consumer_offsets") {
				flags = append(flags, "--offsets-decoder")
			} else if strings.Contains(file, "__cluster_metadata") {
				flags = append(flags, "--cluster-metadata-decoder")
			}
		case ".index", ".timeindex":
			flags = []string{"--index-sanity-check"}
			if strings.Contains(file, "__cluster_metadata") {
				continue // the indexes of the metadata log are never read
			}
		case ".snapshot", ".checkpoint":
		default:
			continue
		}
		count[kind]++
		result, err := runner.Run(kit.Patience, "", "dump-log", append([]string{"--files", file}, flags...)...)
		if err != nil {
			t.Fatal(err)
		}
		complaint := strings.TrimSpace(firstBatch.ReplaceAllString(result.Stderr, ""))
		if result.Code != 0 || complaint != "" || badDump.MatchString(result.Stdout) {
			t.Errorf("dump-log of %s: exit code %d\n%s\n%s", file, result.Code, complaint, badDump.FindString(result.Stdout))
		}
	}
	t.Logf("files read: %v", count)
	for _, kind := range []string{".log", ".index", ".timeindex", ".snapshot"} {
		if count[kind] == 0 {
			t.Errorf("no %s file was there to read", kind)
		}
	}
}

// badDump matches the messages that kafka-dump-log prints for a corrupt file. The tool exits with
// code 0 even then.
var badDump = regexp.MustCompile(
	`(?s)isvalid: false|Found \d+ invalid bytes|(Mismatches in|Index mismatch|Non-consecutive offsets|Found timestamp mismatch|Found out of order|Could not dump|Could not decode|Failed to|Exception).{0,500}`)

// firstBatch matches a harmless warning that kafka-dump-log prints for every segment except the
// first of a log.
var firstBatch = regexp.MustCompile(`Non-consecutive offsets in \S+\s+-1 is followed by \d+(\s|$)`)

// TestApacheServesOurDirectory starts Apache Kafka on a data directory that gregor has written. The
// directory has records, groups, topics and configurations. It also has the metadata of two gregor
// features: topic protection and the trash for deleted topics.
func TestApacheServesOurDirectory(t *testing.T) {
	t.Parallel()
	handOver(t, kit.Options{}, kit.Options{Apache: true})
}

// TestWeServeApachesDirectory starts gregor on a data directory that Apache Kafka has written.
func TestWeServeApachesDirectory(t *testing.T) {
	t.Parallel()
	handOver(t, kit.Options{Apache: true}, kit.Options{})
}

// TestThereAndBack runs gregor and Apache Kafka alternately on one data directory. Each checks the
// existing records and adds more.
func TestThereAndBack(t *testing.T) {
	kit.SoakOnly(t)
	t.Parallel()
	s := kit.Start(t, kit.Options{Extra: []string{"offsets.topic.num.partitions=3"}})
	want := fill(t, s)
	if !kit.Apache() {
		useTrash(t, s, want)
	}
	for _, apache := range []bool{true, false, true, false} {
		if err := s.Stop(); err != nil {
			t.Fatal(err)
		}
		s = kit.Start(t, kit.Options{Dir: s.Dir, Apache: apache, Extra: []string{"offsets.topic.num.partitions=3"}})
		check(t, s, want)
		more(t, s, want)
	}
	check(t, s, want)
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	dumpLogPasses(t, s.Dir)
}

func handOver(t *testing.T, from, to kit.Options) {
	from.Dir = filepath.Join(t.TempDir(), "data")
	from.Extra = []string{"offsets.topic.num.partitions=3"}
	first := kit.Start(t, from)
	want := fill(t, first)
	if !from.Apache && !kit.Apache() {
		useTrash(t, first, want)
	}
	if err := first.Stop(); err != nil {
		t.Fatal(err)
	}
	to.Dir, to.Extra = from.Dir, from.Extra
	second := kit.Start(t, to)
	check(t, second, want)
	checkTopicNames(t, second, want)
	more(t, second, want)
	check(t, second, want)
	if files, err := os.ReadDir(from.Dir); err == nil {
		for _, f := range files {
			if strings.HasSuffix(f.Name(), "-stray") && !strings.HasPrefix(f.Name(), trashedTopic+"-") {
				t.Errorf("%s was taken for a stray partition", f.Name())
			}
		}
	}
}

// content holds the expected records, by topic and partition.
type content map[string]map[int32][]*kgo.Record

const group = "kept-group"

// fill creates topics that cover the variations of the on-disk format, such as each compression
// codec. It returns their records.
func fill(t *testing.T, s *kit.Server) content {
	t.Helper()
	want := content{}
	t.Logf("GREGOR_SEED=%d", kit.Seed())
	random := rand.New(rand.NewPCG(kit.Seed(), 2))
	for i, codec := range slices.Sorted(maps.Keys(kit.Codecs)) {
		topic := "kept-" + codec
		kit.CreateTopic(t, s.Addr, topic, 2, "segment.bytes", "1048576",
			"index.interval.bytes", "1000", "retention.ms", fmt.Sprint((i+1)*1_000_000_000_000))
		c := kit.Client(t, s.Addr, kgo.ProducerBatchCompression(kit.Codecs[codec]),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(50_000))
		var records []*kgo.Record
		count := 3000 // more than one segment in each partition
		if codec != "none" {
			count = kit.Size(300, count)
		}
		for n := range count {
			value := make([]byte, random.IntN(2000))
			for j := range value {
				value[j] = byte(random.IntN(256))
			}
			r := &kgo.Record{
				Topic: topic, Partition: int32(n % 2), Timestamp: time.UnixMilli(1_700_000_000_000 + int64(n)),
				Key: fmt.Appendf(nil, "key-%d", n%10), Value: value,
			}
			if n%5 == 0 {
				r.Key, r.Value = nil, nil
			}
			if n%3 == 0 {
				r.Headers = []kgo.RecordHeader{{Key: "h", Value: []byte("v")}, {Key: "null"}}
			}
			records = append(records, r)
		}
		kit.Produce(t, c, records...)
		want.add(records...)
	}
	more(t, s, want)

	// Advance one log's start offset, and commit some group offsets.
	admin := kadm.NewClient(kit.Client(t, s.Addr))
	ctx := kit.Context(t)
	cut := kadm.Offsets{}
	cut.Add(kadm.Offset{Topic: "kept-none", Partition: 1, At: 100})
	if _, err := admin.DeleteRecords(ctx, cut); err != nil {
		t.Fatal(err)
	}
	want["kept-none"][1] = want["kept-none"][1][100:]
	commits := kadm.Offsets{}
	for topic, partitions := range want {
		if len(partitions) < 2 {
			continue
		}
		commits.Add(kadm.Offset{Topic: topic, Partition: 1, At: int64(len(topic)), LeaderEpoch: 0, Metadata: "at " + topic})
	}
	kit.Retry(t, func() error { return admin.CommitAllOffsets(ctx, group, commits) })
	return want
}

// more produces records to an existing topic and to a new topic, and adds them to want.
func more(t *testing.T, s *kit.Server, want content) {
	t.Helper()
	c := kit.Client(t, s.Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	fresh := fmt.Sprintf("later-%d", len(want))
	kit.CreateTopic(t, s.Addr, fresh, 1, "retention.ms", "-1") // its records have old timestamps
	for _, topic := range []string{"kept-zstd", fresh} {
		for range 3 {
			r := &kgo.Record{
				Topic: topic, Value: fmt.Appendf(nil, "later %d", len(want[topic][0])), Timestamp: time.UnixMilli(1_750_000_000_000),
			}
			kit.Produce(t, c, r)
			want.add(r)
		}
	}
}

func (c content) add(records ...*kgo.Record) {
	for _, r := range records {
		if c[r.Topic] == nil {
			c[r.Topic] = map[int32][]*kgo.Record{}
		}
		c[r.Topic][r.Partition] = append(c[r.Topic][r.Partition], r)
	}
}

// check reads all records and committed offsets from a server, and compares them with want.
func check(t *testing.T, s *kit.Server, want content) {
	t.Helper()
	ctx := kit.Context(t)
	admin := kadm.NewClient(kit.Client(t, s.Addr))
	for _, topic := range slices.Sorted(maps.Keys(want)) {
		for partition, records := range want[topic] {
			kit.SameRecords(t, records, kit.ReadPartition(t, s.Addr, topic, partition, -1))
		}
	}
	var committed kadm.OffsetResponses
	kit.Retry(t, func() (err error) {
		committed, err = admin.FetchOffsets(ctx, group)
		return err
	})
	for topic, partitions := range want {
		if len(partitions) < 2 {
			continue
		}
		if o, ok := committed.Lookup(topic, 1); !ok || o.At != int64(len(topic)) || o.Metadata != "at "+topic {
			t.Errorf("the group's offset in %s-1 is %+v", topic, o)
		}
	}
	for i, codec := range slices.Sorted(maps.Keys(kit.Codecs)) {
		configs, err := admin.DescribeTopicConfigs(ctx, "kept-"+codec)
		if err != nil {
			t.Fatal(err)
		}
		for _, config := range configs {
			for _, c := range config.Configs {
				if want := fmt.Sprint((i + 1) * 1_000_000_000_000); c.Key == "retention.ms" && c.MaybeValue() != want {
					t.Errorf("retention.ms of kept-%s is %s, want %s", codec, c.MaybeValue(), want)
				}
			}
		}
	}
}
