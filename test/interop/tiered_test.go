package interop

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/test/kit"
)

// TestTieredMixedCluster runs one cluster with a gregor broker and an Apache Kafka broker that uses
// Aiven's tiered storage plugin. They share a bucket.
//
// Each broker starts as a follower from the segments that the other has uploaded. It then serves
// those segments, uploads more, and deletes them. Finally gregor takes over Apache Kafka's log
// directory.
func TestTieredMixedCluster(t *testing.T) {
	t.Parallel()
	t.Run("compressed and encrypted", func(t *testing.T) {
		t.Parallel()
		shareBucket(newTieredCluster(t, append(encryption(t), "rsm.config.compression.enabled=true")...), "gregor", "apache", false)
	})
	t.Run("plain under Apache Kafka's controller", func(t *testing.T) {
		kit.SoakOnly(t)
		t.Parallel()
		shareBucket(newTieredCluster(t, "rsm.config.custom.metadata.fields.include=REMOTE_SIZE,OBJECT_PREFIX"), "apache", "gregor", true)
	})
}

// TestApacheKafkaFollowsALeaderThatContinuesAfterTheStore deletes the local log of a gregor leader
// while its Apache Kafka follower is down and behind. After `gregor recover`, the leader continues
// after the last offset in the remote store. The follower must catch up and serve all records.
func TestApacheKafkaFollowsALeaderThatContinuesAfterTheStore(t *testing.T) {
	kit.SoakOnly(t)
	t.Parallel()
	c := newTieredCluster(t)
	c.nodes[1].start("gregor")
	c.nodes[2].start("apache")
	c.awaitWhole()
	p := c.createTopic("lost", 1)
	c.assign(p.name, 1, 2)
	p.writeTransactions()
	c.nodes[2].stop(syscall.SIGTERM)
	p.writeTransactions()
	p.awaitRemote(1)
	c.nodes[1].stop(syscall.SIGTERM)
	dirs, err := filepath.Glob(filepath.Join(c.nodes[1].dir, "disk?", "lost-0"))
	if err != nil || len(dirs) != 1 {
		t.Fatalf("the leader has the logs %v (%v), want one", dirs, err)
	}
	if err := os.RemoveAll(dirs[0]); err != nil {
		t.Fatal(err)
	}
	c.nodes[1].start("gregor")
	awaitTool(t, "has a leader now", "recover", "--bootstrap-server", c.addr(), "--topic", p.name, "--execute")
	c.nodes[2].start("apache")
	c.assign(p.name, 1, 2)
	p.writeTransactions()
	// Wait before changing the leader. A transaction marker that is still in flight would be
	// written twice.
	p.awaitRemote(1)
	c.assign(p.name, 2)
	p.awaitRemote(2)
	p.checkServed()
}

// shareBucket tests two brokers that share a bucket. The two strings name the programs of nodes 1
// and 2: "gregor" or "apache". Pass readable=true if the objects are neither compressed nor
// encrypted.
func shareBucket(c *tieredCluster, first, second string, readable bool) {
	t := c.t
	c.nodes[1].start(first)
	c.nodes[2].start(second)
	c.awaitWhole()
	topics := map[int32]*tieredTopic{1: c.createTopic("first", 1), 2: c.createTopic("second", 2)}
	for _, p := range topics {
		p.writeTransactions()
	}
	for broker, p := range topics {
		p.awaitRemote(broker)
		// The leader has no local records left, so the new replica must start from the remote
		// store.
		c.assign(p.name, 3-broker)
	}
	handedOver := map[int32]int64{}
	for broker, p := range topics {
		// Only gregor keeps the producer state here. An Apache Kafka follower deletes the producer
		// snapshot that it has downloaded, because it has just created an empty one with the same
		// name. This happens whichever broker uploaded the snapshot.
		if c.nodes[3-broker].program == "gregor" {
			p.checkProducer()
		}
		p.checkServed()
		handedOver[broker] = p.endOffset()
		p.writeTransactions()
	}
	for broker, p := range topics {
		p.awaitRemote(3 - broker)
		p.checkServed()
		p.checkObjects(readable)
		p.deleteFirst(handedOver[broker])
	}

	changePrograms(c, topics)

	c.ask("the topics are deleted", func(ctx context.Context, admin *kadm.Client) error {
		_, err := admin.DeleteTopics(ctx, "first", "second")
		return err
	})
	await(t, "the objects of the deleted topics are gone", func(context.Context) error {
		if left := append(c.objects("first"), c.objects("second")...); len(left) > 0 {
			return fmt.Errorf("the bucket has %v", left)
		}
		return nil
	})
}

// changePrograms restarts each Apache Kafka node as gregor, on the same directories. In `make
// soak`, it then restarts all nodes as Apache Kafka.
func changePrograms(c *tieredCluster, topics map[int32]*tieredTopic) {
	for _, program := range kit.Size([]string{"gregor"}, []string{"gregor", "apache"}) {
		awaitTool(c.t, "No problem", "migrate", "check", "--bootstrap-server", c.addr(), "--to", program)
		for id, m := range c.nodes {
			if m.program == program {
				continue
			}
			kit.MustTool(c.t, "migrate", "check", "--config", m.file())
			m.stop(syscall.SIGTERM)
			m.start(program)
			c.awaitWhole()
			topics[3-id].checkServed()
		}
	}
}

// checkObjects checks that the settings for compression and encryption had their effect.
func (p *tieredTopic) checkObjects(readable bool) {
	p.t.Helper()
	var bytes int
	var found bool
	for _, path := range p.objects(p.name) {
		content, err := os.ReadFile(path)
		if err != nil {
			p.t.Fatal(err)
		}
		bytes += len(content)
		found = found || strings.Contains(string(content), "tiered storage")
	}
	if compressed := bytes < len(p.all)*len(tieredText)/10; found != readable || compressed == readable {
		p.t.Fatalf("the objects of %s have %d bytes, and show their text: %v", p.name, bytes, found)
	}
}
