package interop

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
	"gregor/test/kit/reference"
)

// exactlyOnce configures the cluster for the exactly-once tests. It rebalances groups and aborts
// timed-out transactions quickly.
var exactlyOnce = kit.ClusterOptions{Extra: append(briskGroups(), "transaction.state.log.num.partitions=6",
	"transaction.abort.timed.out.transaction.cleanup.interval.ms=1000")}

// createSafe creates topics with three replicas and min.insync.replicas=2.
func createSafe(t *testing.T, admin *kadm.Client, partitions int32, topics ...string) {
	t.Helper()
	minISR := "2"
	made, err := admin.CreateTopics(kit.Context(t), partitions, 3, map[string]*string{"min.insync.replicas": &minISR}, topics...)
	if err == nil {
		err = made.Error()
	}
	if err != nil {
		t.Fatal(err)
	}
}

// readCommitted reads a topic with read_committed up to its current high watermarks. It therefore
// blocks until the transactions that are now open have ended.
func readCommitted(t *testing.T, addr string, topic string, f func(*kgo.Record)) {
	t.Helper()
	cl := kit.Client(t, addr)
	defer cl.Close()
	var ends kadm.ListedOffsets
	kit.Eventually(t, func() (err error) {
		ends, err = kadm.NewClient(cl).ListEndOffsets(kit.Context(t), topic)
		return errors.Join(err, ends.Error())
	})
	for partition, end := range ends[topic] {
		// Read control records too. The last offset may be a transaction marker, and the reader
		// would otherwise never reach it.
		for _, r := range kit.ReadPartition(t, addr, topic, partition, end.Offset,
			kgo.KeepControlRecords(), kgo.FetchIsolationLevel(kgo.ReadCommitted())) {
			if !r.Attrs.IsControl() {
				f(r)
			}
		}
	}
}

// streams is a process that runs the Kafka Streams application WordCount. It exits when its
// standard input is closed.
type streams struct {
	*kit.Process
	stdin io.Closer
}

func startStreams(t *testing.T, cmd *exec.Cmd) *streams {
	t.Helper()
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	s := &streams{kit.StartProcess(t, cmd), stdin}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(s.Out.String())
		}
	})
	s.await(t, "it runs", func() bool { return slices.Contains(strings.Split(s.Out.String(), "\n"), "running") })
	return s
}

// await waits for a condition, and fails the test if the Streams application exits first. It waits
// twice as long as usual, because the session and transactions of a killed process must time out.
func (s *streams) await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	err := kit.Poll(2*kit.Patience, func() error {
		select {
		case <-s.Done():
			t.Fatalf("Streams ended before %s", what)
		default:
		}
		if !holds() {
			return fmt.Errorf("waited in vain until %s", what)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestStreamsWordCount runs a Kafka Streams word count with exactly_once_v2, while the application
// and the brokers are killed and restarted. For a word that was produced n times, the output must
// be exactly 1, 2, ..., n.
func TestStreamsWordCount(t *testing.T) {
	kit.SoakOnly(t)
	wordCount(t, "classic")
}

// TestStreamsProtocol runs the Kafka Streams word count with the "streams" group protocol. At the
// end, a second Streams process joins, warms up, and takes over some tasks.
func TestStreamsProtocol(t *testing.T) { wordCount(t, "streams") }

func wordCount(t *testing.T, protocol string) {
	t.Parallel()
	k, err := reference.Fetch(t.Context(), reference.Version, "kafka-streams")
	if err != nil {
		t.Fatal(err)
	}
	classes, err := k.Compile(t.Context(), filepath.Join("java", "WordCount.java"))
	if err != nil {
		t.Fatal(err)
	}
	c := kit.StartCluster(t, exactlyOnce)
	producer := kit.Client(t, c.Addrs()[0])
	admin := kadm.NewClient(producer)
	createSafe(t, admin, 3, "lines", "counts")
	ctx, cancel := context.WithTimeout(t.Context(), 6*time.Minute)
	defer cancel()

	want := map[string]int{}
	written := 0
	write := func(lines int) {
		t.Helper()
		for range lines {
			words := []string{fmt.Sprint("w", written%7), fmt.Sprint("v", written%11), "all"}
			for _, w := range words {
				want[w]++
			}
			producer.Produce(ctx, &kgo.Record{Topic: "lines", Key: fmt.Append(nil, written), Value: []byte(strings.Join(words, " "))}, nil)
			written++
		}
		if err := producer.Flush(ctx); err != nil {
			t.Fatal(err)
		}
	}
	begin := func() *streams {
		return startStreams(t, k.Java(ctx, classes, "WordCount", strings.Join(c.Addrs(), ","), "lines", "counts", t.TempDir(), protocol))
	}
	// A background consumer tracks the latest count of each word, so that polling the counts is
	// cheap.
	var last sync.Map // by word
	reader := kit.Client(t, c.Addrs()[0], kgo.ConsumeTopics("counts"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	var reading sync.WaitGroup
	t.Cleanup(reading.Wait)
	reading.Go(func() {
		for ctx.Err() == nil {
			for r := range reader.PollFetches(ctx).RecordsAll() {
				if n, err := strconv.Atoi(string(r.Value)); err == nil {
					last.Store(string(r.Key), n)
				}
			}
		}
	})
	counted := func(word string) int {
		n, _ := last.Load(word)
		count, _ := n.(int)
		return count
	}
	// Check every word, because different tasks count them, each at its own pace.
	allCounted := func() bool {
		for word, n := range want {
			if counted(word) < n {
				return false
			}
		}
		return true
	}

	write(500)
	s := begin()
	for round := range kit.Size(1, 3) {
		before := counted("all")
		write(1000)
		s.await(t, "it counts", func() bool { return counted("all") > before })
		s.Kill() // in the middle of its work
		s = begin()
		c.Node(int32(round + 1)).Kill()
		write(300)
		c.Node(int32(round + 1)).Restart(t)
		awaitInSync(t, admin)
	}
	if protocol == "streams" {
		second := begin()
		second.await(t, "the tasks are spread", func() bool { return isSpread(t, producer) })
		write(300)
	}
	s.await(t, "everything is counted", allCounted)
	_ = s.stdin.Close()
	s.Wait(t)

	checkWordCounts(t, c.Addrs()[0], "counts", want)
}

// isSpread reports whether each of the four threads of WordCount has one or two active tasks, and
// none warms up.
func isSpread(t *testing.T, cl *kgo.Client) bool {
	resp, err := (&kmsg.StreamsGroupDescribeRequest{Groups: []string{"word-count"}}).RequestWith(kit.Context(t), cl)
	if err != nil || resp.Groups[0].State != "Stable" || len(resp.Groups[0].Members) != 4 {
		return false
	}
	return !slices.ContainsFunc(resp.Groups[0].Members, func(m kmsg.StreamsGroupDescribeResponseGroupMember) bool {
		active := 0
		for _, tasks := range m.Assignment.ActiveTasks {
			active += len(tasks.Partitions)
		}
		return active < 1 || active > 2 || len(m.Assignment.WarmupTasks) > 0
	})
}

// TestTransactionalMessageCopier runs Kafka's TransactionalMessageCopier with random aborts, while
// the brokers are killed in turn. Each record must be copied exactly once.
func TestTransactionalMessageCopier(t *testing.T) {
	t.Parallel()
	k := kafka(t)
	c := kit.StartCluster(t, exactlyOnce)
	producer := kit.Client(t, c.Addrs()[0])
	admin := kadm.NewClient(producer)
	createSafe(t, admin, 2, "in", "out")
	records := kit.Size(3000, 12000)
	for i := range records {
		producer.Produce(t.Context(), &kgo.Record{Topic: "in", Value: fmt.Append(nil, i)}, nil)
	}
	if err := producer.Flush(kit.Context(t)); err != nil {
		t.Fatal(err)
	}
	ends, err := admin.ListEndOffsets(kit.Context(t), "in")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	var copiers sync.WaitGroup
	for p := range int32(2) {
		end, _ := ends.Lookup("in", p)
		cmd := k.Java(ctx, "", "org.apache.kafka.tools.TransactionalMessageCopier",
			"--transactional-id", fmt.Sprint("copier", p), "--broker-list", strings.Join(c.Addrs(), ","),
			"--input-topic", "in", "--input-partition", fmt.Sprint(p),
			"--output-topic", "out", "--consumer-group", fmt.Sprint("copiers", p),
			"--transaction-size", "10", "--max-messages", fmt.Sprint(end.Offset),
			"--transaction-timeout", "20000", "--enable-random-aborts")
		copiers.Go(func() {
			out, err := cmd.CombinedOutput()
			if err != nil || !strings.Contains(string(out), "ShutdownComplete") {
				t.Errorf("copier: %v\n%s", err, out)
			}
		})
	}
	over := make(chan struct{})
	go func() {
		copiers.Wait()
		close(over)
	}()
	written := func() int64 {
		now, err := admin.ListEndOffsets(kit.Context(t), "out")
		if err != nil {
			return 0
		}
		first, _ := now.Lookup("out", 0)
		second, _ := now.Lookup("out", 1)
		return first.Offset + second.Offset
	}
	kills := 0
	for next, running := int64(500), true; running; {
		select {
		case <-over:
			running = false
		case <-time.After(20 * time.Millisecond):
			if written() < next {
				continue
			}
			c.Node(int32(kills%3 + 1)).Kill()
			c.Node(int32(kills%3 + 1)).Restart(t)
			awaitInSync(t, admin)
			kills++
			next = written() + 1000
		}
	}
	t.Logf("%d kills", kills)
	if kills == 0 {
		t.Error("the copiers ended before a broker was killed")
	}
	copied := map[string]int{}
	readCommitted(t, c.Addrs()[0], "out", func(r *kgo.Record) { copied[string(r.Value)]++ })
	missing, twice := 0, 0
	for i := range records {
		switch n := copied[fmt.Sprint(i)]; {
		case n == 0:
			missing++
		case n > 1:
			twice++
		}
	}
	if missing+twice > 0 || len(copied) != records {
		t.Errorf("%d records are missing, %d are there more than once, %d in all", missing, twice, len(copied))
	}
}

// TestTransactionLogFormatter runs the same transactions on gregor and on Apache Kafka. It then
// prints __transaction_state of each with Kafka's console consumer and formatter, and compares the
// output.
func TestTransactionLogFormatter(t *testing.T) {
	t.Parallel()
	k := kafka(t)
	leave := func(addr string) []string {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		kit.CreateTopic(t, addr, "t", 2)
		p := kit.Client(t, addr, kgo.TransactionalID("app"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		for i, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
			if err := p.BeginTransaction(); err != nil {
				t.Fatal(err)
			}
			if err := p.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: int32(i % 2), Value: []byte("x")}).FirstErr(); err != nil {
				t.Fatal(err)
			}
			if err := p.EndTransaction(ctx, end); err != nil {
				t.Fatal(err)
			}
		}
		adm := kadm.NewClient(kit.Client(t, addr))
		kit.Eventually(t, func() error {
			if d, err := adm.DescribeTransactions(ctx, "app"); err != nil || d["app"].State != "CompleteCommit" {
				return fmt.Errorf("the last transaction is not complete: %+v, %v", d, err)
			}
			return nil
		})
		var ends kadm.ListedOffsets
		kit.Eventually(t, func() (err error) {
			ends, err = adm.ListEndOffsets(ctx, "__transaction_state")
			return errors.Join(err, ends.Error())
		})
		var records int64
		ends.Each(func(end kadm.ListedOffset) { records += end.Offset })
		cmd, err := k.Tool(ctx, "console-consumer", "--bootstrap-server", addr,
			"--topic", "__transaction_state", "--from-beginning", "--max-messages", fmt.Sprint(records),
			"--formatter", "org.apache.kafka.tools.consumer.TransactionLogMessageFormatter")
		if err != nil {
			t.Fatal(err)
		}
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v\n%s", cmd, err, out)
		}
		text := regexp.MustCompile(`(Timestamp(Ms)?":)[0-9]+`).ReplaceAllString(string(out), "${1}N")
		text = regexp.MustCompile(`([pP]roducerId":)[0-9]+`).ReplaceAllString(text, "${1}P")
		return strings.Split(strings.ReplaceAll(text, `}}{"key"`, "}}\n{\"key\""), "\n")
	}
	ours := leave(kit.Start(t, kit.Options{Ours: true}).Addr)
	theirs := leave(kit.Start(t, kit.Options{Apache: true}).Addr)
	if len(theirs) < 10 || !slices.Equal(ours, theirs) {
		t.Errorf("ours:\n%s\nApache Kafka's:\n%s", strings.Join(ours, "\n"), strings.Join(theirs, "\n"))
	}
}
