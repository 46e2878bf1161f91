package perf

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kgo"
)

func (f *producerPerfFlags) run(ctx context.Context, io tool.IO) error {
	if err := f.check(); err != nil {
		return err
	}
	props, err := f.properties(io)
	if err != nil {
		return err
	}
	payloads, err := f.payloads(io)
	if err != nil {
		return err
	}
	opts, err := client.ProducerOptions(props)
	if err != nil {
		return err
	}
	// Kafka's producer limits its buffer only in bytes, so lift franz-go's limit on the number of
	// records. Limit the size of a batch only if batch.size is set; otherwise a batch may fill a
	// whole request.
	opts = append(opts, kgo.MaxBufferedRecords(1<<30))
	if text, set := props["batch.size"]; set {
		n, err := strconv.ParseInt(text, 10, 32)
		if err != nil || n < 0 {
			return client.BadValue("batch.size", text, "a number, 0 or more")
		}
		opts = append(opts, kgo.ProducerBatchMaxBytes(int32(max(int(n), payloads.largest()+1024))))
	}
	id, duration := f.transaction(props)
	if id != "" {
		opts = append(opts, kgo.TransactionalID(id))
	}
	metrics := &perfMetrics{}
	if f.printMetrics.Seen() {
		opts = append(opts, kgo.WithHooks(metrics))
	}
	cl, err := client.New(io, props["bootstrap.servers"], props, opts...)
	if err != nil {
		return err
	}
	sender, err := client.NewSender(ctx, cl, props)
	if err != nil {
		return err
	}
	defer sender.Close()
	sender.WatchAccess(io.Err)
	if f.warmup.Int64() > 0 {
		fmt.Fprintf(io.Out, "Warmup first %d records. Steady state results will print after the complete test summary.\n", f.warmup.Int64())
	}
	p := &producerPerf{
		client: cl, sender: sender, io: io, topic: f.topic.Value(),
		records: f.records.Int64(), warmup: f.warmup.Int64(), rate: f.throughput.Float(),
		interval: client.Milliseconds(f.interval.Int64()), transaction: duration, payloads: payloads, transactional: id != "",
	}
	if err := p.run(ctx); err != nil || ctx.Err() != nil {
		return tool.OrInterrupted(ctx, err)
	}
	if f.printMetrics.Seen() {
		metrics.print(io.Out, "producer-metrics", props["client.id"])
	}
	return tool.FailIf(len(p.failed) > 0)
}

// transaction returns the transactional id and the duration of each transaction. The id is "" if
// the test uses no transactions.
func (f *producerPerfFlags) transaction(props map[string]string) (id string, duration time.Duration) {
	id, duration = props["transactional.id"], 3*time.Second
	if f.transactionalID.Seen() {
		id = f.transactionalID.Value()
	}
	if f.transactionTime.Seen() {
		duration = client.Milliseconds(f.transactionTime.Int64())
		if id == "" {
			id = "performance-producer-" + ident.NewUUID().String()
		}
	}
	return id, duration
}

// producerPerf holds the state of one run of kafka-producer-perf-test.
type producerPerf struct {
	client                *kgo.Client
	sender                *client.Sender
	io                    tool.IO
	topic                 string
	records, warmup       int64
	rate                  float64
	interval, transaction time.Duration
	transactional         bool
	payloads              *payloads
	all, steady           *perfStats

	mu     sync.Mutex
	failed map[string]int64 // the number of failures for each error message
}

func (p *producerPerf) run(ctx context.Context) error {
	p.failed = map[string]int64{}
	start := time.Now()
	p.all = newPerfStats(p.io.Out, p.records, p.interval, false, start)
	limit := throttle{p.rate, start}
	var begun time.Time // when the open transaction began, or zero if none is open
	for i := range p.records {
		if p.sender.Ended() {
			break
		}
		if p.transactional && begun.IsZero() {
			if err := p.sender.Wait(func(context.Context) error { return p.client.BeginTransaction() }); err != nil {
				return err
			}
			begun = time.Now()
		}
		if i == p.warmup && p.warmup > 0 {
			p.steady = newPerfStats(p.io.Out, p.records-p.warmup, p.interval, true, time.Now())
			p.all.silence()
		}
		p.send(p.payloads.next(i), p.steady)
		now := time.Now()
		if p.transactional && now.Sub(begun) >= p.transaction {
			if err := p.endTransaction(kgo.TryCommit); err != nil {
				return err
			}
			begun = time.Time{}
		}
		if d := limit.wait(i, now); d > 0 && i+1 < p.records {
			clock.Sleep(ctx, d)
		}
	}
	return p.finish(ctx, !begun.IsZero())
}

func (p *producerPerf) send(value []byte, steady *perfStats) {
	sent := time.Now()
	size := len(value)
	p.sender.Send(&kgo.Record{Topic: p.topic, Value: value}, func(_ *kgo.Record, err error) {
		now := time.Now()
		p.payloads.release(value)
		if err != nil {
			p.fail(err)
			return
		}
		p.all.record(now.Sub(sent), size, now)
		if steady != nil {
			steady.record(now.Sub(sent), size, now)
		}
	})
}

// fail counts a failed record. It prints each distinct error only once, because the same error
// usually affects all records.
func (p *producerPerf) fail(err error) {
	text := tool.Explain(err)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failed[text]++
	if p.failed[text] == 1 {
		fmt.Fprintln(p.io.Err, text)
	}
}

func (p *producerPerf) endTransaction(how kgo.TransactionEndTry) error {
	if err := p.sender.Flush(); err != nil {
		return err
	}
	return p.sender.Wait(func(ctx context.Context) error { return p.client.EndTransaction(ctx, how) })
}

// finish prints the totals. After Ctrl-C it aborts an open transaction, which would hold consumers
// up until it times out.
func (p *producerPerf) finish(ctx context.Context, open bool) error {
	unsent := p.sender.Flush()
	if open && unsent == nil {
		how := kgo.TryCommit
		if ctx.Err() != nil {
			how = kgo.TryAbort
		}
		if err := p.endTransaction(how); err != nil {
			return err
		}
	}
	now := time.Now()
	p.all.printTotal(now)
	if p.steady != nil {
		p.steady.printTotal(now)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for text, n := range p.failed {
		if n > 1 {
			fmt.Fprintf(p.io.Err, "%d records failed with: %s\n", n, text)
		}
	}
	return unsent
}
