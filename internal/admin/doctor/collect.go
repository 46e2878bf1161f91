package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// collector gathers the facts of one run.
type collector struct {
	Options

	failedSeeds []string

	facts facts
	// mu guards facts.gaps. The other fields of facts need no lock, because each is written by only
	// one goroutine.
	mu sync.Mutex
}

// visit is the state of querying one broker for gregor doctor.
type visit struct {
	*collector
	broker *broker
	conn   *connection
}

// recordGap reports whether err is not nil, and if so marks the given checks as incomplete.
func (c *collector) recordGap(subject string, err error, checks ...string) bool {
	if err == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, check := range checks {
		c.facts.gaps = append(c.facts.gaps, gap{check, subject, c.Explain(err)})
	}
	return true
}

// failed reports whether err is not nil, and if so marks the given checks as incomplete for this
// broker.
func (v *visit) failed(err error, checks ...string) bool {
	return v.recordGap(v.broker.String(), err, checks...)
}

func inParallel[T any](items []T, do func(T)) {
	var running sync.WaitGroup
	for _, item := range items {
		running.Go(func() { do(item) })
	}
	running.Wait()
}

// collect gathers all facts. It fails only if no bootstrap address responds, or if ctx ends.
func (c *collector) collect(ctx context.Context, seeds []string) (*facts, error) {
	c.facts.Time, c.facts.interval = time.Now(), c.Interval
	first, metadata, err := c.bootstrap(ctx, seeds)
	if err != nil {
		return nil, err
	}
	defer first.close()
	c.readMetadata(metadata)
	c.describeCluster(ctx, first)
	c.recordGap("", c.topicSettings(ctx, first), checkMinISR, checkSettings, inBundle)

	var visits []*visit
	for _, b := range c.facts.Brokers {
		v := &visit{c, b, c.connect(b.Address)}
		defer v.conn.close()
		visits = append(visits, v)
	}
	inParallel(visits, func(v *visit) { v.probe(ctx) })
	visits = slices.DeleteFunc(visits, func(v *visit) bool { return v.broker.Unreachable != "" })
	inParallel(visits, func(v *visit) {
		if !v.failed(v.brokerSettings(ctx), checkSettings, checkHealth, checkClocks, checkFiles, inBundle) {
			v.web(ctx)
		}
		v.failed(v.tieredLogs(ctx), checkTiered)
		v.sample(ctx, &v.broker.Samples[0])
	})
	c.recordGap("", c.measureLags(ctx, visits), checkGroups)
	// Ask the coordinators for their transactions between the two samples of the partitions. A
	// transaction that is open in both samples must also be open now. So it is hanging if no
	// coordinator lists it.
	inParallel(visits, func(v *visit) { v.failed(v.transactions(ctx), checkTransactions) })

	if c.Early != nil {
		inParallel(visits, func(v *visit) { v.failed(v.problems(ctx), checkProblems) })
		c.Early(judge(&c.facts))
	}
	fmt.Fprintf(c.Progress, "Watching the cluster for %s.\n", c.Interval)
	watched := time.After(c.Interval)
	var planning sync.WaitGroup
	defer planning.Wait()
	planning.Go(func() { c.recordGap("", c.balance(ctx, visits), checkBalance) })
	nodes := c.askUnreachable(ctx)
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-watched:
	}
	inParallel(visits, func(v *visit) {
		v.failed(v.problems(ctx), checkProblems)
		v.failed(v.mirrors(ctx), checkMirrors, checkGroups, checkTransactions)
		v.failed(v.refusals(ctx), checkRefusals)
		v.sample(ctx, &v.broker.Samples[1])
	})
	c.certificates(ctx, visits)
	c.addNodes(append(nodes, c.askThroughBroker(ctx, visits)...))
	c.recordGap("", c.describeQuorum(ctx, first), checkQuorum)
	return &c.facts, nil
}

// bootstrap requests the metadata from all bootstrap addresses concurrently. It returns the
// connection and metadata of the first address in the list that responds.
func (c *collector) bootstrap(ctx context.Context, seeds []string) (first *connection, metadata *kmsg.MetadataResponse, err error) {
	type attempt struct {
		conn *connection
		resp *kmsg.MetadataResponse
		err  error
	}
	var attempts []*attempt
	for _, seed := range seeds {
		attempts = append(attempts, &attempt{conn: c.connect(seed)})
	}
	inParallel(attempts, func(a *attempt) { a.resp, a.err = request.AllMetadata(ctx, a.conn) })
	for i, a := range attempts {
		if a.err != nil {
			c.failedSeeds = append(c.failedSeeds, seeds[i])
		} else if first == nil {
			first, metadata, c.facts.seed = a.conn, a.resp, seeds[i]
			continue
		} else if areTwoClusters(metadata, a.resp) {
			c.facts.otherSeeds = append(c.facts.otherSeeds, otherSeed{seeds[i], clusterIDOf(a.resp)})
		}
		a.conn.close()
	}
	if first != nil {
		return first, metadata, nil
	}
	failure := &NoBrokerError{}
	answers := c.askAddresses(ctx, seeds)
	for i, a := range attempts {
		why := []string{c.Explain(a.err)}
		if nodes := answers[seeds[i]]; len(nodes) > 0 {
			why = whyNoBroker(nodes[0])
		}
		why[0] = fmt.Sprintf("  %s: %s", seeds[i], why[0])
		failure.Lines = append(failure.Lines, why...)
	}
	return nil, nil, failure
}

// probe finds out whether the advertised address leads to this cluster.
func (v *visit) probe(ctx context.Context) {
	resp, err := request.Metadata(ctx, v.conn)
	if err == nil && resp.ClusterID != nil && *resp.ClusterID != v.facts.ClusterID {
		v.broker.foreign = true
		err = fmt.Errorf("a broker of another cluster, %q, answers there", *resp.ClusterID)
	}
	if err != nil {
		v.broker.Unreachable = v.Explain(err)
		v.failed(errors.New("unreachable"), checkHealth, checkProblems, checkRefusals, checkDisks, checkTiered, checkMirrors,
			checkGroups, checkTransactions, checkSettings, checkClocks, checkFiles, inBundle)
	}
}

func (v *visit) sample(ctx context.Context, s *sample) {
	v.failed(v.logDirs(ctx, s), checkDisks, checkTiered)
	v.failed(v.groups(ctx, s), checkGroups)
	v.failed(v.openTransactions(ctx, s), checkTransactions)
}

func named(kind, name string) string { return fmt.Sprintf("%s %q", kind, name) }
