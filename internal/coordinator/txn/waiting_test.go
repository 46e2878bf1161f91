package txn

import (
	"testing"

	"gregor/internal/coordinator"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

// endingWorld is a coordinator in which the transactional id "a" is in PrepareCommit: the markers
// are not written yet.
type endingWorld struct {
	*world
	end *endTxn        // the request that ended the transaction
	add *addPartitions // a request that begins the next transaction
}

func newEndingWorld(version int16) endingWorld {
	w := endingWorld{world: newWorld()}
	w.config.MarkerWaitMs = 100
	p := w.answered[w.init("a")].(initReply).producer
	w.add = &addPartitions{
		id: "a", producer: p, partitions: []ident.TopicPartition{{Topic: "t", Partition: 0}}, version: version, mayWait: true,
	}
	w.submit(w.add)
	w.end = &endTxn{id: "a", producer: p, commit: true, version: version, newID: noProducerID}
	w.add.producer = w.answered[w.submit(w.end)].(endReply).producer
	return w
}

func (w endingWorld) init(id string) coordinator.Token {
	return w.ask(func(newID int64) Event { return &initProducer{id: id, timeoutMs: 60_000, newID: newID} })
}

func (w endingWorld) submit(e Event) coordinator.Token { return w.ask(func(int64) Event { return e }) }

func (w endingWorld) writeMarkers() {
	w.submit(&markersWritten{markers: w.sent[0]})
	w.pass(0)
}

func TestNextTransactionBeginsWhenTheMarkersAreWritten(t *testing.T) {
	for _, version := range []int16{0, epochBump} {
		w := newEndingWorld(version)
		add := w.submit(w.add)
		repeated := w.submit(w.end)
		if w.answered[add] != nil || w.answered[repeated] != nil || w.answered[w.init("b")] == nil {
			t.Fatalf("version %d: only the other id must be answered before the markers:\n%s", version, &w.story)
		}
		w.writeMarkers()
		if r, ok := w.answered[add].(addReply); !ok || r.err != nil {
			t.Errorf("version %d: adding a partition got %v, want success", version, w.answered[add])
		}
		if want := (endReply{producer: w.add.producer}); w.answered[repeated] != want {
			t.Errorf("version %d: the repeated EndTxn got %v, want %v", version, w.answered[repeated], want)
		}
		w.pass(1000)
		if state := w.m.txns["a"].state; state != Ongoing {
			t.Errorf("version %d: the next transaction is %v, want it to be open", version, state)
		}
	}
}

func TestEachRequestWaitsForMarkersOnlyAsLongAsItMay(t *testing.T) {
	w := newEndingWorld(epochBump)
	refused := func(token coordinator.Token) bool {
		r, _ := w.answered[token].(addReply)
		return r.err == kerr.ConcurrentTransactions
	}
	shared := *w.add
	shared.mayWait = false
	if !refused(w.submit(&shared)) {
		t.Error("a request on a shared connection was not refused at once")
	}
	first := w.submit(w.add)
	w.pass(60)
	second := w.init("a")
	w.pass(40)
	if !refused(first) || w.answered[second] != nil {
		t.Fatalf("the answers are %v and %v; want the first refused, and the second waiting", w.answered[first], w.answered[second])
	}
	w.writeMarkers()
	if r, ok := w.answered[second].(initReply); !ok || r.err != nil {
		t.Errorf("InitProducerId got %v, want success", w.answered[second])
	}
}
