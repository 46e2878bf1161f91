package perf

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/javafloat"
	"gregor/internal/cli/client"
	"gregor/internal/cli/java"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// pollTimeout is how long an acknowledged record may take to reach the consumer.
const pollTimeout = time.Minute

func (f *latencyFlags) run(ctx context.Context, io tool.IO) error {
	f, err := f.withPositionalArguments(io)
	if err != nil {
		return err
	}
	if err := f.check(); err != nil {
		return err
	}
	props, err := f.connection.Properties()
	if err != nil {
		return err
	}
	props["acks"] = f.acks.Value()
	props["linger.ms"] = "0"
	props["fetch.min.bytes"] = "1"
	// This setting does not affect latency, because the broker answers a waiting fetch as soon as a
	// record arrives.
	delete(props, "fetch.max.wait.ms")
	producing, err := client.ProducerOptions(props)
	if err != nil {
		return err
	}
	consuming, err := client.ConsumerOptions(props)
	if err != nil {
		return err
	}
	ends, err := f.prepareTopic(ctx, io)
	if err != nil {
		return err
	}
	// One client is enough, because it produces and fetches on separate connections.
	opts := append(slices.Concat(producing, consuming), kgo.ConsumePartitions(ends.KOffsets()))
	cl, err := client.New(io, f.connection.Bootstrap.Value(), props, opts...)
	if err != nil {
		return err
	}
	sender, err := client.NewSender(ctx, cl, props)
	if err != nil {
		return err
	}
	defer sender.Close()
	return f.measure(ctx, io, cl, sender)
}

// prepareTopic creates the topic if necessary, and returns the ends of its partitions.
func (f *latencyFlags) prepareTopic(ctx context.Context, io tool.IO) (kadm.ListedOffsets, error) {
	ctx, cl, done, err := f.connection.Dial(ctx, io)
	if err != nil {
		return nil, err
	}
	defer done()
	admin := kadm.NewClient(cl)
	topic := f.topic.Value()
	topics, err := admin.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, err
	}
	if !topics.Has(topic) {
		fmt.Fprintf(io.Out, "Topic %q does not exist. Will create topic with 1 partition(s) and replication factor = 1\n", topic)
		if created, err := admin.CreateTopic(ctx, 1, 1, nil, topic); err != nil {
			fmt.Fprintf(io.Out, "Creation of topic %s failed\n", topic)
			return nil, errors.New(tool.JavaError(err, &created.ErrMessage))
		}
	}
	for { // Retry until a new topic has reached the brokers.
		ends, err := admin.ListEndOffsets(ctx, topic)
		if err == nil {
			err = ends.Error()
		}
		if !kerr.IsRetriable(err) && !errors.As(err, new(*kadm.ShardErrors)) {
			return ends, err
		}
		if !clock.Sleep(ctx, 100*time.Millisecond) {
			return nil, fmt.Errorf("the end of the topic %s was not found: %w", topic, err)
		}
	}
}

func (f *latencyFlags) measure(ctx context.Context, io tool.IO, cl *kgo.Client, sender *client.Sender) error {
	var latencies []time.Duration
	for i := range f.records.Int() {
		took, err := roundTrip(ctx, cl, sender, f.record(i))
		if ctx.Err() != nil {
			fmt.Fprint(io.Out, latencySummary(latencies))
			return tool.Exit(tool.Interrupted)
		}
		if err != nil {
			return err
		}
		if i%1000 == 0 {
			fmt.Fprintf(io.Out, "%d\t%s\n", i, javafloat.Format(preciseMs(took), 64))
		}
		latencies = append(latencies, took)
	}
	fmt.Fprint(io.Out, latencySummary(latencies))
	return nil
}

// record builds the n-th test record. As in Kafka's tool, each field consists of one repeated
// capital letter.
func (f *latencyFlags) record(n int) *kgo.Record {
	field := func(size *tool.Flag) []byte {
		if size.Int() < 0 {
			return nil
		}
		return bytes.Repeat([]byte{byte('A' + n%26)}, size.Int())
	}
	header := kgo.RecordHeader{Key: string(field(f.headerKeySize)), Value: field(f.headerValueSize)}
	return &kgo.Record{
		Topic: f.topic.Value(), Key: field(f.keySize), Value: field(f.valueSize),
		Headers: slices.Repeat([]kgo.RecordHeader{header}, f.headers.Int()),
	}
}

// roundTrip returns the time until a record is both acknowledged and consumed.
func roundTrip(ctx context.Context, cl *kgo.Client, sender *client.Sender, sent *kgo.Record) (time.Duration, error) {
	began := time.Now()
	result := make(chan error, 1)
	sender.Send(sent, func(_ *kgo.Record, err error) { result <- err })
	err := sender.Wait(func(sending context.Context) error {
		select {
		case err := <-result:
			return err
		case <-sending.Done():
			return sending.Err()
		}
	})
	if err != nil {
		return 0, fmt.Errorf("a record could not be written to %s: %w", sent.Topic, err)
	}
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	for ctx.Err() == nil {
		fetches := cl.PollFetches(ctx)
		took := time.Since(began)
		if err := fatalFetchError(fetches); err != nil {
			return 0, err
		}
		if !fetches.Empty() {
			return took, checkReceived(sent, fetches.Records())
		}
	}
	return 0, fmt.Errorf("poll() timed out before finding a result (timeout:[%dms])", pollTimeout.Milliseconds())
}

func checkReceived(sent *kgo.Record, received []*kgo.Record) error {
	const advice = "Use a topic that nobody else writes to."
	if len(received) != 1 {
		return fmt.Errorf("Only one result was expected during this test. We found [%d]. %s", len(received), advice)
	}
	r := received[0]
	sameHeaders := slices.EqualFunc(r.Headers, sent.Headers, func(a, b kgo.RecordHeader) bool {
		return a.Key == b.Key && bytes.Equal(a.Value, b.Value)
	})
	if !sameHeaders || !bytes.Equal(r.Key, sent.Key) || !bytes.Equal(r.Value, sent.Value) {
		return fmt.Errorf("The message read at offset %d of %s-%d did not match the message sent. %s",
			r.Offset, r.Topic, r.Partition, advice)
	}
	return nil
}

// latencySummary formats the average and the percentiles, and sorts latencies in place. As in
// Kafka, percentiles are whole milliseconds.
func latencySummary(latencies []time.Duration) string {
	if len(latencies) == 0 {
		return ""
	}
	var total time.Duration
	for _, latency := range latencies {
		total += latency
	}
	slices.Sort(latencies)
	permille := func(n int) int64 { return latencies[len(latencies)*n/1000].Milliseconds() }
	return fmt.Sprintf("Avg latency: %s ms\nPercentiles: 50th = %d, 99th = %d, 99.9th = %d\n",
		java.Fixed(preciseMs(total)/float64(len(latencies)), 4), permille(500), permille(990), permille(999))
}
