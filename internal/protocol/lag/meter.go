package lag

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
)

// ErrNotExamined means that a leader has told the end of a partition, but not what lies before it.
var ErrNotExamined = errors.New("the records after a group's offset could not be examined in time, or without the permission Read")

// Cluster leads to the leaders of partitions.
type Cluster struct {
	// Locate returns a negative leader for a partition that has none that could be asked.
	Locate func(ident.TopicPartition) (topic ident.UUID, leader int32)
	// At returns the connection to a broker. It must be safe for concurrent use.
	At func(broker int32) kmsg.Requestor
}

// Meter asks leaders for the lag. It is safe for concurrent use, and should be kept between calls.
type Meter struct {
	// Count makes the leaders count. Otherwise Lag.Records tells only whether any waits.
	Count bool

	foreign Inspector // for leaders that do not answer questions
}

// asked is a position, and the place for its result.
type asked struct {
	*Position
	topicID ident.UUID
	result  *Lag
}

// isMissed reports whether the result is unknown, and the caller should say so. A single offset is
// often a marker, which a user without the permission Read can never examine at Apache Kafka.
func (a asked) isMissed() bool {
	return !a.IsUnsubscribed && a.result.Records < 0 && a.result.Offsets != 1
}

// Measure returns the lag of each position. It asks all leaders at once, and returns when ctx ends
// at the latest. The error explains one of the unknown lags of partitions that have a leader.
func (m *Meter) Measure(ctx context.Context, c Cluster, positions []Position) ([]Lag, error) {
	lags := slices.Repeat([]Lag{NotKnown()}, len(positions))
	byLeader := map[int32][]asked{}
	for i := range positions {
		if topicID, leader := c.Locate(positions[i].TopicPartition); leader >= 0 {
			byLeader[leader] = append(byLeader[leader], asked{&positions[i], topicID, &lags[i]})
		}
	}
	var asking sync.WaitGroup
	failures := make(chan error, len(byLeader))
	for leader, all := range byLeader {
		asking.Go(func() {
			var failed error
			for some := range slices.Chunk(all, MaxQuestions) {
				failed = cmp.Or(failed, m.ask(ctx, leader, c.At(leader), some))
			}
			if slices.ContainsFunc(all, asked.isMissed) {
				failures <- cmp.Or(failed, ErrNotExamined)
			}
		})
	}
	asking.Wait()
	close(failures)
	for i, p := range positions {
		if p.Unfinished != nil {
			lags[i] = lags[i].Within(*p.Unfinished)
		}
		if p.IsUnsubscribed {
			lags[i] = Lag{Offsets: lags[i].Offsets}
		}
	}
	return lags, <-failures
}

// ask sends one request with questions to a leader.
func (m *Meter) ask(ctx context.Context, id int32, leader kmsg.Requestor, all []asked) error {
	open := map[ident.TopicPartition][]asked{}
	for _, a := range all {
		open[a.TopicPartition] = append(open[a.TopicPartition], a)
	}
	ends, err := request.ListOffsets(ctx, leader, m.requestFor(open))
	if err != nil {
		return err
	}
	for partition, some := range open {
		answer, found := ends[partition]
		lags := Get[Lag](&answer.UnknownTags, len(some))
		for i, l := range lags {
			*some[i].result = l
		}
		if lags != nil || !found || answer.ErrorCode != 0 {
			err = cmp.Or(err, kerr.ErrorForCode(answer.ErrorCode))
			delete(open, partition)
		}
	}
	if len(open) == 0 {
		return err
	}
	return cmp.Or(err, m.inspectForeign(ctx, id, leader, open, ends))
}

func (m *Meter) requestFor(open map[ident.TopicPartition][]asked) *kmsg.ListOffsetsRequest {
	req := request.NewListOffsets(request.Latest, ident.SortedPartitions(open)...)
	Ask(&req.UnknownTags)
	for _, t := range req.Topics {
		for i, p := range t.Partitions {
			var questions []Question
			for _, a := range open[ident.TopicPartition{Topic: t.Topic, Partition: p.Partition}] {
				questions = append(questions, a.question(m.Count))
			}
			Put(&t.Partitions[i].UnknownTags, questions)
		}
	}
	return req
}
