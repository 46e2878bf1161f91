package dump

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/protocol/record"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// forgetfulBroker leads one partition, and recognizes no repeated batch. Each batch has one record.
type forgetfulBroker struct {
	log        []record.Batch
	committed  int
	losesFirst bool // losesFirst leaves the first batch unanswered, and uncommitted until the next one.
	fetchCode  int16
	throttle   time.Duration
	mutedUntil time.Time
}

func (b *forgetfulBroker) At(int32) kmsg.Requestor { return b }

func (b *forgetfulBroker) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	switch req := req.(type) {
	case *kmsg.ProduceRequest:
		return b.produce(ctx, slices.Clone(req.Topics[0].Partitions[0].Records))
	case *kmsg.FetchRequest:
		answer := kmsg.FetchResponseTopicPartition{ErrorCode: b.fetchCode, PreferredReadReplica: -1}
		if offset := int(req.Topics[0].Partitions[0].FetchOffset); offset < b.committed && b.fetchCode == 0 {
			answer.RecordBatches = b.log[offset]
		}
		return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Partitions: []kmsg.FetchResponseTopicPartition{answer}}}}, nil
	}
	return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{{Partitions: []kmsg.MetadataResponseTopicPartition{{}}}}}, nil
}

func (b *forgetfulBroker) produce(ctx context.Context, batch record.Batch) (kmsg.Response, error) {
	if !clock.Sleep(ctx, time.Until(b.mutedUntil)) {
		return nil, ctx.Err()
	}
	batch.SetBaseOffset(int64(len(b.log)))
	b.log = append(b.log, batch)
	if b.losesFirst && len(b.log) == 1 {
		return nil, io.EOF
	}
	b.committed = len(b.log)
	b.mutedUntil = time.Now().Add(b.throttle)
	answers := []kmsg.ProduceResponseTopicPartition{{BaseOffset: batch.BaseOffset(), LogAppendTime: record.NoTimestamp}}
	topics := []kmsg.ProduceResponseTopic{{Partitions: answers}}
	return &kmsg.ProduceResponse{Topics: topics, ThrottleMillis: int32(b.throttle.Milliseconds())}, nil
}

type warnings []string

func (*warnings) Progress(string, int64, int64) {}
func (w *warnings) Warn(text string)            { *w = append(*w, text) }

func sendThreeBatches(ctx context.Context, to *forgetfulBroker) (warned warnings, err error) {
	w := newWindow()
	for sequence := range int32(3) {
		builder := record.NewBuilder(record.BuilderOptions{Producer: &record.Producer{ID: 7, BaseSequence: sequence}})
		builder.Append(1, nil, nil)
		w.add(0, builder.Build())
	}
	s := sender{Topic: Topic{Cluster: to, Patience: time.Minute, Reporter: &warned}, counts: []Count{{}}, ends: []int64{0}}
	err = s.send(ctx, w)
	return warned, err
}

func TestABatchThatIsStoredTwiceEndsTheLoad(t *testing.T) {
	for fetchCode, want := range map[int16]string{0: "has stored", kerr.TopicAuthorizationFailed.Code: "may have stored"} {
		broker := &forgetfulBroker{losesFirst: true, fetchCode: fetchCode}
		_, err := sendThreeBatches(t.Context(), broker)
		want += " a repeated batch twice, at the offsets 0 and 1"
		if !strings.Contains(fmt.Sprint(err), want) || len(broker.log) != 2 {
			t.Errorf("got %v after %d batches, want %q after 2", err, len(broker.log), want)
		}
	}
}

func TestALoadWaitsAsLongAsAQuotaDemands(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		broker := &forgetfulBroker{throttle: time.Hour}
		warned, err := sendThreeBatches(t.Context(), broker)
		if err != nil || len(broker.log) != 3 || len(warned) != 1 || !strings.Contains(warned[0], "quota") {
			t.Errorf("got %v, %d batches and the warnings %q, want 3 batches and one warning of the quota", err, len(broker.log), warned)
		}
	})
}
