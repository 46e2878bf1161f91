package store

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/internal/broker/sequencer"
	"gregor/internal/registry"
	"gregor/internal/registry/subjects"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestConcurrentWritersGetTheirOwnIDsInTurns(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		const brokers, each = 3, 20
		c.addTopic(testTopic)
		owners := map[int]int32{}
		var writers sync.WaitGroup
		for node := range int32(brokers) {
			b := c.broker(node)
			for i := range each {
				writers.Go(func() {
					id, err := b.register(fmt.Sprintf("s%d_%d", node, i))
					if err != nil {
						t.Error(err)
					}
					c.locked(func() { owners[id] = node })
				})
			}
		}
		writers.Wait()
		if len(owners) != brokers*each {
			t.Fatalf("%d schemas have %d ids", brokers*each, len(owners))
		}
		for id := 2; id <= len(owners); id++ {
			if owners[id] == owners[id-1] {
				t.Fatalf("broker %d has written twice in a row while others waited: %v", owners[id], owners)
			}
		}
	})
}

func TestStaleDecisionIsMadeAgain(t *testing.T) {
	for name, interfere := range map[string]func(*cluster){
		"a client has produced": func(c *cluster) { c.produce(schemaRecord("other", 2)) },
		"a new leader has other records at the same offsets": func(c *cluster) {
			c.elect(1)
			c.produce(schemaRecord("other", 2))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *cluster) {
				b := c.broker(1)
				b.mustRegister("a", 1)
				c.locked(func() {
					c.produce(tombstone("unused"))
					c.beforeAppend = func() { interfere(c) }
				})
				b.mustRegister("b", 3)
			})
		})
	}
}

func TestRegistryThatStartsDuringAWriteStopsIt(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.beforeAppend = func() {
			c.members = 1
			c.produce(subjects.Record{Key: []byte(`{"keytype":"NOOP","magic":0}`)})
		}
		b := c.broker(1)
		if _, err := b.register("a"); !errors.Is(err, registry.ErrOtherRegistry) {
			t.Fatalf("the error is %v, want ErrOtherRegistry", err)
		}
		c.locked(func() { c.members = 0 })
		began := time.Now()
		c.broker(2).mustRegister("a", 1)
		if took := time.Since(began); took > 20*latency {
			t.Fatalf("the next write took %v, so the refused one has kept its turn", took)
		}
	})
}

func TestWriteInDoubtIsNotRepeated(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.commitErr = kerr.NotLeaderForPartition
		b := c.broker(1)
		_, err := b.register("a")
		b.Close()
		if !errors.Is(err, registry.ErrTimeout) || !strings.Contains(err.Error(), "may or may not") || c.end != 1 {
			t.Fatalf("the log has %d records and the error is %v, want one record and a doubt", c.end, err)
		}
	})
}

func TestBrokerThatDiesInItsTurnDelaysOthersBriefly(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.sequencer.Serve(t.Context(), &sequencer.Request{Head: sequencer.Head{Step: sequencer.AwaitTurn, BrokerID: 9}})
		began := time.Now()
		c.broker(1).mustRegister("a", 1)
		if took := time.Since(began); took.Truncate(100*time.Millisecond) != 3*time.Second {
			t.Fatalf("the write took %v, want three seconds", took)
		}
	})
}

func TestSlowDecisionGivesUpItsTurn(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		b := c.broker(1)
		b.mustRegister("a", 1)
		calls := 0
		state, err := b.Write(b.limited(), func(s *subjects.State) (subjects.Decision, error) {
			calls++
			// Force two retries by writing from inside the callback. In its second attempt, this
			// write has priority over others. The nested write must eventually stop waiting for it,
			// or both would hang.
			if calls <= 2 {
				b.mustRegister(fmt.Sprint("other", calls), calls+1)
			}
			return subjects.Decision{Records: []subjects.Record{schemaRecord("slow", s.Counts().Versions+1)}}, nil
		})
		if err != nil || !has(state, "slow", 4) {
			t.Fatalf("the slow write has not got the id 4: %v", err)
		}
	})
}

func TestNothingIsWrittenToATopicThatIsNotSafe(t *testing.T) {
	for want, spoil := range map[string]func(*cluster){
		"cleanup.policy=delete":       func(c *cluster) { c.policy = "delete" },
		"schema.registry.topic=other": func(c *cluster) { c.serve("other") },
		"2 partitions":                func(c *cluster) { c.publish(c.partition(c.image.Topic(testTopic).ID, 1)) },
	} {
		inCluster(t, func(t *testing.T, c *cluster) {
			c.addTopic(testTopic)
			spoil(c)
			b := c.broker(1)
			if _, err := b.register("a"); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("the error is %v, want one with %q", err, want)
			}
			time.Sleep(2 * idleInterval)
			kit.ExpectProblems(t, b.board.ReportTo, "schemas_topic_unfit _schemas")
		})
	}
}

func TestCloseEndsAWriteThatWaits(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.down = true
		b := c.broker(1)
		time.AfterFunc(time.Second, b.Close)
		began := time.Now()
		if _, err := b.register("a"); !errors.Is(err, registry.ErrNoLeader) || time.Since(began) != time.Second {
			t.Fatalf("the write ended after %v with %v, want ErrNoLeader after a second", time.Since(began), err)
		}
	})
}
