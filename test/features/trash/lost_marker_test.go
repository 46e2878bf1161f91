package trash

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestNoCommitIncludesRecordsWhoseAbortMarkerIsLost(t *testing.T) {
	t.Parallel()
	// Each case aborts the transaction, and then makes broker 2 the leader of topic "t" although
	// its log lacks the abort marker.
	for name, story := range map[string]func(c *cluster, abort func()){
		"unclean election": func(c *cluster, abort func()) {
			kit.Must(c.T, c.Brokers[1].Stop())
			abort()
			kit.Must(c.T, c.Brokers[2].Stop())
			c.Brokers[1].Restart(c.T)
			c.Run("configs --alter --topic t --add-config unclean.leader.election.enable=true")
		},
		"recovery": func(c *cluster, abort func()) {
			kit.Must(c.T, c.Brokers[1].Stop())
			abort()
			c.loseController()
			kit.Must(c.T, os.RemoveAll(filepath.Join(c.Brokers[2].Dir, "t-0")))
			c.recoverAndStart("--from", c.Brokers[0].Dir)
			c.AwaitWhole()
		},
		"sole replica": (*cluster).loseWritesOf,
	} {
		for version, versions := range transactionVersions {
			t.Run(name+" with "+version, func(t *testing.T) {
				t.Parallel()
				c := start(t, 3, nil)
				replicas := "3:2"
				if name == "sole replica" {
					replicas = "2"
				}
				c.Run("topics --create --topic __transaction_state --replica-assignment 1")
				c.Run("topics --create --topic t --replica-assignment " + replicas)
				healthy := c.transactional(versions, "first", "t")
				c.end(healthy, kgo.TryAbort)
				kit.Must(c.T, healthy.BeginTransaction())
				kit.Produce(t, healthy, &kgo.Record{Topic: "t", Value: []byte("healthy")})
				producer := c.transactional(versions, "x", "t")
				story(c, func() {
					c.end(producer, kgo.TryAbort)
					if version == "version 1" {
						c.addToNext(producer)
					}
				})
				kit.Must(c.T, producer.BeginTransaction())
				kit.Produce(t, producer, &kgo.Record{Topic: "t", Value: []byte("next")})
				c.end(producer, kgo.TryCommit)
				c.end(healthy, kgo.TryCommit)
				c.wantRecords("t", "2:healthy 5:next")
			})
		}
	}
}

func TestALostMarkerIsWrittenAgainWhileItsTransactionWaitsForAnotherPartition(t *testing.T) {
	t.Parallel()
	for want, how := range map[string]kgo.TransactionEndTry{"": kgo.TryAbort, "0:x": kgo.TryCommit} {
		c := start(t, 3, nil)
		c.Run("topics --create --topic __transaction_state --replica-assignment 1")
		c.Run("topics --create --topic t --replica-assignment 2")
		c.Run("topics --create --topic u --replica-assignment 3")
		producer := c.transactional(transactionVersions["version 1"], "x", "t", "u")
		kit.Must(c.T, c.Brokers[2].Stop())
		c.loseWritesOf(func() {
			kit.Must(c.T, producer.EndTransaction(kit.Context(t), how))
			c.wantRecords("t", want)
		})
		c.wantRecords("t", want)
	}
}

func TestACommitOutlastsItsMarker(t *testing.T) {
	t.Parallel()
	for _, versions := range transactionVersions {
		c := start(t, 2, nil)
		c.Run("topics --create --topic __transaction_state --replica-assignment 1")
		c.Run("topics --create --topic t --replica-assignment 2")
		c.Run("topics --create --topic u --replica-assignment 1")
		producer := c.transactional(versions, "x", "t")
		c.loseWritesOf(func() {
			c.end(producer, kgo.TryCommit)
			kit.Must(c.T, producer.BeginTransaction())
			kit.Produce(t, producer, &kgo.Record{Topic: "u"})
		})
		c.wantRecords("t", "0:x")
	}
}

// loseWritesOf simulates a power failure of broker 2. It calls the write function, kills the
// broker, removes the new data from its log of partition t-0, and restarts it.
func (c *cluster) loseWritesOf(write func()) {
	segment := filepath.Join(c.Brokers[1].Dir, "t-0", "00000000000000000000.log")
	before, err := os.Stat(segment)
	kit.Must(c.T, err)
	write()
	c.Brokers[1].Kill()
	kit.Must(c.T, os.Truncate(segment, before.Size()))
	c.Brokers[1].Restart(c.T)
}
