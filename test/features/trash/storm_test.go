package trash

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestNoAcknowledgedRecordIsLostToDeletionsAmidWritesMovesAndCrashes(t *testing.T) {
	random := rand.New(rand.NewPCG(uint64(kit.Seed()), 0))
	nodes := kit.StartCluster(t, kit.ClusterOptions{
		Dirs: 2, Extra: []string{keepADay, "auto.create.topics.enable=false", "log.cleaner.backoff.ms=50",
			"metadata.log.max.record.bytes.between.snapshots=2000"},
	})
	c := &cluster{Fixture: kit.NewFixture(t, nodes.Nodes...)}
	name := "t0"
	c.Run("topics --create --topic t0 --config min.insync.replicas=2 --config cleanup.policy=compact --config segment.ms=50")
	acknowledged := map[int64]string{}
	for round := range kit.Size(2, 20) {
		stop := c.keepWriting(name, fmt.Sprint(round), acknowledged)
		var move kadm.AlterReplicaLogDirsReq
		move.Add(filepath.Join(c.Brokers[0].Dir, fmt.Sprint(round%2)), kadm.TopicsSet{name: {0: {}}})
		_, err := c.Admin().AlterBrokerReplicaLogDirs(kit.Context(t), 1, move)
		kit.Must(c.T, err)
		c.Run("topics --delete --topic " + name)
		victim := c.Brokers[1+random.IntN(2)]
		victim.Kill()
		stop()
		next := fmt.Sprint("t", random.IntN(2))
		c.Run("trash restore " + name + " --execute --as " + next)
		name = next
		victim.Restart(t)
		c.AwaitWhole()
	}
	for _, r := range kit.ReadPartition(t, c.Brokers[0].Addr, name, 0, -1) {
		if acknowledged[r.Offset] == string(r.Key) {
			delete(acknowledged, r.Offset)
		}
	}
	if len(acknowledged) > 0 {
		t.Errorf("these records are lost: %v", acknowledged)
	}
}

// keepWriting starts a background producer, and returns once some records are acknowledged. Every
// second record has a unique key, which is stored in acknowledged[offset]. The others share one
// key, so that compaction has something to remove.
func (c *cluster) keepWriting(topic, prefix string, acknowledged map[int64]string) (stop func()) {
	client := c.Client()
	ctx, cancel := context.WithCancel(c.T.Context())
	begun := make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			r := &kgo.Record{Topic: topic, Key: fmt.Append(nil, prefix, "-", i), Value: []byte("x")}
			if client.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte("same"), Value: []byte("x")}, r).FirstErr() != nil {
				return
			}
			acknowledged[r.Offset] = string(r.Key)
			if i == 50 {
				close(begun)
			}
		}
	})
	kit.Receive(c.T, "the first records", begun)
	return func() {
		cancel()
		client.Close()
		writer.Wait()
	}
}
