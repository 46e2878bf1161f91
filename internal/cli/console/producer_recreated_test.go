package console

import (
	"slices"
	"strings"
	"testing"

	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// With few retries, a record can fail at a broker that does not know the topic's id yet, and the
// next record can succeed. Sending the first one again would change their order.
func TestProducerDoesNotSendAnOvertakenRecordAgain(t *testing.T) {
	var warnings strings.Builder
	p := &consoleProducer{io: tool.IO{Err: &warnings}}
	p.keepOrLog(&kgo.Record{Partition: 0, Value: []byte("overtaken")}, kerr.UnknownTopicID)
	p.keepOrLog(&kgo.Record{Partition: 1, Value: []byte("kept")}, kerr.UnknownTopicID)
	p.keepOrLog(&kgo.Record{Partition: 0, Value: []byte("later")}, nil)

	if kept := p.unsent.take(); len(kept) != 1 || string(kept[0].Value) != "kept" {
		t.Errorf("the producer would send %d records again, want only that of the other partition", len(kept))
	}
	if lost := p.withoutTopic.Load(); lost != 1 || !strings.Contains(warnings.String(), "value: 9 bytes") {
		t.Errorf("%d records count as lost, with the errors %q; want the overtaken one", lost, warnings.String())
	}
}

// Once the client has seen the new topic, it partitions by the new number of partitions. So the
// records of one key can fail in two partitions.
func TestProducerSendsRecordsAgainInTheOrderOfTheirFailures(t *testing.T) {
	p := &consoleProducer{}
	var want []*kgo.Record
	for partition := int32(20); partition > 0; partition-- {
		r := &kgo.Record{Partition: partition, Key: []byte("key")}
		want = append(want, r)
		p.keepOrLog(r, kerr.UnknownTopicID)
	}
	if !slices.Equal(p.unsent.take(), want) {
		t.Error("the order of the records has changed")
	}
}
