//go:build unix

package operators

import (
	"syscall"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestCrashedLeaderKeepsNoRecordsThatWereNeverCommitted(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 3)
	leader, follower := nodes[1], nodes[2]
	nodes[0].configure(controller, voters(nodes[0]), "broker.session.timeout.ms=30000")
	leader.configure(broker, voters(nodes[0]), "replica.lag.time.max.ms=600000")
	follower.configure(broker, voters(nodes[0]))
	up(nodes...)
	events := createTopic(t, leader, "events", "2:3", "retention.ms=-1")
	events.write(leader)
	client := clientOf(t, leader, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	defer client.Close()
	kit.Produce(t, client, &kgo.Record{Topic: "events"}) // the client gets its metadata while all brokers answer
	kit.Must(t, follower.process.Cmd.Process.Signal(syscall.SIGSTOP))
	// Write more records than the paused follower's pending fetches can return.
	for range 50 {
		kit.Produce(t, client, &kgo.Record{Topic: "events", Value: make([]byte, 1000)})
	}
	crash(leader)
	kit.Must(t, follower.process.Cmd.Process.Signal(syscall.SIGCONT))
	up(leader)
	leader.await(`truncating the log where it differs`)
	events.awaitInSync(follower)
	leader.awaitNoDirs("*-stray")
}
