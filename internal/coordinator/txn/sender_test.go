package txn

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/coordinator"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// brokers is a Cluster that keeps requests until a test answers them.
type brokers struct {
	t       *testing.T
	mu      sync.Mutex
	leaders map[ident.TopicPartition]int32 // the leader of each existing partition
	asked   []*markersAsked

	handleManyAtOnce bool // false: the brokers behave like Apache Kafka
}

type markersAsked struct {
	broker int32
	req    *kmsg.WriteTxnMarkersRequest
	done   func(*kmsg.WriteTxnMarkersResponse, error)
}

func (b *brokers) Leader(p ident.TopicPartition) (int32, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	leader, ok := b.leaders[p]
	return leader, ok
}

func (b *brokers) HandlesManyAtOnce(int32) bool { return b.handleManyAtOnce }

func (b *brokers) lead(leader int32, ps ...ident.TopicPartition) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range ps {
		b.leaders[p] = leader
	}
}

func (b *brokers) WriteMarkers(broker int32, req *kmsg.WriteTxnMarkersRequest, done func(*kmsg.WriteTxnMarkersResponse, error)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.asked = append(b.asked, &markersAsked{broker, req, done})
}

// take returns the requests since the last call, also as text, sorted by broker.
func (b *brokers) take() (asked []*markersAsked, text string) {
	synctest.Wait()
	b.mu.Lock()
	defer b.mu.Unlock()
	asked, b.asked = b.asked, nil
	slices.SortFunc(asked, func(x, y *markersAsked) int { return int(x.broker - y.broker) })
	var s strings.Builder
	for _, a := range asked {
		fmt.Fprintf(&s, "%d:", a.broker)
		for _, m := range a.req.Markers {
			what := "abort"
			if m.Committed {
				what = "commit"
			}
			fmt.Fprintf(&s, " %s %d/%d by %d(", what, m.ProducerID, m.ProducerEpoch, m.CoordinatorEpoch)
			for _, t := range m.Topics {
				fmt.Fprintf(&s, " %s%v", t.Topic, t.Partitions)
			}
			s.WriteString(" )")
		}
		s.WriteString("; ")
	}
	return asked, strings.TrimSuffix(s.String(), "; ")
}

// expect checks that the requests sent since the last call match want, and returns them.
func (b *brokers) expect(want string) []*markersAsked {
	b.t.Helper()
	asked, got := b.take()
	if got != want {
		b.t.Fatalf("asked %q\nwant  %q", got, want)
	}
	return asked
}

// answer answers each partition with the code that f returns.
func (a *markersAsked) answer(f func(ident.TopicPartition) *kerr.Error) {
	resp := a.req.ResponseKind().(*kmsg.WriteTxnMarkersResponse)
	for _, m := range a.req.Markers {
		rm := kmsg.WriteTxnMarkersResponseMarker{ProducerID: m.ProducerID}
		for _, t := range m.Topics {
			rt := kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				rp := kmsg.WriteTxnMarkersResponseMarkerTopicPartition{Partition: p}
				if err := f(ident.TopicPartition{Topic: t.Topic, Partition: p}); err != nil {
					rp.ErrorCode = err.Code
				}
				rt.Partitions = append(rt.Partitions, rp)
			}
			rm.Topics = append(rm.Topics, rt)
		}
		resp.Markers = append(resp.Markers, rm)
	}
	a.done(resp, nil)
	synctest.Wait()
}

func allWritten(ident.TopicPartition) *kerr.Error { return nil }

func with(err *kerr.Error) func(ident.TopicPartition) *kerr.Error {
	return func(ident.TopicPartition) *kerr.Error { return err }
}

type senderTest struct {
	*sender
	*brokers
	// Guarded by brokers.mu:
	written []string // transactional ids whose markers were reported as written
	errs    []error  // errors to return when the sender next reports written markers
}

func send(t *testing.T, f func(s *senderTest)) {
	synctest.Test(t, func(t *testing.T) {
		s := &senderTest{brokers: &brokers{t: t, leaders: map[ident.TopicPartition]int32{}}}
		s.sender = newSender(s.brokers, coordinator.SystemClock{},
			slog.New(slog.DiscardHandler), func(_ int32, e *markersWritten, done func(error)) {
				m := e.markers
				s.brokers.mu.Lock()
				s.written = append(s.written, m.TransactionalID)
				var err error
				if len(s.errs) > 0 {
					err, s.errs = s.errs[0], s.errs[1:]
				}
				s.brokers.mu.Unlock()
				done(err)
			})
		defer s.sender.close()
		s.lead(1, ident.TopicPartition{Topic: "t", Partition: 0}, ident.TopicPartition{Topic: "t", Partition: 1})
		s.lead(2, ident.TopicPartition{Topic: "t", Partition: 2}, ident.TopicPartition{Topic: "u", Partition: 0})
		f(s)
	})
}

func (s *senderTest) expectWritten(ids ...string) {
	s.t.Helper()
	synctest.Wait()
	s.brokers.mu.Lock()
	defer s.brokers.mu.Unlock()
	if !slices.Equal(s.written, ids) {
		s.t.Fatalf("written: %q, want %q", s.written, ids)
	}
	s.written = nil
}

// expectIdle checks that nothing is pending.
func (s *senderTest) expectIdle() {
	s.t.Helper()
	time.Sleep(time.Hour)
	s.expect("")
	s.expectWritten()
	s.sender.mu.Lock()
	defer s.sender.mu.Unlock()
	if len(s.pending) != 0 || len(s.retries) != 0 {
		s.t.Fatalf("%d transactions and %d markers are pending", len(s.pending), len(s.retries))
	}
}

func markersOf(id string, producer int64, epoch int16, commit bool, ps ...ident.TopicPartition) *Markers {
	return &Markers{TransactionalID: id, Producer: Producer{producer, epoch}, Commit: commit, Partitions: ps}
}

var t0, t1, t2, u0 = ident.TopicPartition{Topic: "t", Partition: 0}, ident.TopicPartition{Topic: "t", Partition: 1},
	ident.TopicPartition{Topic: "t", Partition: 2}, ident.TopicPartition{Topic: "u", Partition: 0}

func TestMarkersDoNotWaitForThoseOfOtherTransactions(t *testing.T) {
	send(t, func(s *senderTest) {
		s.handleManyAtOnce = true
		s.send(0, 5, markersOf("a", 10, 1, true, t0))
		first := s.expect("1: commit 10/1 by 5( t[0] )")
		s.send(0, 5, markersOf("b", 20, 0, false, t0, t1))
		s.expect("1: abort 20/0 by 5( t[0 1] )")[0].answer(allWritten)
		s.expectWritten("b")
		s.send(0, 5, markersOf("a", 10, 1, true, t0))
		s.retryNow()
		s.expect("") // a marker in flight is not sent again
		first[0].answer(allWritten)
		s.expectWritten("a")
		s.expectIdle()
	})
}

func TestMarkersGoTogetherToABrokerThatHandlesOneRequestAtATime(t *testing.T) {
	send(t, func(s *senderTest) {
		s.send(0, 5, markersOf("a", 10, 1, true, t0, t2))
		first := s.expect("1: commit 10/1 by 5( t[0] ); 2: commit 10/1 by 5( t[2] )")
		s.send(0, 5, markersOf("b", 20, 0, false, t0, t1))
		s.send(3, 7, markersOf("c", 30, 0, true, t0, u0))
		s.expect("") // one request at a time to each broker
		first[0].answer(allWritten)
		second := s.expect("1: abort 20/0 by 5( t[0 1] ) commit 30/0 by 7( t[0] )")
		s.expectWritten()
		first[1].answer(allWritten)
		s.expectWritten("a")
		third := s.expect("2: commit 30/0 by 7( u[0] )")
		second[0].answer(allWritten)
		third[0].answer(allWritten)
		s.expectWritten("b", "c")
		s.expectIdle()
	})
}

func TestMarkersAreTriedAgain(t *testing.T) {
	send(t, func(s *senderTest) {
		s.send(0, 5, markersOf("a", 10, 1, true, t0, t1))
		s.expect("1: commit 10/1 by 5( t[0 1] )")[0].done(nil, errors.New("connection refused"))
		s.expect("")
		time.Sleep(minRetry)
		// One marker is written. The leader of the other partition has moved, and says so.
		s.expect("1: commit 10/1 by 5( t[0 1] )")[0].answer(func(p ident.TopicPartition) *kerr.Error {
			if p == t1 {
				return kerr.NotLeaderForPartition
			}
			return nil
		})
		s.lead(-1, t1)
		time.Sleep(maxRetry)
		s.expect("")
		s.lead(2, t1)
		s.retryNow()
		// The new leader does not know the partition yet.
		s.expect("2: commit 10/1 by 5( t[1] )")[0].answer(with(kerr.UnknownTopicOrPartition))
		time.Sleep(maxRetry)
		s.expect("2: commit 10/1 by 5( t[1] )")[0].answer(allWritten)
		s.expectWritten("a")
		s.expectIdle()
	})
}

// If the response does not name a partition, its marker is sent again.
func TestMissingAnswerIsTriedAgain(t *testing.T) {
	send(t, func(s *senderTest) {
		s.send(0, 5, markersOf("a", 10, 1, true, t0))
		s.expect("1: commit 10/1 by 5( t[0] )")[0].done(kmsg.NewPtrWriteTxnMarkersResponse(), nil)
		time.Sleep(maxRetry)
		s.expect("1: commit 10/1 by 5( t[0] )")[0].answer(allWritten)
		s.expectWritten("a")
		s.expectIdle()
	})
}

func TestDeletedTopicNeedsNoMarker(t *testing.T) {
	send(t, func(s *senderTest) {
		gone := ident.TopicPartition{Topic: "gone", Partition: 0}
		s.send(0, 5, markersOf("a", 10, 1, true, gone))
		s.expectWritten("a")
		// The topic is deleted while markers are being sent.
		s.send(0, 5, markersOf("b", 20, 0, true, t0, u0))
		asked := s.expect("1: commit 20/0 by 5( t[0] ); 2: commit 20/0 by 5( u[0] )")
		asked[0].answer(allWritten)
		asked[1].answer(with(kerr.UnknownTopicOrPartition))
		s.brokers.mu.Lock()
		delete(s.leaders, u0)
		s.brokers.mu.Unlock()
		s.expectWritten()
		s.retryNow()
		s.expectWritten("b")
		s.expectIdle()
	})
}

// A marker must not be sent again while it is in flight. With transaction version 1, a late
// duplicate could end the producer's next transaction.
func TestMarkerIsNotSentTwiceAtOnce(t *testing.T) {
	send(t, func(s *senderTest) {
		s.send(0, 5, markersOf("a", 10, 1, true, t0))
		asked := s.expect("1: commit 10/1 by 5( t[0] )")
		s.send(0, 5, markersOf("a", 10, 1, true, t0)) // the coordinator has loaded its partition again
		s.expect("")
		asked[0].answer(allWritten)
		s.expectWritten("a")
		s.expectIdle()
	})
}

// The sender writes a transaction's markers, but its report to the coordinator times out. The
// producer then ends another transaction with the same epoch. The sender must write that
// transaction's markers too.
func TestNextTransactionWithEqualMarkersGetsItsOwn(t *testing.T) {
	send(t, func(s *senderTest) {
		s.errs = []error{coordinator.ErrTimeout}
		s.send(0, 5, markersOf("a", 10, 1, true, t0))
		s.expect("1: commit 10/1 by 5( t[0] )")[0].answer(allWritten)
		s.expectWritten("a")
		s.send(0, 5, markersOf("a", 10, 1, false, t0))
		s.expect("1: abort 10/1 by 5( t[0] )")[0].answer(allWritten)
		s.expectWritten("a")
		s.expectIdle()
	})
}

func TestReportOfWrittenMarkersIsRetried(t *testing.T) {
	send(t, func(s *senderTest) {
		s.errs = []error{coordinator.ErrLoading, coordinator.ErrAppend}
		s.send(0, 5, markersOf("a", 10, 1, true, t0))
		s.expect("1: commit 10/1 by 5( t[0] )")[0].answer(allWritten)
		s.expectWritten("a")
		time.Sleep(maxRetry)
		s.expectWritten("a", "a")
		s.expectIdle()

		s.errs = []error{coordinator.ErrNotCoordinator}
		s.send(0, 5, markersOf("a", 10, 1, true, t0))
		s.expect("1: commit 10/1 by 5( t[0] )")[0].answer(allWritten)
		s.expectWritten("a")
		s.expectIdle()
	})
}

func TestPermanentlyRefusedMarkersAreNotRetried(t *testing.T) {
	for _, c := range []struct {
		err  *kerr.Error
		over bool // the transaction has ended in that partition
	}{
		{kerr.InvalidProducerEpoch, true}, {kerr.UnsupportedForMessageFormat, true}, {kerr.TransactionCoordinatorFenced, false},
	} {
		send(t, func(s *senderTest) {
			s.send(0, 5, markersOf("a", 10, 1, true, t0, t2))
			asked := s.expect("1: commit 10/1 by 5( t[0] ); 2: commit 10/1 by 5( t[2] )")
			asked[0].answer(with(c.err))
			asked[1].answer(allWritten)
			if c.over {
				s.expectWritten("a")
			}
			s.expectIdle()
		})
	}
}

func TestResignedCoordinatorSendsNothing(t *testing.T) {
	send(t, func(s *senderTest) {
		s.lead(-1, t2)
		s.send(0, 5, markersOf("a", 10, 1, true, t0, t2))
		s.send(1, 5, markersOf("b", 20, 1, true, t0))
		asked := s.expect("1: commit 10/1 by 5( t[0] )")
		s.drop(0, 5)
		s.lead(2, t2)
		s.retryNow()
		asked[0].answer(allWritten)
		s.expect("1: commit 20/1 by 5( t[0] )")[0].answer(allWritten)
		s.expectWritten("b")
		s.expectIdle()

		// The coordinator is elected in epoch 7 before it processes its resignation from epoch 5.
		s.send(0, 7, markersOf("a", 10, 1, true, t0))
		s.drop(0, 5)
		s.expect("1: commit 10/1 by 7( t[0] )")[0].answer(allWritten)
		s.expectWritten("a")
		s.expectIdle()
	})
}

func TestManyMarkersGoInParts(t *testing.T) {
	send(t, func(s *senderTest) {
		var ps []ident.TopicPartition
		for i := range int32(maxMarkers + 1) {
			ps = append(ps, ident.TopicPartition{Topic: "many", Partition: i})
		}
		s.lead(1, ps...)
		s.handleManyAtOnce = true
		s.send(0, 5, markersOf("a", 10, 1, true, ps...))
		asked, _ := s.take()
		if len(asked) != 1 || len(asked[0].req.Markers[0].Topics[0].Partitions) != maxMarkers {
			t.Fatalf("%d requests", len(asked))
		}
		asked[0].answer(allWritten)
		s.expect(fmt.Sprintf("1: commit 10/1 by 5( many[%d] )", maxMarkers))[0].answer(allWritten)
		s.expectWritten("a")
		s.expectIdle()
	})
}

// A leader stops reading a connection with 1,024 unanswered requests. Unread markers could be
// written long after the connection has failed and they were repeated.
func TestLeaderCanReadAllMarkersInFlight(t *testing.T) {
	send(t, func(s *senderTest) {
		p := ident.TopicPartition{Topic: "slow"}
		s.lead(1, p)
		s.handleManyAtOnce = true
		const transactions = 1100
		for i := range transactions {
			s.send(0, 5, markersOf(fmt.Sprint(i), int64(i), 1, true, p))
		}
		first, _ := s.take()
		if len(first) >= 1024 {
			t.Fatalf("got %d requests in flight, want fewer than 1024", len(first))
		}
		first[0].answer(allWritten)
		if rest, _ := s.take(); len(rest) != 1 || len(rest[0].req.Markers) != transactions-len(first) {
			t.Errorf("got %d more requests, want one with all other markers", len(rest))
		}
	})
}

func TestTransactionWithoutPartitionsIsReportedAtOnce(t *testing.T) {
	send(t, func(s *senderTest) {
		s.send(0, 5, markersOf("a", 10, 1, false))
		s.expectWritten("a")
		s.expectIdle()
	})
}
