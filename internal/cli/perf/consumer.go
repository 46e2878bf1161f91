package perf

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"gregor/internal/cli/client"
	"gregor/internal/cli/java"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kgo"
)

func (f *consumerPerfFlags) run(ctx context.Context, io tool.IO) error {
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
	opts, err := client.ConsumerOptions(props)
	if err != nil {
		return err
	}
	group, err := client.GroupOptions(props)
	if err != nil {
		return err
	}
	c := &consumerPerf{
		io: io, date: date, want: f.records.Int64() + f.messages.Int64(), timeout: client.Milliseconds(f.timeout.Int64()),
		interval: client.Milliseconds(f.interval.Int64()), detailed: f.detailed.Seen(),
	}
	opts = append(append(opts, group...), kgo.OnPartitionsAssigned(c.assigned), kgo.OnPartitionsRevoked(c.revoked))
	var topics *client.Subscription
	if f.topic.Seen() {
		opts = append(opts, kgo.ConsumeTopics(f.topic.Value()))
	} else {
		filter, err := client.NewTopicFilter(f.include.Value())
		if err != nil {
			return err
		}
		if topics, err = client.Subscribe(filter.Pattern, props); err != nil {
			return err
		}
		opts = append(opts, topics.Options()...)
	}
	metrics := &perfMetrics{}
	if f.metrics.Seen() {
		opts = append(opts, kgo.WithHooks(metrics))
	}
	if !f.hideHeader.Seen() {
		c.printHeader()
	}
	now := time.Now()
	c.start, c.joinStart = now, now
	cl, err := client.New(io, f.connection.Bootstrap.Value(), props, opts...)
	if err != nil {
		return err
	}
	_, stopGrace := client.WithGrace(ctx, cl)
	defer stopGrace()
	defer client.Close(cl) // within the same grace period as the last commit
	if topics != nil {
		following, stop := context.WithCancel(ctx)
		defer stop()
		go topics.Follow(following, cl, io)
	}
	if err := c.consume(ctx, cl); err != nil {
		return err
	}
	if !c.detailed {
		c.printTotal(time.Now())
	}
	// Kafka's consumer commits when it closes.
	closing, stopClosing := client.Closing(cl)
	defer stopClosing()
	if err := cl.CommitUncommittedOffsets(closing); err != nil {
		client.WarnNotCommitted(io, err)
	}
	if f.metrics.Seen() {
		metrics.print(io.Out, "consumer-metrics", props["client.id"])
	}
	if ctx.Err() != nil {
		return tool.Exit(tool.Interrupted)
	}
	return tool.FailIf(c.records < c.want)
}

// consumerPerf holds the state of one run of kafka-consumer-perf-test.
type consumerPerf struct {
	io                tool.IO
	date              func(time.Time) string
	want              int64
	timeout, interval time.Duration
	detailed          bool

	start          time.Time
	records, bytes int64
	reported       struct {
		at             time.Time
		records, bytes int64
	}

	// mu guards the fields below, which the client's rebalance callbacks update.
	mu        sync.Mutex
	joinStart time.Time
	join      time.Duration // total time spent in rebalances
	joinRound time.Duration // time spent in rebalances since the last report
}

func (c *consumerPerf) assigned(context.Context, *kgo.Client, map[string][]int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	d := time.Since(c.joinStart)
	c.join += d
	c.joinRound += d
}

func (c *consumerPerf) revoked(context.Context, *kgo.Client, map[string][]int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.joinStart = time.Now()
}

// maxPollRecords is Kafka's default for max.poll.records. The tool may exceed the requested record
// count by up to one poll.
const maxPollRecords = 500

const timeoutWarning = "WARNING: Exiting before consuming the expected number of records: timeout (%d ms) exceeded. You can use the --timeout option to increase the timeout.\n"

func (c *consumerPerf) consume(ctx context.Context, cl *kgo.Client) error {
	last := time.Now()
	c.reported.at = last
	connecting, stop := context.WithTimeout(ctx, c.timeout)
	defer stop()
	if err := client.CheckAccess(connecting, cl, c.io.Err); err != nil {
		return err
	}
	for c.records < c.want && time.Since(last) <= c.timeout && ctx.Err() == nil {
		limited, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		fetches := cl.PollRecords(limited, maxPollRecords)
		cancel()
		if err := fatalFetchError(fetches); err != nil {
			return err
		}
		now := time.Now()
		if !fetches.Empty() {
			last = now
		}
		for iter := fetches.RecordIter(); !iter.Done(); {
			r := iter.Next()
			c.records++
			c.bytes += int64(len(r.Key) + len(r.Value))
			if now.Sub(c.reported.at) >= c.interval {
				c.report(now)
			}
		}
		cl.AllowRebalance()
	}
	if c.records < c.want && ctx.Err() == nil {
		fmt.Fprintf(c.io.Out, timeoutWarning, c.timeout.Milliseconds())
	}
	return nil
}

// fatalFetchError returns the first error that a retry cannot fix.
func fatalFetchError(fetches kgo.Fetches) (failed error) {
	fetches.EachError(func(topic string, partition int32, err error) {
		switch {
		case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded), errors.Is(err, kgo.ErrClientClosed):
		case client.IsFatal(err):
			failed = client.FetchError(topic, partition, err)
		}
	})
	return failed
}

func (c *consumerPerf) printHeader() {
	first := "start.time, end.time"
	if c.detailed {
		first = "time, threadId"
	}
	fmt.Fprintln(c.io.Out, first+
		", data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec")
}

// report prints one line of --show-detailed-stats and begins the next interval.
func (c *consumerPerf) report(now time.Time) {
	c.mu.Lock()
	join := c.joinRound
	c.joinRound = 0
	c.mu.Unlock()
	if c.detailed {
		elapsed := now.Sub(c.reported.at)
		mb := float64(c.bytes-c.reported.bytes) / megabyte
		n := float64(c.records - c.reported.records)
		fetch := elapsed - join
		fetchMB, fetchN := 0.0, 0.0
		if fetch > 0 {
			fetchMB, fetchN = mb/fetch.Seconds(), n/fetch.Seconds()
		}
		fmt.Fprintf(c.io.Out, "%s, 0, %s, %s, %d, %s, %d, %d, %s, %s\n", c.date(now),
			java.Fixed(float64(c.bytes)/megabyte, 4), java.Fixed(mb/elapsed.Seconds(), 4), c.records, java.Fixed(n/elapsed.Seconds(), 4),
			join.Milliseconds(), fetch.Milliseconds(), java.Fixed(fetchMB, 4), java.Fixed(fetchN, 4))
	}
	c.reported.at, c.reported.records, c.reported.bytes = now, c.records, c.bytes
}

func (c *consumerPerf) printTotal(end time.Time) {
	c.mu.Lock()
	join := c.join
	c.mu.Unlock()
	elapsed := end.Sub(c.start)
	fetch := elapsed - join
	mb, n := float64(c.bytes)/megabyte, float64(c.records)
	fmt.Fprintf(c.io.Out, "%s, %s, %s, %s, %d, %s, %d, %d, %s, %s\n", c.date(c.start), c.date(end),
		java.Fixed(mb, 4), java.Fixed(mb/elapsed.Seconds(), 4), c.records, java.Fixed(n/elapsed.Seconds(), 4),
		join.Milliseconds(), fetch.Milliseconds(), java.Fixed(mb/fetch.Seconds(), 4), java.Fixed(n/fetch.Seconds(), 4))
}
