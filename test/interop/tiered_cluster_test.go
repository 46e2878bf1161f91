package interop

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/test/kit"
	"gregor/test/kit/reference"
)

// tieredCluster has two nodes: one runs the controller, and the other is only a broker. They share
// one directory as their remote store. Their properties files are written for Apache Kafka with
// Aiven's tiered storage plugin, so each node can run either Apache Kafka or gregor.
type tieredCluster struct {
	t      *testing.T
	bucket string
	nodes  map[int32]*machine
}

func newTieredCluster(t *testing.T, more ...string) *tieredCluster {
	k := kafka(t)
	c := &tieredCluster{t: t, bucket: t.TempDir(), nodes: map[int32]*machine{1: newMachine(t, k, 1), 2: newMachine(t, k, 2)}}
	settings := slices.Concat(tieredSettings(t, k, c.bucket), more)
	settings = append(settings, "controller.quorum.voters=1@"+c.nodes[1].controller(), "offsets.topic.replication.factor=1")
	c.nodes[1].configure("broker,controller", settings...)
	c.nodes[2].configure("broker", settings...)
	for _, m := range c.nodes {
		kit.MustTool(t, "storage", "format", "-t", migratedClusterID, "-c", m.file())
	}
	return c
}

// tieredSettings returns broker settings for Aiven's tiered storage plugin. The intervals are
// short, so that segments are uploaded and deleted quickly.
func tieredSettings(t *testing.T, k *reference.Kafka, bucket string) []string {
	plugin, err := k.Plugin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return []string{
		"transaction.state.log.replication.factor=2",
		"transaction.state.log.min.isr=1",
		"log.initial.task.delay.ms=100",
		"log.retention.check.interval.ms=200",
		"replica.fetch.backoff.ms=100",
		"remote.log.storage.system.enable=true",
		"remote.log.manager.task.interval.ms=200",
		"remote.log.storage.manager.class.name=io.aiven.kafka.tieredstorage.RemoteStorageManager",
		"remote.log.storage.manager.class.path=" + plugin,
		"remote.log.metadata.manager.listener.name=PLAINTEXT",
		"rlmm.config.remote.log.metadata.topic.num.partitions=2",
		"rlmm.config.remote.log.metadata.topic.replication.factor=2",
		"rlmm.config.remote.log.metadata.topic.min.isr=1",
		"rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage",
		"rsm.config.storage.root=" + bucket,
		"rsm.config.key.prefix=cluster/",
		"rsm.config.chunk.size=100000",
	}
}

// encryption generates an RSA key pair, and returns the broker settings that encrypt remote
// segments with it.
func encryption(t *testing.T) []string {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	write := func(kind string, der []byte, err error) string {
		path := filepath.Join(t.TempDir(), "key.pem")
		if err == nil {
			err = os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		return path
	}
	public, publicErr := x509.MarshalPKIXPublicKey(&key.PublicKey)
	private, privateErr := x509.MarshalPKCS8PrivateKey(key)
	return []string{
		"rsm.config.encryption.enabled=true",
		"rsm.config.encryption.key.pair.id=first",
		"rsm.config.encryption.key.pairs=first",
		"rsm.config.encryption.key.pairs.first.public.key.file=" + write("PUBLIC KEY", public, publicErr),
		"rsm.config.encryption.key.pairs.first.private.key.file=" + write("PRIVATE KEY", private, privateErr),
	}
}

func (c *tieredCluster) addr() string { return c.nodes[1].broker() }

// ask retries a request until it succeeds. Each call uses a new client, because a node may have
// switched between gregor and Apache Kafka.
func (c *tieredCluster) ask(what string, try func(context.Context, *kadm.Client) error) {
	c.t.Helper()
	client := kit.Client(c.t, c.addr(), quickMetadata)
	defer client.Close()
	await(c.t, what, func(ctx context.Context) error { return try(ctx, kadm.NewClient(client)) })
}

func (c *tieredCluster) awaitWhole() {
	c.t.Helper()
	c.ask("both brokers are in sync", func(ctx context.Context, admin *kadm.Client) error { return kit.Whole(ctx, admin, 2) })
}

// assign reassigns partition 0 of a topic to the given brokers, and waits until all of them are in
// sync.
func (c *tieredCluster) assign(topic string, brokers ...int32) {
	c.t.Helper()
	c.ask("the reassignment begins", func(ctx context.Context, admin *kadm.Client) error {
		var req kadm.AlterPartitionAssignmentsReq
		req.Assign(topic, 0, brokers)
		resp, err := admin.AlterPartitionAssignments(ctx, req)
		if err != nil {
			return err
		}
		return resp.Error()
	})
	c.ask(fmt.Sprintf("%s is on the brokers %v", topic, brokers), func(ctx context.Context, admin *kadm.Client) error {
		topics, err := admin.ListTopics(ctx, topic)
		p := topics[topic].Partitions[0]
		if err != nil || !slices.Equal(p.Replicas, brokers) || len(p.ISR) != len(brokers) || !slices.Contains(brokers, p.Leader) {
			return fmt.Errorf("the partition is %+v, %v", p, err)
		}
		return nil
	})
}

// firstLocalOffset returns the base offset of the first segment that a broker has of a topic.
func (c *tieredCluster) firstLocalOffset(broker int32, topic string) (int64, error) {
	files, _ := filepath.Glob(filepath.Join(c.nodes[broker].dir, "disk?", topic+"-0", "*.log")) // the pattern is valid
	if len(files) == 0 {
		return 0, fmt.Errorf("broker %d has no segment of %s", broker, topic)
	}
	return strconv.ParseInt(strings.TrimSuffix(filepath.Base(files[0]), ".log"), 10, 64)
}

// objects returns the paths of a topic's files in the remote store, sorted by offset.
func (c *tieredCluster) objects(topic string) (paths []string) {
	// Ignore errors, because the brokers delete files during the walk.
	_ = filepath.WalkDir(c.bucket, func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && strings.Contains(filepath.ToSlash(path), "/cluster/"+topic+"-") {
			paths = append(paths, path)
		}
		return nil
	})
	return paths
}
