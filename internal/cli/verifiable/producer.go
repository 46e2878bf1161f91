package verifiable

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/javafloat"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kgo"
)

// producer is one run of kafka-verifiable-producer. It prints exactly one result for each record
// that it has sent.
type producer struct {
	flags        *producerFlags
	events       *printer
	sender       *client.Sender
	hasOffsets   bool // false with acks=0
	topicSettled <-chan struct{}
	maxBlock     time.Duration
	start        time.Time
	sent         int64

	// mu guards the fields below, because results arrive on the client's goroutine.
	mu      sync.Mutex
	pending map[int64]*kgo.Record // the records without a result, by record number
	acked   int64
}

func (f *producerFlags) run(ctx context.Context, io tool.IO) error {
	props, err := f.properties(io)
	if err != nil {
		return err
	}
	opts, err := client.ProducerOptions(props)
	if err != nil {
		return err
	}
	maxBlock, err := client.Duration(props, "max.block.ms", time.Minute)
	if err != nil {
		return err
	}
	delivery, err := client.Duration(props, "delivery.timeout.ms", 2*time.Minute)
	if err != nil {
		return err
	}
	if first := f.createTime.Int64(); first >= 0 {
		// franz-go measures the delivery timeout from a record's timestamp. All records are
		// backdated by the same amount, so extend the timeout by that amount.
		age := max(0, time.Since(time.UnixMilli(first)))
		opts = append(opts, kgo.RecordDeliveryTimeout(age+delivery))
	}
	cl, err := client.New(io, f.connection.Bootstrap.Value(), props, opts...)
	if err != nil {
		return err
	}
	sender, err := client.NewSender(ctx, cl, props)
	if err != nil {
		return err
	}
	defer sender.Close()
	watching, stopWatching := context.WithCancel(ctx)
	defer stopWatching()
	p := &producer{
		topicSettled: watchTopic(watching, cl, f.topic.Value(), io.Err), maxBlock: maxBlock,
		flags: f, events: newPrinter(io.Out), sender: sender, hasOffsets: !client.IsUnacknowledged(props),
		start: time.Now(), pending: map[int64]*kgo.Record{},
	}
	p.events.print(newEvent("startup_complete"))
	for f.wantsMore(p.sent) && p.awaitTurn(ctx) && !sender.Ended() && p.events.failure() == nil {
		p.send(ctx)
	}
	err = sender.Wait(func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, delivery)
		defer cancel()
		return cl.Flush(ctx)
	})
	p.finish(err)
	switch {
	case ctx.Err() != nil:
		return tool.Exit(tool.Interrupted)
	case err != nil && f.wantsMore(p.sent):
		return fmt.Errorf("The producer has stopped after %d records: %w", p.sent, err)
	}
	return cmp.Or(p.events.failure(), tool.FailIf(p.acked < p.sent))
}

// awaitTurn waits until --throughput allows the next record. It returns false if the tool is
// interrupted while waiting.
func (p *producer) awaitTurn(ctx context.Context) bool {
	rate := p.flags.throughput.Float()
	if rate < 0 || p.sent == 0 {
		return true
	}
	var due <-chan time.Time // With a rate of 0, due stays nil and never fires.
	if rate > 0 {
		sinceStart := time.Duration(float64(p.sent) / rate * float64(time.Second))
		due = time.After(time.Until(p.start.Add(sinceStart)))
	}
	select {
	case <-due:
		return true
	case <-ctx.Done():
		return false
	}
}

func (p *producer) send(ctx context.Context) {
	n := p.sent
	p.sent++
	r := p.record(n)
	p.mu.Lock()
	p.pending[n] = r
	p.mu.Unlock()
	done := func(_ *kgo.Record, err error) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.report(n, err)
	}
	if err := p.awaitTopic(ctx); err != nil {
		done(r, err)
		return
	}
	p.sender.Send(r, done)
}

func (p *producer) awaitTopic(ctx context.Context) error {
	select {
	case <-p.topicSettled:
		return nil
	default:
	}
	select {
	case <-p.topicSettled:
		return nil
	case <-ctx.Done():
		return timeoutError("The producer was stopped before it had the metadata of the topic.")
	case <-time.After(p.maxBlock):
		return timeoutError(fmt.Sprintf("Topic %s not present in metadata after %d ms.", p.flags.topic.Value(), p.maxBlock.Milliseconds()))
	}
}

func (p *producer) record(n int64) *kgo.Record {
	f := p.flags
	r := &kgo.Record{Topic: f.topic.Value()}
	if f.valuePrefix.Seen() {
		r.Value = fmt.Appendf(nil, "%d.", f.valuePrefix.Int())
	}
	r.Value = strconv.AppendInt(r.Value, n, 10)
	if f.repeatingKeys.Seen() {
		key := n
		if count := f.repeatingKeys.Int64(); count > 0 {
			key %= count
		}
		r.Key = strconv.AppendInt(nil, key, 10)
	}
	if first := f.createTime.Int64(); first >= 0 {
		r.Timestamp = time.UnixMilli(first)
		if n > 0 {
			r.Timestamp = r.Timestamp.Add(time.Since(p.start))
		}
	}
	return r
}

// report prints the result of record n, unless it already has one. The caller holds mu.
func (p *producer) report(n int64, err error) {
	r, ok := p.pending[n]
	if !ok {
		return
	}
	delete(p.pending, n)
	key, value := nullableText(r.Key), nullableText(r.Value)
	if err != nil {
		p.events.print(sendErrorEvent{
			newEvent("producer_send_error"), key, value, r.Topic, "class " + exceptionClass(err), tool.KafkaMessage(err, nil),
		})
		return
	}
	p.acked++
	offset := int64(-1)
	if p.hasOffsets {
		offset = r.Offset
	}
	p.events.print(sendSuccessEvent{newEvent("producer_send_success"), key, value, offset, r.Topic, r.Partition})
}

// finish reports the records that are still unanswered as failed because of cause, and prints the
// totals.
func (p *producer) finish(cause error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, n := range slices.Sorted(maps.Keys(p.pending)) {
		p.report(n, timeoutError(fmt.Sprintf("The record was not acknowledged: %v", cause)))
	}
	p.events.print(newEvent("shutdown_complete"))
	rate := float64(p.acked) / max(time.Since(p.start), time.Millisecond).Seconds()
	p.events.print(toolDataEvent{
		newEvent("tool_data"), p.sent, p.acked, p.flags.throughput.Int64(), json.Number(javafloat.Format(rate, 64)),
	})
}

// timeoutError is the error for a record that the tool has stopped waiting for.
type timeoutError string

func (e timeoutError) Error() string { return string(e) }

// exceptionClass returns the exception class that the Java producer would report for err.
func exceptionClass(err error) string {
	const javaPackage = "org.apache.kafka.common.errors."
	switch {
	case errors.As(err, new(timeoutError)), errors.Is(err, kgo.ErrRecordTimeout):
		return javaPackage + "TimeoutException"
	case tool.IsBrokerAnswer(err):
		class, _, _ := strings.Cut(tool.JavaError(err, nil), ":")
		return class
	}
	return javaPackage + "NetworkException"
}
