package tiered

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gregor/bench/load"
	"gregor/internal/base/clock"
	"gregor/internal/base/vfs"
	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/credentials"
	"gregor/internal/storage/objstore/s3"
	"gregor/test/kit"
	"gregor/test/kit/reference"
	"gregor/test/kit/seaweed"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// system is one configuration to benchmark: gregor or Apache Kafka, with one kind of remote store.
type system struct {
	name   string
	apache bool
	s3     bool
	// latency is added to each request to the remote store, once the test data has been uploaded.
	latency time.Duration
}

var (
	gregorOnS3        = system{name: "gregor-s3", s3: true}
	gregorOnSlowS3    = system{name: "gregor-s3-50ms", s3: true, latency: 50 * time.Millisecond}
	gregorOnDirectory = system{name: "gregor-directory"}
	apacheOnDirectory = system{name: "apache-directory", apache: true}
)

const (
	prefix       = "bench/"
	chunkBytes   = 4 << 20
	segmentBytes = 64 << 20
	batchRecords = 128
	recordBytes  = 1000
	patience     = 3 * time.Minute
)

// bucket is the remote store of a benchmark. It starts empty.
type bucket struct {
	objstore.Store
	// settings configures a broker to use this store.
	settings []string
	// latency is the delay in nanoseconds that a proxy adds to each request. Only the systems with
	// a slow store use that proxy.
	latency atomic.Int64
}

func (s system) newBucket(t *testing.T) *bucket {
	b := &bucket{settings: []string{
		"remote.log.manager.task.interval.ms=500",
		"log.retention.check.interval.ms=100",
		"log.initial.task.delay.ms=100",
		"rlmm.config.remote.log.metadata.topic.replication.factor=1",
		"rlmm.config.remote.log.metadata.topic.min.isr=1",
	}}
	var err error
	if s.s3 {
		server := seaweed.Start(t)
		endpoint := server.Endpoint
		if s.latency > 0 {
			endpoint = startDelayingProxy(t, endpoint, &b.latency)
		}
		b.settings = append(b.settings,
			fmt.Sprintf("remote.log.storage.url=s3://%s/%s?endpoint=%s", server.Bucket, prefix, endpoint),
			"rsm.config.storage.aws.access.key.id="+server.AccessKey,
			"rsm.config.storage.aws.secret.access.key="+server.SecretKey)
		keys := credentials.Options{AccessKey: server.AccessKey, SecretKey: server.SecretKey}
		b.Store, err = s3.New(s3.Options{Bucket: server.Bucket, Endpoint: endpoint, Region: server.Region, Credentials: keys})
	} else {
		dir := t.TempDir()
		if err := os.Mkdir(filepath.Join(dir, prefix), 0o755); err != nil {
			t.Fatal(err)
		}
		b.settings = append(b.settings, s.directorySettings(t, dir)...)
		b.Store, err = objstore.OpenDirectory(vfs.OS{}, dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close() })
	return b
}

// directorySettings gives Aiven's plugin the cache and the read-ahead that gregor has by default.
func (s system) directorySettings(t *testing.T, dir string) []string {
	if !s.apache {
		return []string{"remote.log.storage.url=" + filepath.Join(dir, prefix)}
	}
	kafka, err := reference.Fetch(t.Context(), reference.Version)
	if err != nil {
		t.Fatal(err)
	}
	classPath, err := kafka.Plugin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return []string{
		"remote.log.storage.system.enable=true",
		"remote.log.storage.manager.class.name=io.aiven.kafka.tieredstorage.RemoteStorageManager",
		"remote.log.storage.manager.class.path=" + classPath,
		"remote.log.metadata.manager.listener.name=PLAINTEXT",
		"rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage",
		"rsm.config.storage.root=" + dir,
		"rsm.config.key.prefix=" + prefix,
		fmt.Sprint("rsm.config.chunk.size=", chunkBytes),
		"rsm.config.fetch.chunk.cache.class=io.aiven.kafka.tieredstorage.fetch.cache.MemoryChunkCache",
		fmt.Sprint("rsm.config.fetch.chunk.cache.size=", 128<<20),
		fmt.Sprint("rsm.config.fetch.chunk.cache.prefetch.max.size=", 8*chunkBytes),
	}
}

// startDelayingProxy starts a proxy for endpoint, and returns the proxy's URL. It delays each
// request by the current value of *delay, in nanoseconds.
func startDelayingProxy(t *testing.T, endpoint string, delay *atomic.Int64) string {
	target, err := url.Parse(endpoint)
	if err != nil {
		t.Fatal(err)
	}
	// This proxy leaves the Host header unchanged, so the requests' S3 signatures stay valid.
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = &http.Transport{MaxIdleConnsPerHost: 100, DisableCompression: true}
	proxy.BufferPool = &proxyBuffers{}
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		clock.Sleep(r.Context(), time.Duration(delay.Load()))
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// proxyBuffers is a pool of large copy buffers, which reduce the proxy's CPU use.
type proxyBuffers struct{ pool sync.Pool }

func (p *proxyBuffers) Get() []byte {
	if b, ok := p.pool.Get().(*[]byte); ok {
		return *b
	}
	return make([]byte, 256<<10)
}

func (p *proxyBuffers) Put(b []byte) { p.pool.Put(&b) }

// node is one broker with its store.
type node struct {
	*kit.Server
	bucket *bucket
	client *kgo.Client
}

func (s system) start(t *testing.T) *node {
	b := s.newBucket(t)
	server := kit.Start(t, kit.Options{Apache: s.apache, Ours: !s.apache, Fast: true, Extra: b.settings})
	return &node{Server: server, bucket: b, client: kit.Client(t, server.Addr)}
}

// topicSettings returns the settings of a topic that keeps all records, and at most localBytes of
// them locally if it is tiered.
func topicSettings(tiered bool, segmentBytes, localBytes int) []string {
	settings := []string{"segment.bytes", fmt.Sprint(segmentBytes), "file.delete.delay.ms", "0"}
	if tiered {
		settings = append(settings, "remote.storage.enable", "true", "local.retention.bytes", fmt.Sprint(localBytes))
	}
	return settings
}

// createTopic creates a topic, and returns the address of each partition's leader.
func (n *node) createTopic(t *testing.T, topic string, partitions int, settings []string) []string {
	kit.CreateTopic(t, n.Addr, topic, partitions, settings...)
	if _, err := load.Leaders(kit.Context(t), n.Addr, []string{topic}, partitions, 1); err != nil {
		t.Fatal(err)
	}
	return slices.Repeat([]string{n.Addr}, partitions)
}

func newBatch() []byte { return load.Batch(batchRecords, recordBytes, time.Now().UnixMilli()) }

// fill writes the given number of full segments to each partition, plus one more batch. It returns
// the offset of that batch.
func fill(t *testing.T, topic string, leaders []string, segments, segmentBytes int) int64 {
	batch := newBatch()
	batches := segments * (segmentBytes / len(batch))
	if err := load.Fill(t.Context(), topic, leaders, batch, batches+1); err != nil {
		t.Fatal(err)
	}
	return int64(batches * batchRecords)
}

// Special timestamps in a ListOffsets request.
const (
	earliestLocal = -4
	latestTiered  = -5
)

// listOffsets returns the offset of each partition for a timestamp.
func listOffsets(ctx context.Context, client *kgo.Client, topic string, partitions int, timestamp int64) ([]int64, error) {
	asked := kmsg.ListOffsetsRequestTopic{Topic: topic}
	for i := range int32(partitions) {
		asked.Partitions = append(asked.Partitions, kmsg.ListOffsetsRequestTopicPartition{
			Partition: i, Timestamp: timestamp, CurrentLeaderEpoch: -1,
		})
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1
	req.Topics = []kmsg.ListOffsetsRequestTopic{asked}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	offsets := make([]int64, partitions)
	for _, answered := range resp.Topics {
		for _, p := range answered.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, err
			}
			offsets[p.Partition] = p.Offset
		}
	}
	return offsets, nil
}

// awaitOffsets polls ListOffsets with the given timestamp, until the result for every partition has
// reached the given minimum.
func awaitOffsets(t *testing.T, client *kgo.Client, topic string, partitions int, timestamp, least int64) {
	t.Helper()
	err := kit.Poll(patience, func() error {
		offsets, err := listOffsets(t.Context(), client, topic, partitions, timestamp)
		if err != nil {
			return err
		}
		if lowest := slices.Min(offsets); lowest < least {
			return fmt.Errorf("%s: timestamp %d has offset %d, want %d", topic, timestamp, lowest, least)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// remoteTopic creates a topic with the given number of segments per partition, and waits until they
// exist only in the remote store. It returns the end offset of those segments.
func (n *node) remoteTopic(t *testing.T, topic string, partitions, segments, segmentBytes int) int64 {
	leaders := n.createTopic(t, topic, partitions, topicSettings(true, segmentBytes, 1))
	end := fill(t, topic, leaders, segments, segmentBytes)
	awaitOffsets(t, n.client, topic, partitions, earliestLocal, end)
	return end
}

func (n *node) stop(t *testing.T) {
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}
}

func megabytesPerSecond(bytes int64, took time.Duration) float64 {
	return float64(bytes) / megabyte / took.Seconds()
}
