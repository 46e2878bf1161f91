package signals

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"

	"gregor/internal/cli/tool"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// consumeOrders is a console-consumer command line, to which the caller appends a group name. With
// its long timeouts, the consumer commits offsets only on exit, and stays in the group unless it
// leaves explicitly.
const consumeOrders = "console-consumer" + toBroker + " --topic orders --from-beginning" +
	" --command-property auto.commit.interval.ms=600000 --command-property session.timeout.ms=600000 --group "

func TestToolsCleanUpOrSayWhatIsLeft(t *testing.T) {
	t.Parallel()
	broker := startBroker(t)
	var all sync.WaitGroup
	run := func(name string, f fault, test func(*testing.T, *peer)) {
		all.Go(func() { t.Run(name, func(t *testing.T) { test(t, startPeer(t, broker, f)) }) })
	}
	healthy := fault{at: func(int, kmsg.Key) bool { return false }}
	run("no tool waits for its input", healthy, endsWithoutInput)
	for how, dies := range map[string]bool{"freezes": false, "dies": true} {
		for key, want := range map[kmsg.Key]string{kmsg.OffsetCommit: "could not be committed", kmsg.LeaveGroup: "total of 1 messages"} {
			run(how+" at "+key.Name(), fault{at: atKey(key), dies: dies}, func(t *testing.T, p *peer) {
				consumer := start(t, p, longTimeout, nil, consumeOrders+"$NAME")
				kit.AwaitText(t, consumer.out.String, "first")
				consumer.interrupt()
				consumer.expect(t, tool.Interrupted, want)
			})
		}
		for _, line := range []string{"console-producer --topic out" + toBroker, "producer-perf-test" + measuring} {
			f := fault{at: atKey(kmsg.Produce), dies: dies}
			run(how+" before a producer is interrupted", f, func(t *testing.T, p *peer) {
				producer := start(t, p, longTimeout, openInput(t, "a\n"), line)
				kit.Receive(t, "the request", p.failed.Done())
				producer.interrupt()
				producer.expect(t, tool.Interrupted, "records were not acknowledged")
			})
			run(how+" before a producer times out", f, func(t *testing.T, p *peer) {
				producer := start(t, p, longTimeout, strings.NewReader("a\n"), line+" --command-property delivery.timeout.ms=1000")
				producer.expect(t, 1, "records were not acknowledged")
			})
		}
	}
	all.Wait()
}

// An interrupted tool has only a few seconds to clean up. This test is therefore not parallel: the
// other tests start many processes at once, which could slow the tool down.
func TestToolsCleanUpAtAHealthyBroker(t *testing.T) {
	broker := startBroker(t)
	run := func(name string, test func(*testing.T, *peer)) {
		healthy := fault{at: func(int, kmsg.Key) bool { return false }}
		t.Run(name, func(t *testing.T) { test(t, startPeer(t, broker, healthy)) })
	}
	run("a consumer commits and leaves", commitsAndLeaves)
	run("a consumer leaves during a rebalance", leavesDuringRebalance)
	run("a producer sends what it has read", sendsWhatItHasRead)
	run("a producer aborts its transaction", abortsItsTransaction)
}

func commitsAndLeaves(t *testing.T, p *peer) {
	consumer := start(t, p, longTimeout, nil, consumeOrders+"clean")
	kit.AwaitText(t, consumer.out.String, "first")
	consumer.interrupt()
	consumer.expect(t, tool.Interrupted, "total of 1 messages")
	admin := kadm.NewClient(kit.Client(t, p.broker))
	awaitMembers(t, admin, "clean", 0)
	offsets, err := admin.FetchOffsets(t.Context(), "clean")
	if got, _ := offsets.Lookup("orders", 0); got.At != 1 {
		t.Errorf("the group has offset %d (%v), want 1", got.At, err)
	}
}

func leavesDuringRebalance(t *testing.T, p *peer) {
	slow := kit.Client(t, p.broker, kgo.ConsumerGroup("slow"), kgo.ConsumeTopics("orders"),
		kgo.Balancers(kgo.RangeBalancer()), kgo.BlockRebalanceOnPoll())
	slow.PollFetches(kit.Context(t))
	defer slow.AllowRebalance()
	consumer := start(t, p, longTimeout, nil, consumeOrders+"slow")
	admin := kadm.NewClient(kit.Client(t, p.broker))
	awaitMembers(t, admin, "slow", 2)
	consumer.interrupt()
	consumer.expect(t, tool.Interrupted, "total of 0 messages")
	awaitMembers(t, admin, "slow", 1)
}

func awaitMembers(t *testing.T, admin *kadm.Client, group string, want int) {
	t.Helper()
	kit.Eventually(t, func() error {
		groups, err := admin.DescribeGroups(t.Context(), group)
		if got := len(groups[group].Members); got != want {
			return fmt.Errorf("group %s has %d members, want %d", group, got, want)
		}
		return err
	})
}

func sendsWhatItHasRead(t *testing.T, p *peer) {
	kit.CreateTopic(t, p.broker, "lingering", 1)
	stdin, keys := io.Pipe()
	defer keys.Close()
	producer := start(t, p, longTimeout, stdin, "console-producer --topic lingering --timeout 60000"+toBroker)
	// A write to the pipe blocks until the tool reads it. So when the third write returns, the tool
	// has processed the first two lines.
	for _, text := range []string{"a\n", "b\n", "unfinished"} {
		fmt.Fprint(keys, text)
	}
	producer.interrupt()
	producer.expect(t, tool.Interrupted, "")
	if got := kit.ReadPartition(t, p.broker, "lingering", 0, 2); len(got) != 2 {
		t.Errorf("the topic has %d records, want 2", len(got))
	}
}

func abortsItsTransaction(t *testing.T, p *peer) {
	producer := start(t, p, longTimeout, nil, "producer-perf-test --topic out --num-records 10000 --record-size 10 --throughput 10"+
		" --transactional-id open --transaction-duration-ms 600000"+toBroker)
	admin := kadm.NewClient(kit.Client(t, p.broker))
	state := func() string {
		described, _ := admin.DescribeTransactions(t.Context(), "open")
		return described["open"].State
	}
	kit.AwaitText(t, state, "Ongoing")
	producer.interrupt()
	producer.expect(t, tool.Interrupted, "records sent")
	if got := state(); !strings.HasSuffix(got, "Abort") {
		t.Errorf("the transaction is %s, want it aborted", got)
	}
}

func endsWithoutInput(t *testing.T, _ *peer) {
	silent := startPeer(t, "", fault{})
	for _, line := range []string{
		"acls --remove --topic orders" + toBroker,
		"console-producer --topic out" + toBroker,
		"schemas check --subject s --type avro --file -" + toRegistry,
		"schemas register --subject s --type avro --file -" + toRegistry,
	} {
		stdin, keys := io.Pipe()
		reader := start(t, silent, longTimeout, stdin, line)
		go func() {
			fmt.Fprint(keys, "y") // returns when the tool reads
			reader.interrupt()
		}()
		reader.expect(t, tool.Interrupted, "")
		keys.Close()
	}
}
