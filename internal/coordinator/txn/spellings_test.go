package txn

import (
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/ident"
)

func TestATransactionThatIsStoredUnderBytesCanBeEnded(t *testing.T) {
	const latin1, text = "z\xe4hler", "z\uFFFDhler"
	for _, id := range []string{latin1, text} {
		w := endingWorld{world: newWorld()}
		open := &stored{state: Ongoing, producerID: 7, timeoutMs: 60_000, startMs: w.now, updateMs: w.now}
		open.partitions = []ident.TopicPartition{{Topic: "t"}}
		w.log = append(w.log, recordOf(latin1, open, 1))
		w.elect()
		end := &endTxn{id: id, producer: Producer{7, 0}, commit: true, newID: noProducerID}
		if err := w.answered[w.submit(end)].(endReply).err; err != nil {
			t.Errorf("%q: EndTxn got %v, want no error", id, err)
		}
		listed := w.answered[w.submit(&list{filter{anyState: true, durationMs: -1}})].([]kmsg.ListTransactionsResponseTransactionState)
		if len(listed) != 1 || listed[0].TransactionalID != text {
			t.Errorf("%q: got the list %+v, want only %q", id, listed, text)
		}
		w.init("new\xe4")
		if got, want := slices.Sorted(maps.Keys(w.m.txns)), []string{"new\uFFFD", latin1}; !slices.Equal(got, want) {
			t.Errorf("%q: got the stored ids %q, want %q", id, got, want)
		}
	}
}
