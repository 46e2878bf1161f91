package perf

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/cli/client"
	"gregor/internal/cli/java"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kgo"
)

// sharePerf is one run of kafka-share-consumer-perf-test.
type sharePerf struct {
	flags    *sharePerfFlags
	io       tool.IO
	date     func(time.Time) string
	members  []*shareMember
	records  atomic.Int64 // the total consumed by all members
	printing sync.Mutex
}

// shareMember is one consumer in the share group under test.
type shareMember struct {
	number   int // the member's position, starting at 1
	clientID string
	client   *kgo.Client
	metrics  perfMetrics
	consumed progress
}

// progress is the total number of records and bytes consumed up to a point in time.
type progress struct {
	at             time.Time
	records, bytes int64
}

func (f *sharePerfFlags) run(ctx context.Context, io tool.IO) error {
	if err := f.check(io); err != nil {
		return err
	}
	date, err := javaDateFormat(f.dateForm.Value())
	if err != nil {
		return err
	}
	props, err := f.properties()
	if err != nil {
		return err
	}
	p := &sharePerf{flags: f, io: io, date: date}
	defer p.close()
	start := progress{at: time.Now()}
	for range f.threads.Int() {
		if err := p.addMember(props); err != nil {
			return err
		}
	}
	if !f.hideHeader.Seen() {
		fmt.Fprintln(io.Out, "start.time, end.time, data.consumed.in.MB, MB.sec, nMsg.sec, data.consumed.in.nMsg, fetch.time.ms")
	}
	if err := p.consumeAll(ctx); err != nil {
		return err
	}
	p.printTotals(start, ctx.Err() != nil)
	if ctx.Err() != nil {
		return tool.Exit(tool.Interrupted)
	}
	return tool.FailIf(!p.hasEnough())
}

func (p *sharePerf) addMember(props map[string]string) error {
	m := &shareMember{number: len(p.members) + 1, clientID: props["client.id"]}
	if p.flags.threads.Int() > 1 {
		m.clientID = fmt.Sprintf("%s-%d", m.clientID, m.number)
	}
	opts, err := client.ShareOptions(props)
	if err != nil {
		return err
	}
	opts = append(opts, kgo.ConsumeTopics(p.flags.topic.Value()), kgo.ClientID(m.clientID))
	if p.flags.metrics.Seen() {
		opts = append(opts, kgo.WithHooks(&m.metrics))
	}
	m.client, err = client.New(p.io, p.flags.connection.Bootstrap.Value(), props, opts...)
	if err != nil {
		return err
	}
	p.members = append(p.members, m)
	return nil
}

// close closes all consumers concurrently, because each may wait for a broker that does not answer.
func (p *sharePerf) close() {
	var closing sync.WaitGroup
	for _, m := range p.members {
		closing.Go(func() { client.Close(m.client) })
	}
	closing.Wait()
}

// consumeAll runs all consumers. It returns when they have consumed the requested number of
// records, when any consumer fails, or when all have timed out.
func (p *sharePerf) consumeAll(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	refused := make(chan error, 1)
	// Check concurrently with the polls, so that --timeout applies even while no broker answers.
	go func() {
		if err := p.checkJoin(ctx); err != nil {
			refused <- err
			stop()
		}
	}()
	failures := make([]error, len(p.members))
	var running sync.WaitGroup
	for i, m := range p.members {
		running.Go(func() {
			failures[i] = p.consume(ctx, m)
			if failures[i] != nil || p.hasEnough() {
				stop()
			}
		})
	}
	running.Wait()
	select {
	case err := <-refused:
		return err
	default:
		return cmp.Or(failures...)
	}
}

// checkJoin returns an error if the client cannot log in or use the share group. Polling would not
// show these errors, because franz-go retries silently.
func (p *sharePerf) checkJoin(ctx context.Context) error {
	cl := p.members[0].client
	if err := client.CheckAccess(ctx, cl, p.io.Err); err != nil {
		return err
	}
	return client.CheckShareGroup(ctx, cl, p.flags.group.Value())
}

func (p *sharePerf) hasEnough() bool { return p.records.Load() >= p.flags.records.Int64() }

func (p *sharePerf) consume(ctx context.Context, m *shareMember) error {
	timeout := client.Milliseconds(p.flags.timeout.Int64())
	interval := client.Milliseconds(p.flags.interval.Int64())
	m.consumed.at = time.Now()
	reported := m.consumed
	for !p.hasEnough() && time.Since(m.consumed.at) <= timeout && ctx.Err() == nil {
		limited, cancel := context.WithDeadline(ctx, m.consumed.at.Add(timeout))
		fetches := m.client.PollFetches(limited)
		cancel()
		if err := fatalFetchError(fetches); err != nil {
			return err
		}
		if fetches.Empty() {
			continue
		}
		m.consumed.at = time.Now()
		for r := range fetches.RecordsAll() {
			m.consumed.records++
			m.consumed.bytes += int64(len(r.Key) + len(r.Value))
		}
		m.client.MarkAcks(kgo.AckAccept)
		p.records.Add(int64(fetches.NumRecords()))
		if p.flags.detailed.Seen() && m.consumed.at.Sub(reported.at) >= interval {
			p.printing.Lock()
			fmt.Fprintf(p.io.Out, "%s for share consumer %d\n", p.columns(reported, m.consumed), m.number)
			p.printing.Unlock()
			reported = m.consumed
		}
	}
	return nil
}

func (p *sharePerf) printTotals(start progress, interrupted bool) {
	total := progress{at: time.Now()}
	for _, m := range p.members {
		m.consumed.at = total.at
		total.records += m.consumed.records
		total.bytes += m.consumed.bytes
		if p.flags.eachConsumer.Seen() {
			fmt.Fprintf(p.io.Out, "Share consumer %d having client id %s consumption metrics- %s\n",
				m.number, m.clientID, p.columns(start, m.consumed))
		}
	}
	if !p.hasEnough() && !interrupted {
		fmt.Fprintf(p.io.Out, timeoutWarning, p.flags.timeout.Int64())
	}
	fmt.Fprintln(p.io.Out, p.columns(start, total))
	if p.flags.metrics.Seen() {
		for _, m := range p.members {
			m.metrics.print(p.io.Out, "consumer-share-metrics", m.clientID)
		}
	}
}

// columns formats the rates between two measurements, and the totals of the later measurement.
func (p *sharePerf) columns(from, to progress) string {
	elapsed := to.at.Sub(from.at)
	mbPerSecond := float64(to.bytes-from.bytes) / megabyte / elapsed.Seconds()
	recordsPerSecond := float64(to.records-from.records) / elapsed.Seconds()
	return fmt.Sprintf("%s, %s, %s, %s, %s, %d, %d", p.date(from.at), p.date(to.at), java.Fixed(float64(to.bytes)/megabyte, 4),
		java.Fixed(mbPerSecond, 4), java.Fixed(recordsPerSecond, 4), to.records, elapsed.Milliseconds())
}
