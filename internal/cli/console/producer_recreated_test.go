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
	p.keepOrLog(0, &kgo.Record{Partition: 0, Value: []byte("overtaken")}, kerr.UnknownTopicID)
	p.keepOrLog(1, &kgo.Record{Partition: 1, Value: []byte("kept")}, kerr.UnknownTopicID)
	p.keepOrLog(3, &kgo.Record{Partition: 0, Value: []byte("last")}, kerr.UnknownTopicID)
	p.keepOrLog(2, &kgo.Record{Partition: 0, Value: []byte("later")}, nil)

	if kept := p.unsent.take(); len(kept) != 2 || string(kept[0].Value) != "kept" || string(kept[1].Value) != "last" {
		t.Errorf("the producer would send %d records again, want the two that nothing has overtaken", len(kept))
	}
	if lost := p.withoutTopic.Load(); lost != 1 || !strings.Contains(warnings.String(), "value: 9 bytes") {
		t.Errorf("%d records count as lost, with the errors %q; want the overtaken one", lost, warnings.String())
	}
}

// Once the client has seen the new topic, it may fail new records before the buffered ones.
// It also partitions by the new number of partitions, so one key can fail in two partitions.
func TestProducerSendsRecordsAgainInTheOrderOfTheInput(t *testing.T) {
	p := &consoleProducer{}
	input := []*kgo.Record{{Partition: 2}, {Partition: 2}, {Partition: 0}, {Partition: 0}}
	for _, position := range []int64{2, 0, 1, 3} {
		p.keepOrLog(position, input[position], kerr.UnknownTopicID)
	}
	if !slices.Equal(p.unsent.take(), input) {
		t.Error("the order of the records has changed")
	}
}
