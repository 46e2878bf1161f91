package verifiable

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// consumer is one run of kafka-verifiable-consumer. It never polls more records than it reports, so
// every committed record appears in the output.
type consumer struct {
	flags          *consumerFlags
	io             tool.IO
	events         *printer
	maxPollRecords int64
	commitInterval time.Duration // with --enable-autocommit
	commitTimeout  time.Duration
	consumed       int64
}

func (f *consumerFlags) run(ctx context.Context, io tool.IO) error {
	props, err := f.properties(io)
	if err != nil {
		return err
	}
	c := &consumer{flags: f, io: io, events: newPrinter(io.Out)}
	opts, err := c.configure(props)
	if err != nil {
		return err
	}
	cl, err := client.New(io, f.connection.Bootstrap.Value(), props, opts...)
	if err != nil {
		return err
	}
	grace, stop := client.WithGrace(ctx, cl)
	defer stop()
	c.events.print(newEvent("startup_complete"))
	cl.AddConsumeTopics(f.topic.Value())
	err = c.consume(ctx, grace, cl)
	// Kafka's tool prints shutdown_requested before shutdown_complete if a signal stops it, and
	// after shutdown_complete otherwise. Do the same.
	interrupted := ctx.Err() != nil
	if interrupted {
		c.events.print(newEvent("shutdown_requested"))
	}
	c.close(grace, cl)
	c.events.print(newEvent("shutdown_complete"))
	if interrupted {
		return tool.Exit(tool.Interrupted)
	}
	c.events.print(newEvent("shutdown_requested"))
	return cmp.Or(err, c.events.failure())
}

// configure stores the settings that the tool implements itself, and converts the rest to client
// options.
func (c *consumer) configure(props map[string]string) (opts []kgo.Opt, err error) {
	maxPollRecords := cmp.Or(strings.TrimSpace(props["max.poll.records"]), "500")
	c.maxPollRecords, err = strconv.ParseInt(maxPollRecords, 10, 32)
	if err != nil || c.maxPollRecords < 1 {
		return nil, client.BadValue("max.poll.records", maxPollRecords, "a number, 1 or more")
	}
	c.commitInterval, err = client.Duration(props, "auto.commit.interval.ms", 5*time.Second)
	if err != nil {
		return nil, err
	}
	c.commitTimeout, err = client.Duration(props, "default.api.timeout.ms", time.Minute)
	if err != nil {
		return nil, err
	}
	consuming, err := client.ConsumerOptions(props)
	if err != nil {
		return nil, err
	}
	group, err := client.GroupOptions(props)
	if err != nil {
		return nil, err
	}
	opts = append(slices.Concat(consuming, group), kgo.OnPartitionsAssigned(c.assigned),
		kgo.OnPartitionsRevoked(c.revoked), kgo.OnPartitionsLost(c.lost))
	if strings.EqualFold(props["auto.offset.reset"], "none") {
		opts = append(opts, kgo.ConsumeStartOffset(kgo.NewOffset().AtCommitted()))
	}
	if !strings.EqualFold(strings.TrimSpace(props["allow.auto.create.topics"]), "false") {
		opts = append(opts, kgo.AllowAutoTopicCreation())
	}
	return opts, nil
}

// consume polls until ctx ends. Offset commits use the second context, which outlives ctx, so that
// the records of the last poll are committed even after Ctrl-C.
func (c *consumer) consume(ctx, grace context.Context, cl *kgo.Client) error {
	if err := client.CheckAccess(ctx, cl, c.io.Err); err != nil {
		return err
	}
	interval := max(c.commitInterval, 10*time.Millisecond)
	nextAutoCommit := time.Now().Add(interval)
	for c.flags.wantsMore(c.consumed) && ctx.Err() == nil {
		fetches := c.poll(ctx, cl, nextAutoCommit)
		offsets := c.report(fetches)
		if err := c.events.failure(); err != nil {
			return err
		}
		if len(offsets) > 0 && !c.flags.autoCommit.Seen() {
			c.commitAndReport(grace, cl, offsets)
		}
		if !time.Now().Before(nextAutoCommit) {
			c.autoCommit(grace, cl)
			nextAutoCommit = time.Now().Add(interval)
		}
		cl.AllowRebalance()
		if err := fatalError(fetches); err != nil {
			return err
		}
	}
	return nil
}

func (c *consumer) poll(ctx context.Context, cl *kgo.Client, deadline time.Time) kgo.Fetches {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	count := c.maxPollRecords
	if limit := c.flags.maxMessages.Int64(); limit >= 0 {
		count = min(count, limit-c.consumed)
	}
	return cl.PollRecords(ctx, int(count))
}

// fatalError returns the first error of a poll that the client does not recover from.
func fatalError(fetches kgo.Fetches) error {
	for _, e := range fetches.Errors() {
		switch {
		case errors.Is(e.Err, kerr.FencedMemberEpoch), errors.Is(e.Err, kerr.RebalanceInProgress):
			// These errors are not fatal, because the client rejoins the group by itself.
		case errors.Is(e.Err, kerr.OffsetOutOfRange), strings.Contains(e.Err.Error(), "no prior committed offset"):
			return client.FetchError(e.Topic, e.Partition,
				errors.New("the group has no valid offset, and --reset-policy is none. Use earliest or latest."))
		case client.IsRefusal(e.Err):
			return client.FetchError(e.Topic, e.Partition, e.Err)
		}
	}
	return nil
}

// report prints the result of a poll, and returns the offset to commit for each partition.
func (c *consumer) report(fetches kgo.Fetches) (next []partitionOffset) {
	if fetches.Empty() {
		return nil
	}
	var ranges []consumedRange
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if len(p.Records) == 0 {
			return
		}
		last := p.Records[len(p.Records)-1].Offset
		ranges = append(ranges, consumedRange{
			ident.TopicPartition{Topic: p.Topic, Partition: p.Partition}, len(p.Records), p.Records[0].Offset, last,
		})
		next = append(next, partitionOffset{p.Topic, p.Partition, last + 1})
	})
	if c.flags.verbose.Seen() {
		for r := range fetches.RecordsAll() {
			c.events.print(recordEvent{
				newEvent("record_data"), nullableText(r.Key), nullableText(r.Value), partitionOffset{r.Topic, r.Partition, r.Offset},
			})
		}
	}
	c.consumed += int64(fetches.NumRecords())
	c.events.print(consumedEvent{newEvent("records_consumed"), fetches.NumRecords(), ranges})
	return next
}

func (c *consumer) commit(ctx context.Context, cl *kgo.Client) error {
	ctx, cancel := context.WithTimeout(ctx, c.commitTimeout)
	defer cancel()
	return cl.CommitUncommittedOffsets(ctx)
}

func (c *consumer) commitAndReport(ctx context.Context, cl *kgo.Client, offsets []partitionOffset) {
	err := c.commit(ctx, cl)
	result := committedEvent{event: newEvent("offsets_committed"), Offsets: offsets, Success: err == nil}
	if err != nil {
		result.Error = tool.KafkaMessage(err, nil)
	}
	c.events.print(result)
}

func (c *consumer) autoCommit(ctx context.Context, cl *kgo.Client) {
	if !c.flags.autoCommit.Seen() || c.events.failure() != nil {
		return
	}
	if err := c.commit(ctx, cl); err != nil {
		client.WarnNotCommitted(c.io, err)
	}
}

// close commits and leaves the group within --close-timeout.
func (c *consumer) close(ctx context.Context, cl *kgo.Client) {
	ctx, cancel := context.WithTimeout(ctx, client.Milliseconds(c.flags.closeTimeout.Int64()))
	defer cancel()
	stop := client.EndWith(ctx, cl)
	defer stop()
	c.autoCommit(ctx, cl)
	client.Close(cl)
}

func (c *consumer) assigned(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
	c.events.print(assignmentEvent{newEvent("partitions_assigned"), sortedPartitions(partitions)})
}

func (c *consumer) revoked(ctx context.Context, cl *kgo.Client, partitions map[string][]int32) {
	c.autoCommit(ctx, cl)
	c.lost(ctx, cl, partitions)
}

func (c *consumer) lost(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
	if list := sortedPartitions(partitions); len(list) > 0 {
		c.events.print(assignmentEvent{newEvent("partitions_revoked"), list})
	}
}

func sortedPartitions(byTopic map[string][]int32) []ident.TopicPartition {
	list := []ident.TopicPartition{}
	for topic, ids := range byTopic {
		for _, id := range ids {
			list = append(list, ident.TopicPartition{Topic: topic, Partition: id})
		}
	}
	slices.SortFunc(list, ident.TopicPartition.Compare)
	return list
}
