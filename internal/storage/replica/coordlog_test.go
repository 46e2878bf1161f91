package replica

import (
	"slices"
	"sync"
	"testing"

	"gregor/internal/metadata"
)

// spanningFixture returns a broker that leads t-0, with broker 2 as a follower. The topic is
// treated like a coordinator's topic: a new leader epoch with the same leader does not interrupt
// the leadership.
func spanningFixture(t *testing.T) (*fixture, CoordinatorLog) {
	f := newFixture(t)
	f.manager.o.SpansEpochs = func(topic string) bool { return topic == "t" }
	f.publish(&metadata.TopicRecord{Name: "t", TopicID: id("t")}, place("t", 0, node, node, 2))
	return f, f.partition("t", 0).CoordinatorLog()
}

func TestCoordinatorLogLastsUntilAnotherBrokerLeads(t *testing.T) {
	f, l := spanningFixture(t)
	if _, err := l.Append(0, batch("not committed yet")); err != nil {
		t.Fatal(err)
	}
	var told int64
	l.OnCommitted(func(offset int64) { told = offset })
	f.publish(elect("t", node, node))
	if told != 1 || l.Committed() != 1 {
		t.Errorf("in the next epoch the coordinator was told %d and reads %d, want the high watermark 1", told, l.Committed())
	}
	if _, err := l.Append(0, batch("in epoch 1")); err != nil {
		t.Fatal(err)
	}
	if got := f.partition("t", 0).Log().EpochForOffset(1); got != 1 {
		t.Errorf("the record has epoch %d, want 1", got)
	}

	f.publish(elect("t", 2, node, 2))
	f.publish(elect("t", node, node))
	_, err := l.Append(0, batch("after another leader"))
	wantErr(t, "an append of the earlier leadership", err, ErrFencedEpoch)
	if want := []string{"lead t-0 in 0", "resign t-0 in 1", "lead t-0 in 3"}; !slices.Equal(f.events, want) {
		t.Errorf("got %q, want %q", f.events, want)
	}
}

func TestCoordinatorNeverMeetsTheMomentBetweenTwoEpochs(t *testing.T) {
	f, l := spanningFixture(t)
	ended := make(chan struct{})
	var appending sync.WaitGroup
	defer appending.Wait()
	defer close(ended)
	appending.Go(func() {
		for {
			if _, err := l.Append(0, batch("x")); err != nil {
				t.Error(err)
				return
			}
			select {
			case <-ended:
				return
			default:
			}
		}
	})
	for range 20 {
		f.publish(elect("t", node, node))
	}
}
