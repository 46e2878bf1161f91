package fetcher

import (
	"testing"
	"time"

	"gregor/internal/protocol/ident"
)

// emptyFollower is an empty replica whose leader is broker 1. Its methods that would change a log
// panic.
type emptyFollower struct {
	Follower
	topic string
}

func (f emptyFollower) Assignment() Assignment {
	a := Assignment{Name: ident.TopicPartition{Topic: f.topic}, Leader: 1, LeaderEpoch: 3}
	copy(a.ID.TopicID[:], f.topic)
	return a
}

func (emptyFollower) IsCurrent() bool                     { return true }
func (emptyFollower) Position() (Position, error)         { return Position{}, nil }
func (emptyFollower) FetchDelay(_, _ int64) time.Duration { return 0 }

func inlinePool(c Config) *Pool {
	return NewPool(Options{
		NodeID: 2, Inline: true, Clock: time.Now,
		Config:      func() Config { return c },
		BrokerEpoch: func() int64 { return 1 },
	})
}

func TestOpenQuestionIsAskedAgainAfterTheConnectionBreaks(t *testing.T) {
	for _, state := range []fetchState{fetchAskEnd, fetchAskStart} {
		fp := &followedPartition{at: -1}
		m := newMachine(&Options{}, 2)
		m.parts[fp.key] = fp
		m.askNext(fp, state)
		for range 3 {
			if m.ask() == nil {
				t.Fatalf("state %d: nothing is asked", state)
			}
			m.ConnectionLost()
			if len(m.asking) != 1 {
				t.Fatalf("state %d: %d partitions ask, want 1", state, len(m.asking))
			}
		}
	}
}

func TestFetcherForgetsTheNamesOfRemovedFollowers(t *testing.T) {
	pool := idlePool(t, func(*Config) {})
	pool.Remove(emptyFollower{topic: "t"})
	if names := pool.Machine(1).byName; len(names) > 0 {
		t.Errorf("the fetcher still has %v", names)
	}
}
