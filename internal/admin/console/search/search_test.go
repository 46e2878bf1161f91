package search

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/records/scan"
)

var ann, bob = Owner{Session: "ann"}, Owner{Session: "bob"}

// silentCluster never answers, and counts the requests that wait.
type silentCluster struct{ waiting atomic.Int32 }

func (c *silentCluster) At(int32) kmsg.Requestor { return c }

func (c *silentCluster) Request(ctx context.Context, _ kmsg.Request) (kmsg.Response, error) {
	c.waiting.Add(1)
	defer c.waiting.Add(-1)
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestASearchRunsOnlyWhileItIsWatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, cluster := New(t.Context()), &silentCluster{}
		s := all.Add(ann, Source{Budget: all.Budget, Cluster: cluster}, &Query{Selection: scan.Selection{Partitions: []int32{0}}}, nil)
		watch := func() {
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			defer cancel()
			s.Watch(ctx)
		}
		expect := func(when string, want int32) {
			t.Helper()
			synctest.Wait()
			if got := cluster.waiting.Load(); got != want || !s.Result().Unfinished {
				t.Errorf("%s, %d requests wait, want %d; the result is %+v", when, got, want, s.Result())
			}
		}
		watch()
		expect("between two updates", 1)
		time.Sleep(unwatchedTime)
		expect("after the browser has left", 0)
		watch()
		watch()
		expect("when the browser is back", 1)
		s.SetStopped(true)
		watch()
		expect("after a stop", 0)
	})
}

// leaderlessCluster has a topic with one partition, which no broker leads.
type leaderlessCluster struct{ scan.Cluster }

func (leaderlessCluster) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	topic := kmsg.MetadataResponseTopic{Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: -1}}}
	return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{topic}}, nil
}

func TestASearchDoesNotFollowAPartitionThatItHasSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, q := New(t.Context()), &Query{Selection: scan.Selection{Partitions: []int32{0}}, Backward: true}
		s := all.Add(ann, Source{Budget: all.Budget, Cluster: leaderlessCluster{}}, q, nil)
		s.Watch(t.Context())
		if got := s.Result(); got.Err != nil || len(got.Skipped) != 1 {
			t.Fatalf("got %+v, want a search that has skipped the partition", got)
		}
		if whileDown, whenBack := s.Follow(map[int32]int64{0: -1}), s.Follow(map[int32]int64{0: 30}); !whileDown || whenBack {
			t.Errorf("Follow gives %v while the partition is down and %v when it is back, want true and false", whileDown, whenBack)
		}
	})
}

func TestOnlyItsOwnerFindsASearch(t *testing.T) {
	all := New(t.Context())
	s := all.Add(ann, Source{}, &Query{}, nil)
	if own, other := all.Find(ann, s.ID), all.Find(bob, s.ID); own != s || other != nil {
		t.Errorf("the owner finds %p and another user %p, want %p and nothing", own, other, s)
	}
}

func TestAPanicEndsOnlyTheSearch(t *testing.T) {
	s := New(t.Context()).Add(ann, Source{Cluster: nil}, &Query{Selection: scan.Selection{Partitions: []int32{0}}}, nil)
	s.Watch(t.Context())
	if got := s.Result(); got.Err == nil || got.Unfinished {
		t.Errorf("got %+v, want a search that has failed", got)
	}
}

func TestAUserWithManySearchesDisplacesOnlyTheirOwn(t *testing.T) {
	all := New(t.Context())
	add := func(user string) string { return all.Add(Owner{Session: user}, Source{User: user}, &Query{}, nil).ID }
	other, watched, left := add("ann"), add("bob"), add("bob")
	for range keptSearches {
		add("bob")
		all.Find(bob, watched)
	}
	got := [3]bool{all.Find(ann, other) != nil, all.Find(bob, watched) != nil, all.Find(bob, left) != nil}
	if got != [3]bool{true, true, false} {
		t.Errorf("another user's, a watched and a left search are kept: %v, want only the first two", got)
	}
}
