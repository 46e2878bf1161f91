package store

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/wake"
	"gregor/internal/metadata"
	"gregor/internal/registry"
	"gregor/internal/registry/subjects"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestStoreAsksNothingUntilItIsAskedAndReadsCreateNoTopic(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		b := c.broker(1)
		time.Sleep(time.Minute)
		if _, loaded := b.Counts(); loaded || c.requests > 0 {
			t.Fatalf("an unused store has sent %d requests", c.requests)
		}
		b.current()
		time.Sleep(time.Minute)
		b.Close()
		if c.requests > 2 || c.image.Topic(testTopic) != nil {
			t.Fatalf("one read has caused %d requests, and the topic is %v", c.requests, c.image.Topic(testTopic))
		}
	})
}

func TestReadDoesNotUseARoundThatBeganBeforeIt(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		b := c.broker(1)
		b.mustRegister("a", 1)
		time.Sleep(10 * latency)
		wake.Up(b.wanted)
		time.Sleep(latency / 2) // the leader's answer is on its way
		c.locked(func() { c.produce(schemaRecord("b", 2)) })
		if !has(b.current(), "b", 2) {
			t.Fatal("the state lacks a record that was committed before the call")
		}
	})
}

func TestConcurrentReadsShareTheirRequests(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		b := c.broker(1)
		b.mustRegister("a", 1)
		c.locked(func() { c.requests = 0 })
		var readers sync.WaitGroup
		for range 1000 {
			readers.Go(func() { b.current() })
		}
		readers.Wait()
		b.Close()
		if c.requests > 3 {
			t.Fatalf("1,000 reads have caused %d requests, want at most 3", c.requests)
		}
	})
}

func TestBrokerThatDoesNotKnowTheTopicYetDoesNotCallTheRegistryEmpty(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.frozen[2] = c.image
		c.broker(1).mustRegister("a", 1)
		time.AfterFunc(time.Second, func() { c.locked(func() { clear(c.frozen) }) })
		if !has(c.broker(2).current(), "a", 1) {
			t.Fatal("the state lacks an acknowledged schema")
		}
	})
}

func TestRecentNeverHasASchemaWhoseDeletionWasAcknowledged(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		writer, reader := c.broker(1), c.broker(2)
		writer.mustRegister("a", 1)
		_, err := writer.Write(writer.limited(), func(*subjects.State) (subjects.Decision, error) {
			reader.current() // refresh the reader's cached state just before the deletion
			return subjects.Decision{Records: []subjects.Record{tombstone("a")}}, nil
		})
		state, readErr := reader.Recent(reader.limited())
		if err != nil || readErr != nil || has(state, "a", 1) {
			t.Fatalf("the deleted schema is still served; the errors are %v and %v", err, readErr)
		}
	})
}

// A lookup waits for the running read and then for its own. At a distance the two take longer than
// outageTimeout, but that is no outage.
func TestRecentWaitsForADistantLeader(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.broker(1).mustRegister("a", 1)
		reader := c.broker(2)
		reader.current()
		c.distance.Store(int64(300 * time.Millisecond))
		c.locked(func() { c.produce(schemaRecord("b", 2)) })
		go func() { _, _ = reader.Current(reader.limited()) }()
		time.Sleep(350 * time.Millisecond)
		c.locked(func() { c.produce(tombstone("a")) })
		time.Sleep(lease)
		c.distance.Store(int64(400 * time.Millisecond))
		if state, err := reader.Recent(reader.limited()); err != nil || has(state, "a", 1) {
			t.Fatalf("the deleted schema is still served; the error is %v", err)
		}
	})
}

func TestInAnOutageOnlyRecentAnswersAndItWaitsOnce(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		b := c.broker(2)
		b.Start()
		c.broker(1).mustRegister("a", 1)
		time.Sleep(idleInterval * 3 / 2)
		c.locked(func() { c.down = true })
		began := time.Now()
		for range 10 {
			if state, err := b.Recent(b.limited()); err != nil || !has(state, "a", 1) {
				t.Fatalf("a schema from before the outage is not served: %v", err)
			}
		}
		if took := time.Since(began); took > outageTimeout {
			t.Errorf("ten lookups took %v, want at most %v", took, outageTimeout)
		}
		if _, err := b.Current(b.limited()); !errors.Is(err, registry.ErrNoLeader) || !strings.Contains(err.Error(), "connection refused") {
			t.Errorf("the error is %v, want ErrNoLeader with its cause", err)
		}
		kit.ExpectProblems(t, b.board.ReportTo, "schemas_unavailable _schemas")
		c.locked(func() { c.down = false })
		b.mustRegister("b", 2)
		kit.ExpectProblems(t, b.board.ReportTo)
	})
}

func TestReaderThatHasMissedATombstoneReadsTheTopicAgain(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		b := c.broker(1)
		b.mustRegister("a", 1)
		c.locked(func() {
			c.produce(tombstone("a"))
			c.batches = nil
			c.produce(schemaRecord("b", 2))
		})
		if state := b.current(); has(state, "a", 1) || !has(state, "b", 2) {
			t.Fatalf("the state has %+v, want only subject b", state.Counts())
		}
		kit.ExpectProblems(t, b.board.ReportTo)
	})
}

func TestLostRecordsLeaveTheStateAndAreReported(t *testing.T) {
	deleteTopic := func(c *cluster) {
		c.elect(0)
		c.publish(&metadata.RemoveTopicRecord{TopicID: c.image.Topic(testTopic).ID})
	}
	for name, lose := range map[string]func(*cluster){
		"a shorter log": func(c *cluster) { c.elect(0) },
		"another log of the same length": func(c *cluster) {
			c.elect(0)
			c.produce(schemaRecord("b", 2))
		},
		"no topic": deleteTopic,
		"another topic": func(c *cluster) {
			deleteTopic(c)
			c.epoch = 0
			c.addTopic(testTopic)
			c.produce(schemaRecord("b", 2))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *cluster) {
				b := c.broker(1)
				b.mustRegister("a", 1)
				c.locked(func() { lose(c) })
				if has(b.current(), "a", 1) {
					t.Error("the state has a schema that the log lacks")
				}
				kit.ExpectProblems(t, b.board.ReportTo, "schemas_lost _schemas")
			})
		})
	}
}

func TestDamagedRecordIsSkippedAndReported(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.addTopic(testTopic)
		c.produce(subjects.Record{Key: []byte("{"), Value: []byte("x")}, schemaRecord("a", 1))
		b := c.broker(1)
		if state := b.current(); !has(state, "a", 1) || state.Counts().Skipped != 1 {
			t.Fatalf("the state has %+v, want one schema and one skipped record", state.Counts())
		}
		kit.ExpectProblems(t, b.board.ReportTo, "schema_records_skipped _schemas")
	})
}

func TestLeaderWithTooFewReplicasGivesANewStoreWhatIsCommitted(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.addTopic(testTopic)
		c.produce(schemaRecord("a", 1))
		c.lagging = true
		b := c.broker(1)
		if _, err := b.Current(b.limited()); !errors.Is(err, registry.ErrNoLeader) {
			t.Fatalf("the error is %v, want ErrNoLeader", err)
		}
		if state, err := b.Recent(b.limited()); err != nil || !has(state, "a", 1) {
			t.Fatalf("a committed schema is not served: %v", err)
		}
	})
}

func TestLeaderThatWasPausedAsksTheControllerBeforeItTrustsItsLog(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.addTopic(testTopic)
		b := c.broker(1)
		r := b.newReader()
		if err := b.round(r); err != nil {
			t.Fatal(err)
		}
		// Simulate a paused process. The store was never started, so it does not read in the
		// background.
		time.Sleep(time.Minute)
		c.frozen[1] = c.image
		c.elect(0)
		if err := b.round(r); err != nil || r.leadership.Epoch != 1 {
			t.Fatalf("the round has read in epoch %d with the error %v, want epoch 1", r.leadership.Epoch, err)
		}
	})
}

// throttler is a fake broker. Its first two Fetch responses are empty and throttled, and later ones
// have records.
type throttler struct{ requests int }

func (q *throttler) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	q.requests++
	if q.requests <= 2 {
		return &kmsg.FetchResponse{ThrottleMillis: 15_000}, nil
	}
	partition := kmsg.NewFetchResponseTopicPartition()
	partition.RecordBatches = []byte("batches")
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Partitions: []kmsg.FetchResponseTopicPartition{partition}}}}, nil
}

func TestReadWaitsForAQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		got, err := Remote{Reads: new(throttler)}.Read(t.Context(), Leadership{}, Position{})
		if string(got) != "batches" || time.Since(began) != 30*time.Second {
			t.Fatalf("got %q and %v after %v, want the batches after 30 s", got, err, time.Since(began))
		}
	})
}

func TestIDsThatAnUncleanElectionHasLostAreRecordedIfABrokerServesTheTopic(t *testing.T) {
	for isServed, want := range map[bool]int32{true: 1, false: 0} {
		inCluster(t, func(t *testing.T, c *cluster) {
			if isServed {
				c.serve(testTopic)
			}
			c.broker(2).mustRegister("a", 1)
			c.locked(func() {
				c.elect(0)
				c.members = 1 // another registry seems to be active, so writes fail
			})
			time.Sleep(3 * idleInterval)
			c.locked(func() { c.members = 0 })
			time.Sleep(3 * idleInterval)
			if got := c.broker(1).current().HighestID(subjects.DefaultContext); got != want {
				t.Errorf("served=%t: the highest id is %d for a broker that has never seen the lost schema, want %d", isServed, got, want)
			}
		})
	}
}
