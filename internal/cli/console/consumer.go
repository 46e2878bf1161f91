package console

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"gregor/internal/base/javaregex"
	"gregor/internal/base/neterr"
	"gregor/internal/cli/client"
	"gregor/internal/cli/process"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kgo"
)

// consoleConsumer prints records until it is interrupted, or reaches --max-messages or
// --timeout-ms.
type consoleConsumer struct {
	client *kgo.Client
	// started is closed once the client field is set. Callbacks wait for it, because they can run
	// before client.New returns.
	started    chan struct{}
	io         tool.IO
	formatter  formatter
	print      func(kgo.Fetches, *bufio.Writer) error // handles the result of one poll
	topic      string                                 // "" with --include
	partition  int                                    // the value of --partition, or -1
	max        int                                    // the value of --max-messages, or -1 for no limit
	timeout    time.Duration
	hasTimeout bool
	skipErrors bool
	events     bool

	shareGroup  string // "" unless this is a share consumer
	createTopic bool
	autoCommit  bool
	commitEvery time.Duration
	positions   *positions

	count int
}

func (c *consoleConsumer) run(ctx context.Context) error {
	// With `... | head -1` the reader of the pipe ends early. The consumer must still commit its
	// offsets and leave the group.
	defer tool.SurvivePipe()()
	_, stop := client.WithGrace(ctx, c.client)
	defer stop()
	out := bufio.NewWriterSize(c.io.Out, 64<<10)
	err := c.consume(ctx, out)
	if flushErr := out.Flush(); flushErr != nil && err == nil {
		err = outputError(flushErr)
	}
	if errors.Is(err, errIdle) && !c.hasBroker() {
		err = errors.New("no broker has answered; start the brokers, or correct --bootstrap-server")
	}
	isSettled := c.close()
	fmt.Fprintf(c.io.Err, "Processed a total of %d messages\n", c.count)
	if c.events {
		fmt.Fprintln(c.io.Out, "shutdown_complete")
	}
	switch {
	case errors.Is(err, context.Canceled) && ctx.Err() != nil:
		return tool.Exit(tool.Interrupted)
	case err == nil, errors.Is(err, errIdle), errors.Is(err, errStdoutGone):
		return tool.FailIf(!isSettled)
	}
	return err
}

// hasBroker reports whether a broker has ever answered, so that a timeout means "no records".
// --timeout-ms may be too short for a first answer, so hasBroker allows another second.
func (c *consoleConsumer) hasBroker() bool {
	if len(c.client.DiscoveredBrokers()) > 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	defer client.EndWith(ctx, c.client)()
	return c.client.Ping(ctx) == nil
}

// outputError tells a closed pipe, whose reader wants no more records, from a failure such as a
// full disk.
func outputError(err error) error {
	if neterr.IsReset(err) {
		return errStdoutGone
	}
	return fmt.Errorf("cannot print the records: %w", err)
}

var (
	errStdoutGone = errors.New("standard output is closed")
	errIdle       = errors.New("no record within --timeout-ms")
)

// consume polls and prints records. It returns nil after --max-messages records, errIdle after
// --timeout-ms, and errStdoutGone if the output is closed.
func (c *consoleConsumer) consume(ctx context.Context, out *bufio.Writer) error {
	if c.max == 0 {
		return nil
	}
	idle := c.idleFrom(time.Now())
	var err error
	c.waitUntil(ctx, idle, func(ctx context.Context) { err = c.awaitTopic(ctx) })
	if err != nil {
		return err
	}
	nextCommit := time.Now().Add(c.commitEvery)
	for {
		wake := idle
		if c.autoCommit && nextCommit.Before(wake) {
			wake = nextCommit
		}
		limit := 500
		if c.max > 0 {
			limit = min(limit, c.max-c.count)
		}
		var fetches kgo.Fetches
		c.waitUntil(ctx, idle, func(ctx context.Context) {
			poll, cancel := context.WithDeadline(ctx, wake)
			defer cancel()
			fetches = c.client.PollRecords(poll, limit)
		})
		if err := c.print(fetches, out); err != nil {
			return err
		}
		c.client.AllowRebalance()
		if fetches.NumRecords() > 0 {
			idle = c.idleFrom(time.Now())
		}
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case c.max > 0 && c.count >= c.max:
			return nil
		case fetches.NumRecords() == 0 && !time.Now().Before(idle):
			return errIdle
		}
		if c.autoCommit && !time.Now().Before(nextCommit) {
			c.waitUntil(ctx, idle, func(ctx context.Context) { c.commit(ctx, c.client) })
			nextCommit = time.Now().Add(c.commitEvery)
		}
	}
}

// waitUntil runs a blocking call of the Kafka client, with idle as its deadline. If the call does
// not return soon after that, waitUntil aborts the client.
func (c *consoleConsumer) waitUntil(ctx context.Context, idle time.Time, call func(context.Context)) {
	ctx, cancel := context.WithDeadline(ctx, idle)
	defer cancel()
	_, stop := client.WithGrace(ctx, c.client)
	defer stop()
	call(ctx)
}

// idleFrom returns now plus --timeout-ms, or a time far in the future if that option is not set.
func (c *consoleConsumer) idleFrom(now time.Time) time.Time {
	if !c.hasTimeout {
		return now.Add(24 * 365 * time.Hour)
	}
	return now.Add(c.timeout)
}

// printAll prints and flushes the records of one poll. It advances the offsets to commit only after
// the flush, so that the group receives the records again if the pipe is closed or the disk is
// full.
func (c *consoleConsumer) printAll(fetches kgo.Fetches, out *bufio.Writer) error {
	if err := c.checkErrors(fetches); err != nil {
		return err
	}
	done, failed := c.formatAll(out, fetches.Records())
	if err := c.flush(out); err != nil {
		return cmp.Or(failed, err)
	}
	for _, r := range done {
		c.positions.printed(r)
	}
	return failed
}

// formatAll formats records until one fails. It returns the records that were formatted or skipped,
// and the error.
func (c *consoleConsumer) formatAll(out *bufio.Writer, records []*kgo.Record) ([]*kgo.Record, error) {
	for i, r := range records {
		if err := c.format(out, r); err != nil {
			if !c.skips(err) {
				return records[:i], err
			}
			fmt.Fprintf(c.io.Err, "ERROR Error processing message, skipping this message: %v\n", err)
		}
	}
	return records, nil
}

func (c *consoleConsumer) skips(err error) bool {
	return c.skipErrors && !errors.Is(err, errNotSkipped)
}

// checkErrors returns the first non-retriable error of a poll, and prints warnings for retriable
// errors.
func (c *consoleConsumer) checkErrors(fetches kgo.Fetches) error {
	var failed error
	fetches.EachError(func(topic string, partition int32, err error) {
		switch {
		case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded), errors.Is(err, kgo.ErrClientClosed):
		case client.IsFatal(err):
			if failed == nil {
				failed = client.FetchError(topic, partition, err)
			}
		default:
			cause := strings.TrimSuffix(client.FetchError(topic, partition, err).Error(), ".")
			fmt.Fprintf(c.io.Err, "WARN %s. Trying again.\n", cause)
		}
	})
	return failed
}

// format counts a record and prints it.
func (c *consoleConsumer) format(out *bufio.Writer, r *kgo.Record) error {
	c.count++
	if err := c.formatter.Write(out, r); err != nil {
		return fmt.Errorf("%s-%d offset %d: %w", r.Topic, r.Partition, r.Offset, err)
	}
	return nil
}

func (c *consoleConsumer) flush(out *bufio.Writer) error {
	if err := out.Flush(); err != nil {
		fmt.Fprintln(c.io.Err, "Unable to write to standard out, closing consumer.")
		return outputError(err)
	}
	return nil
}

// awaitTopic waits until the topic exists. Like the Java consumer, it lets the brokers create the
// topic automatically.
func (c *consoleConsumer) awaitTopic(ctx context.Context) error {
	if c.topic == "" {
		return client.CheckAccess(ctx, c.client, c.io.Err)
	}
	partitions, err := awaitTopic(ctx, c.client, c.topic, c.createTopic, c.io)
	if err == nil && c.shareGroup != "" {
		err = client.CheckShareGroup(ctx, c.client, c.shareGroup)
	}
	if err == nil && c.partition >= partitions {
		fmt.Fprintf(c.io.Err, "WARN Topic %s has no partition %d yet: it has %d, counted from 0. Waiting for it.\n",
			c.topic, c.partition, partitions)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return errIdle
	}
	return err
}

func (c *consoleConsumer) commit(ctx context.Context, client *kgo.Client) {
	if !c.autoCommit {
		return
	}
	if err := c.positions.commit(ctx, client); err != nil && ctx.Err() == nil {
		fmt.Fprintf(c.io.Err, "WARN Offsets could not be committed: %s\n", tool.KafkaMessage(err, nil))
	}
}

// close commits what has been printed, leaves the group and ends the client. It reports whether
// the brokers have taken the last offsets and acknowledgements.
func (c *consoleConsumer) close() (isSettled bool) {
	isSettled = true
	ctx, stop := client.Closing(c.client)
	defer stop()
	if c.autoCommit {
		if err := c.positions.commit(ctx, c.client); err != nil {
			client.WarnNotCommitted(c.io, err)
			isSettled = false
		}
		c.positions.forget()
	}
	c.client.AllowRebalance()
	if err := c.client.FlushAcks(ctx); err != nil {
		fmt.Fprintf(c.io.Err, "WARN The last records were not acknowledged within %v, and may be delivered again.\n", client.CloseTimeout)
		isSettled = false
	}
	client.Close(c.client)
	return isSettled
}

func (f *consumerFlags) run(ctx context.Context, io tool.IO) error {
	if err := f.check(); err != nil {
		return err
	}
	props, err := f.properties()
	if err != nil {
		return err
	}
	start, err := f.startOffset()
	if err != nil {
		return err
	}
	c, err := f.newConsumer(ctx, io, props)
	if err != nil {
		return err
	}
	c.print = c.printAll
	opts, err := client.ConsumerOptions(props)
	if err != nil {
		return err
	}
	var topics *client.Subscription
	switch {
	case f.partition.Seen():
		c.partition = f.partition.Int()
		opts = append(opts, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{c.topic: {int32(c.partition): start}}))
	case f.topic.Seen():
		opts = append(opts, kgo.ConsumeTopics(c.topic))
	default:
		pattern, err := javaregex.Compile(f.include.Value())
		if err != nil {
			return tool.Usagef("--include %v", err)
		}
		if topics, err = client.Subscribe(pattern, props); err != nil {
			return err
		}
		opts = append(opts, topics.Options()...)
	}
	if !f.partition.Seen() {
		if opts, err = c.joinGroup(opts, props); err != nil {
			return err
		}
	}
	if err := c.connect(f.connection.Bootstrap.Value(), props, opts); err != nil {
		return err
	}
	ctx, stop := process.EndWithInput(ctx, io)
	defer stop()
	if topics != nil {
		go topics.Follow(ctx, c.client, io)
	}
	return c.run(ctx)
}

func (c *consoleConsumer) connect(bootstrap string, props map[string]string, opts []kgo.Opt) (err error) {
	props = maps.Clone(props)
	// A consumer waits for its brokers indefinitely, unless --timeout-ms is set.
	props["default.api.timeout.ms"] = "0"
	if c.client, err = client.New(c.io, bootstrap, props, opts...); err != nil {
		return err
	}
	close(c.started)
	return nil
}

// joinGroup appends the client options for group membership. Like the Java consumer, the client
// commits every auto.commit.interval.ms, before partitions are revoked, and when it closes.
func (c *consoleConsumer) joinGroup(opts []kgo.Opt, props map[string]string) ([]kgo.Opt, error) {
	more, err := client.GroupOptions(props)
	if err != nil {
		return nil, err
	}
	opts = append(opts, more...)
	reset, err := client.ParseReset(props["auto.offset.reset"])
	if err != nil {
		return nil, err
	}
	c.autoCommit = !strings.EqualFold(props["enable.auto.commit"], "false")
	if c.commitEvery, err = client.Duration(props, "auto.commit.interval.ms", 5*time.Second); err != nil {
		return nil, err
	}
	committedOnly := strings.EqualFold(props["isolation.level"], "read_committed")
	return append(opts,
		kgo.AdjustFetchOffsetsFn(func(
			ctx context.Context, offsets map[string]map[int32]kgo.Offset,
		) (map[string]map[int32]kgo.Offset, error) {
			select {
			case <-c.started:
				return c.positions.adjust(ctx, c.client, reset, committedOnly, offsets), nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}),
		kgo.OnPartitionsRevoked(func(ctx context.Context, client *kgo.Client, partitions map[string][]int32) {
			c.commit(ctx, client)
			c.positions.revoke(partitions)
		}),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
			c.positions.lose(partitions)
		}),
	), nil
}
