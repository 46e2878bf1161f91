package production

import (
	"context"
	"slices"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"gregor/bench/harness"
	"gregor/bench/load"
	"gregor/internal/protocol/record"
)

// Prefix begins the name of each case.
const Prefix = "prod-"

// These figures show how much of the machine the load generator and Java's JIT compilers used, and
// so how reliable the other figures are.
const (
	clientCores = "client cores"
	jitCores    = "JIT cores"
)

// A case that runs at two sizes appends these suffixes to the names of its figures.
const (
	atN   = " at N"
	at10N = " at 10N"
)

// Cases returns the production benchmark cases. A case that creates many files sets Fresh, so that
// the harness deletes its files only after all measurements. An earlier deletion would distort the
// results.
func Cases() []harness.Case {
	all := slices.Concat(committedCases(), backlogCases(), compressionCases(), newTopicCases(), aclCases(), transactionCases(),
		clientCases(), brokerCases(), partitionCases())
	for i := range all {
		all[i].Production = true
	}
	return all
}

// cluster returns the configuration of a cluster. Apache Kafka gets a 2 GB heap, twice the default
// of its start script.
//
// The JVM is told to keep its JIT compiler threads alive. Their CPU time is reported separately
// from the broker's, which is impossible once a thread has exited.
func cluster(nodes int, extra ...string) harness.Config {
	// Java processes that start together on few processors can need more than the default minute to
	// find their controller.
	lines := []string{"socket.listen.backlog.size=4096", "initial.broker.registration.timeout.ms=300000"}
	if nodes > 1 {
		lines = append(lines, "min.insync.replicas=2", "transaction.state.log.replication.factor=3", "transaction.state.log.min.isr=2")
	}
	return harness.Config{
		Nodes: nodes, Extra: append(lines, extra...), Java: []string{"-Xms2G", "-Xmx2G", "-XX:-UseDynamicNumberOfCompilerThreads"},
	}
}

// warmHeap makes the JVM touch its whole heap at startup, so that requests cause no page faults
// there. Do not use it in a case that measures the startup time.
func warmHeap(c harness.Config) harness.Config {
	c.Java = append(c.Java, "-XX:+AlwaysPreTouch")
	return c
}

func replicas(t *harness.Target) int { return min(len(t.Addrs()), 3) }

// create makes topics on all brokers, and returns their partitions when they serve.
func create(ctx context.Context, t *harness.Target, topics load.Topics) ([]load.Partition, error) {
	addr := t.Addrs()[0]
	if err := load.Await(ctx, func() error { return load.Ask(ctx, addr, load.Brokers(len(t.Addrs()))) }); err != nil {
		return nil, err
	}
	topics.Replicas = replicas(t)
	if err := topics.Create(ctx, addr); err != nil {
		return nil, err
	}
	return topics.Serving(ctx, addr)
}

// createWritten creates topics of 100 partitions, and writes a batch to each partition.
func createWritten(ctx context.Context, t *harness.Target, name string, topics int) ([]load.Partition, error) {
	all, err := create(ctx, t, load.Topics{Name: name, Count: topics, Partitions: t.Size(100, 4)})
	if err != nil {
		return nil, err
	}
	if err := writeEach(ctx, all); err != nil {
		return nil, err
	}
	return all, t.Sync(ctx)
}

func writeEach(ctx context.Context, all []load.Partition) error {
	events, err := load.NewEvents(record.LZ4, 1000)
	if err != nil {
		return err
	}
	return load.WriteEach(ctx, all, events.Batch(time.Now()))
}

// restartCold stops the only broker, evicts the segments of the topics with topicPrefix from the
// page cache, and starts the broker again. It waits until the given partitions have a leader.
func restartCold(ctx context.Context, t *harness.Target, topicPrefix string, all []load.Partition) error {
	node := t.Node(0)
	if err := node.Shutdown(ctx); err != nil {
		return err
	}
	if err := node.Evict(topicPrefix); err != nil {
		return err
	}
	if err := node.Restart(ctx); err != nil {
		return err
	}
	return load.AwaitLeaders(ctx, t.Addrs()[0], all, 1)
}

// cost describes one measurement: the CPU time, in microseconds, that the servers spend on a query.
type cost struct {
	figure string
	conn   *load.Conn
	query  load.Query
}

// costs is a set of queries whose CPU time is measured. The time of each benchmark round is divided
// among them.
type costs []cost

// measure warms the server up with the queries, and then measures their cost.
func (cs costs) measure(t *harness.Target) error {
	err := t.Settle(func() error {
		_, err := cs.round(t)
		return err
	})
	if err != nil {
		return err
	}
	return cs.measureSettled(t)
}

func (cs costs) measureSettled(t *harness.Target) error {
	return t.Rounds(func() (harness.Figures, error) { return cs.round(t) })
}

func (cs costs) round(t *harness.Target) (harness.Figures, error) {
	f := harness.Figures{}
	for _, c := range cs {
		stop := t.Measured()
		count, err := c.conn.Repeat(c.query, t.Time/time.Duration(len(cs)))
		used := stop()
		if err != nil {
			return nil, err
		}
		f[c.figure] = 1000 * harness.Ms(used.Server) / float64(count)
	}
	return f, nil
}

// overhead returns the CPU cores used by the benchmark client and by the JVM's JIT compiler.
func overhead(u harness.Usage) harness.Figures {
	return harness.Figures{clientCores: u.Cores(u.Client), jitCores: u.Cores(u.JIT)}
}

// suffixed adds a suffix to the names of figures.
func suffixed(f harness.Figures, suffix string) harness.Figures {
	named := harness.Figures{}
	for name, v := range f {
		named[name+suffix] = v
	}
	return named
}

func percentileMs(h *hdrhistogram.Histogram, q float64) float64 {
	return harness.Ms(time.Duration(h.ValueAtQuantile(q)))
}

// oneRound returns a function that sleeps for the duration of one benchmark round.
func oneRound(ctx context.Context, t *harness.Target) func() error {
	return func() error { return load.Sleep(ctx, t.Time) }
}
