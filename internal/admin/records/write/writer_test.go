package write

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/admin/records/scan"
	"gregor/internal/base/clock"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// forgetfulBroker leads one partition, and recognizes no repeated batch. Each batch has one record.
type forgetfulBroker struct {
	// events has a word for each Produce request; the requests after the last word succeed. Each of
	// its letters is something that happens, in this order:
	//
	//	o  another producer writes
	//	w  the batch is written
	//	l  the batch of the first request is written, late
	//	s  the answer OUT_OF_ORDER_SEQUENCE_NUMBER is sent
	//	c  the log is committed
	//	d  retention deletes all that is committed
	//	x  the topic is deleted
	//	u  the topic is unknown in the next answer to Metadata
	//	f  the answer NOT_LEADER_OR_FOLLOWER is sent
	//	n  the topic is deleted and created again
	//	a  the answer is sent
	//
	// Besides, one more batch is committed after each question for the high watermark.
	events      []string
	deniesFetch bool
	throttle    time.Duration
	partition   int32

	first            record.Batch
	log              []record.Batch
	start, committed int64
	mutedUntil       time.Time
	topicError       int16
	isStarting       bool
	looks            int // looks counts the requests that read the partition.
}

func (b *forgetfulBroker) At(int32) kmsg.Requestor { return b }

func (b *forgetfulBroker) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	switch req := req.(type) {
	case *kmsg.InitProducerIDRequest:
		return &kmsg.InitProducerIDResponse{ProducerID: 7}, nil
	case *kmsg.ProduceRequest:
		return b.produce(ctx, slices.Clone(req.Topics[0].Partitions[0].Records))
	case *kmsg.FetchRequest:
		b.looks++
		answers := []kmsg.FetchResponseTopicPartition{b.fetch(req.Topics[0].Partitions[0].FetchOffset)}
		return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Partitions: answers}}}, nil
	case *kmsg.ListOffsetsRequest:
		b.looks++
		answers := []kmsg.ListOffsetsResponseTopicPartition{{Partition: b.partition, Offset: b.offset(req)}}
		return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: answers}}}, nil
	}
	topic := kmsg.MetadataResponseTopic{ErrorCode: b.topicError, Partitions: []kmsg.MetadataResponseTopicPartition{{}}}
	if b.isStarting {
		b.isStarting = false
		topic.ErrorCode = kerr.UnknownTopicOrPartition.Code
	}
	return &kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{{}}, Topics: []kmsg.MetadataResponseTopic{topic}}, nil
}

func (b *forgetfulBroker) offset(req *kmsg.ListOffsetsRequest) int64 {
	end := int64(len(b.log))
	switch {
	case req.Topics[0].Partitions[0].Timestamp == request.Earliest:
		return b.start
	case req.ReplicaID != -1:
		return end
	}
	highWatermark := b.committed
	b.committed = min(b.committed+1, end)
	return highWatermark
}

func (b *forgetfulBroker) fetch(offset int64) kmsg.FetchResponseTopicPartition {
	answer := kmsg.FetchResponseTopicPartition{PreferredReadReplica: -1, HighWatermark: b.committed, LastStableOffset: b.committed}
	answer.Partition = b.partition
	switch {
	case b.deniesFetch:
		answer.ErrorCode = kerr.TopicAuthorizationFailed.Code
	case offset < b.start:
		answer.ErrorCode = kerr.OffsetOutOfRange.Code
	case offset < b.committed:
		answer.RecordBatches = b.log[offset]
	}
	return answer
}

func (b *forgetfulBroker) produce(ctx context.Context, batch record.Batch) (kmsg.Response, error) {
	if !clock.Sleep(ctx, time.Until(b.mutedUntil)) {
		return nil, ctx.Err()
	}
	if b.first == nil {
		b.first = batch
	}
	events := "wca"
	if len(b.events) > 0 {
		events = b.events[0]
		b.events = b.events[1:]
	}
	for _, event := range events {
		switch event {
		case 'o':
			other := record.NewBuilder(record.BuilderOptions{Producer: &record.Producer{ID: 8, BaseSequence: batch.BaseSequence()}})
			other.Append(1, nil, []byte("-"))
			b.append(other.Build())
		case 'w':
			b.append(batch)
		case 'l':
			b.append(slices.Clone(b.first))
		case 'u':
			b.isStarting = true
		case 's', 'f':
			code := map[rune]*kerr.Error{'s': kerr.OutOfOrderSequenceNumber, 'f': kerr.NotLeaderForPartition}[event].Code
			answers := []kmsg.ProduceResponseTopicPartition{{Partition: b.partition, ErrorCode: code}}
			return &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Partitions: answers}}}, nil
		case 'c':
			b.committed = int64(len(b.log))
		case 'd':
			b.start = b.committed
		case 'x':
			b.topicError = kerr.UnknownTopicOrPartition.Code
		case 'n':
			b.log = nil
		case 'a':
			b.mutedUntil = time.Now().Add(b.throttle)
			answer := kmsg.ProduceResponseTopicPartition{Partition: b.partition, LogAppendTime: record.NoTimestamp}
			answer.BaseOffset = batch.BaseOffset()
			topics := []kmsg.ProduceResponseTopic{{Partitions: []kmsg.ProduceResponseTopicPartition{answer}}}
			return &kmsg.ProduceResponse{Topics: topics, ThrottleMillis: int32(b.throttle.Milliseconds())}, nil
		}
	}
	return nil, io.EOF
}

func (b *forgetfulBroker) append(batch record.Batch) {
	batch.SetBaseOffset(int64(len(b.log)))
	b.log = append(b.log, slices.Clone(batch))
}

func (b *forgetfulBroker) values() (all string) {
	for _, batch := range b.log {
		for r := range batch.Records() {
			all += string(r.Value)
		}
	}
	return all
}

// twoBrokers is a cluster in which broker n leads partition n.
type twoBrokers [2]*forgetfulBroker

func (c twoBrokers) At(broker int32) kmsg.Requestor { return c[broker] }

func (c twoBrokers) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if req.Key() != kmsg.Metadata.Int16() {
		return c[0].Request(ctx, req)
	}
	partitions := []kmsg.MetadataResponseTopicPartition{{}, {Partition: 1, Leader: 1}}
	return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{{Partitions: partitions}}}, nil
}

const old = 48 * time.Hour

// writeABC writes three batches to each partition. The ages are those of a, b and c, and the last
// age is repeated.
func writeABC(t *testing.T, to scan.Cluster, ages ...time.Duration) (warnings []string, err error) {
	warn := func(text string) { warnings = append(warnings, text) }
	w := kit.MustGet(Open(t.Context(), to, "t", Options{Patience: time.Minute, Warn: warn}))
	window := NewWindow()
	packer := w.NewPacker(Format{}, func(partition int32, b record.Batch) error {
		window.Add(partition, b)
		return nil
	})
	for i, value := range []string{"a", "b", "c"} {
		age := ages[min(i, len(ages)-1)]
		r := record.Record{Timestamp: time.Now().Add(-age).UnixMilli(), Value: []byte(value)}
		for partition := range kit.MustGet(w.Leaders(t.Context())) {
			kit.Must(t, packer.Add(int32(partition), record.None, &r))
		}
	}
	kit.Must(t, packer.Flush())
	err = w.Send(t.Context(), window)
	return warnings, err
}

func TestOldRecordsAreStoredOnceOrTheWriterFails(t *testing.T) {
	for _, c := range []struct {
		name, events  string
		deniesFetch   bool
		want, failure string
	}{
		{name: "a lost answer", events: "wc", want: "abc"},
		{name: "a lost answer among other records", events: "owoca oowoc", want: "-a---b-c"},
		{name: "a lost request among other records", events: "oc oowca", want: "---abc"},
		{name: "retention before the batch", events: "oocdwc", want: "--abc"},
		{name: "a copy that is not committed", events: "oow owca", want: "--a-bc"},
		{name: "two copies that would be committed one by one", events: "w w", want: "abc"},
		{name: "a request that arrives late", events: "c wowca", want: "a-a", failure: "1 record twice, from the offsets 0 and 2"},
		{name: "a late request and a lost answer", events: "c ww", want: "aab", failure: "1 record twice, from the offsets 0 and 1"},
		{name: "a request after its repetition", events: "c wca lwca", want: "aab", failure: "offsets 0 and 1 of partition 0"},
		{name: "a request after the last batch", events: "c wca owca wlca", want: "a-bca", failure: "offsets 0 and 4"},
		{name: "a late request that breaks the sequence", events: "c wca wca lcs", want: "aba", failure: "offsets 0 and 2"},
		{name: "a late request that is found instead", events: "c wc lwca", want: "aab", failure: "offsets 0 and 1"},
		{name: "records that are really lost", events: "c wca s", want: "a", failure: "has lost records"},
		{name: "a lost request without Read", events: "c", deniesFetch: true, want: "abc"},
		{name: "a gap without Read", events: "c wca owca", deniesFetch: true, want: "a-b", failure: "needs the permission Read"},
		{
			name: "a late request without Read", events: "c wca lwca", deniesFetch: true,
			want: "aab", failure: "offsets 1 to 2 of partition 0",
		},
		{name: "a former leader that wrote, without Read", events: "wcf", deniesFetch: true, want: "aa", failure: "offsets 0 to 1"},
		{name: "a new leader without Read", events: "f wca owca", deniesFetch: true, want: "a-bc"},
		{name: "a broker that starts during the watch", events: "c wca wca wlcua", want: "abca", failure: "offsets 0 and 3"},
		{name: "a lost answer without Read", events: "wc", deniesFetch: true, want: "aa", failure: "needs the permission Read"},
	} {
		t.Run(c.name, func(t *testing.T) {
			broker := &forgetfulBroker{events: strings.Fields(c.events), deniesFetch: c.deniesFetch}
			warnings, err := writeABC(t, broker, old)
			if len(warnings) > 0 {
				t.Errorf("got the warnings %q, want none", warnings)
			}
			if broker.values() != c.want || (err == nil) != (c.failure == "") || !strings.Contains(fmt.Sprint(err), c.failure) {
				t.Errorf("the log has %s with the error %v, want %s with %q", broker.values(), err, c.want, c.failure)
			}
		})
	}
}

func TestAFailureNamesEachPartitionWithADouble(t *testing.T) {
	for deniesFetch, cases := range map[bool][]string{false: {"c wca lwca", "c wwca"}, true: {"c wca lwca", "c wwca", "wc"}} {
		for _, events := range cases {
			var cluster twoBrokers
			for i := range cluster {
				cluster[i] = &forgetfulBroker{events: strings.Fields(events), deniesFetch: deniesFetch, partition: int32(i)}
			}
			_, err := writeABC(t, cluster, old)
			if text := fmt.Sprint(err); strings.Count(text, "of partition 0") != 1 || strings.Count(text, "of partition 1") != 1 {
				t.Errorf("the events %q give the error %v, want both partitions once (without Read: %v)", events, err, deniesFetch)
			}
		}
	}
}

func TestALateBatchOfThePresentIsFoundAfterAnOldOne(t *testing.T) {
	broker := &forgetfulBroker{events: strings.Fields("oc wca wca lwca")}
	_, err := writeABC(t, broker, 0, old)
	if !strings.Contains(fmt.Sprint(err), "twice, from the offsets 1 and 3") {
		t.Errorf("the log has %s with the error %v, want that a is stored twice", broker.values(), err)
	}
}

func TestAWatchEndsAfterItsTimeOrWithAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := &forgetfulBroker{events: strings.Fields("c owca owca lwca"), throttle: 2 * watchTime}
		if _, err := writeABC(t, slow, old); err != nil {
			t.Errorf("the watch has not ended: %v", err)
		}
		gone := &forgetfulBroker{events: strings.Fields("c wca wca wcxa")}
		start := time.Now()
		warnings, err := writeABC(t, gone, old)
		if err != nil || !strings.Contains(fmt.Sprint(warnings), "cannot check") || time.Since(start) > maxSearchTime+time.Second {
			t.Errorf("got %v and the warnings %q after %v, want only a warning within %v", err, warnings, time.Since(start), maxSearchTime)
		}
	})
}

func TestARepetitionWithoutReadFailsAlsoIfTheSearchGetsNoAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := &forgetfulBroker{events: strings.Fields("wc wcxa"), deniesFetch: true}
		_, err := writeABC(t, broker, old)
		if broker.values() != "aa" || !strings.Contains(fmt.Sprint(err), "offsets 0 to 1 of partition 0") {
			t.Errorf("the log has %s with the error %v, want aa and an error with its offsets", broker.values(), err)
		}
	})
}

func TestRecordsOfThePresentAreRepeatedWithoutALookAtTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := &forgetfulBroker{events: []string{"oc"}}
		_, err := writeABC(t, broker, 0)
		if err != nil || broker.values() != "-abc" || broker.looks != 0 {
			t.Errorf("got %v and the log %s after %d looks, want -abc after none", err, broker.values(), broker.looks)
		}
	})
}

func TestAWriterNamesTheDeletionOfItsTopic(t *testing.T) {
	for events, want := range map[string]string{"wca x": "topic t does not exist", "wca nwca": "the topic was deleted and created again"} {
		synctest.Test(t, func(t *testing.T) {
			_, err := writeABC(t, &forgetfulBroker{events: strings.Fields(events)}, 0)
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("the events %q give the error %v, want %q", events, err, want)
			}
		})
	}
}

func TestAWriterWaitsAsLongAsAQuotaDemands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := &forgetfulBroker{throttle: time.Hour}
		warned, err := writeABC(t, broker, 0)
		if err != nil || broker.values() != "abc" || len(warned) != 1 || !strings.Contains(warned[0], "quota") {
			t.Errorf("got %v, the log %s and the warnings %q, want abc and one warning of the quota", err, broker.values(), warned)
		}
	})
}
