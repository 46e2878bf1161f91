package membership

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/vfs"
	"gregor/internal/base/wake"
	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/metadata"
	"gregor/internal/protocol/wire"
	"gregor/internal/storage/log/logdirs"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// standingScene is a fixture for broker 1, which leads a partition on its own. It fakes the
// controller, and a broker 2 whose metadata shows broker 1 as fenced.
type standingScene struct {
	*Registration
	stalled     atomic.Pointer[Stall]
	silent      atomic.Bool // the controller does not answer
	beats       atomic.Int32
	otherOffset atomic.Int64 // broker 2's metadata offset
	sendsAway   atomic.Bool
}

func (s *standingScene) Do(_ context.Context, _ controller.Caller, req kmsg.Request, done func(kmsg.Response)) {
	s.beats.Add(1)
	r := req.(*kmsg.BrokerHeartbeatRequest)
	if !s.silent.Load() {
		done(&kmsg.BrokerHeartbeatResponse{IsFenced: r.WantFence, ShouldShutdown: r.WantShutdown})
	}
}

func startStanding(t *testing.T) *standingScene {
	s, topic := &standingScene{}, metadata.UUID{7, 7}
	image := imageOf(10, &metadata.RegisterBrokerRecord{BrokerID: 2}, &metadata.TopicRecord{Name: "t", TopicID: topic},
		&metadata.PartitionRecord{TopicID: topic, Leader: 1, Replicas: []int32{1}, ISR: []int32{1}})
	none := func() [][16]byte { return nil }
	s.Registration = &Registration{
		to: s, id: 1, live: config.NewLive(values(t, nil)), log: slog.New(slog.DiscardHandler), dirs: none, cordoned: none,
		image: func() *metadata.Image { return image }, lostZooKeeper: func() bool { return false }, soon: make(chan struct{}, 1),
	}
	s.standing = &Standing{Stall: s.stalled.Load, HasLeader: func() bool { return true }, SetFenced: s.sendsAway.Store}
	s.standing.AskBroker = func(context.Context, int32, kmsg.Request) (kmsg.Response, error) {
		resp := &kmsg.DescribeClusterResponse{ClusterID: image.ClusterID()}
		wire.SetMetadataOffset(&resp.UnknownTags, s.otherOffset.Load())
		return resp, nil
	}
	kit.Must(t, s.Start(t.Context(), func(context.Context) error { return nil }))
	t.Cleanup(func() { s.Close(context.Background()) })
	return s
}

func (s *standingScene) expectAfter(t *testing.T, wait time.Duration, inService, sendsAway bool) {
	t.Helper()
	clock.Sleep(t.Context(), wait+time.Millisecond)
	if err := s.InService(); (err == nil) != inService || s.sendsAway.Load() != sendsAway {
		t.Fatalf("got the error %v and sendsAway=%t, want inService=%t and sendsAway=%t", err, s.sendsAway.Load(), inService, sendsAway)
	}
}

func TestBrokerWhoseMetadataStandsStillAsksToBeFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startStanding(t)
		s.stalled.Store(&Stall{})
		s.expectAfter(t, 5*time.Second, true, false)
		s.expectAfter(t, 4*time.Second, false, true)
		s.stalled.Store(nil)
		s.expectAfter(t, 2*time.Second, true, false)
		s.stalled.Store(&Stall{Everywhere: true})
		s.expectAfter(t, time.Hour, true, false)
		s.stalled.Store(&Stall{Readable: true})
		s.expectAfter(t, 55*time.Second, true, false)
		s.expectAfter(t, 10*time.Second, false, true)
	})
}

func TestBrokerWithoutAControllerServesUntilNewerMetadataSaysThatItIsFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startStanding(t)
		s.otherOffset.Store(10)
		s.silent.Store(true)
		s.expectAfter(t, time.Minute, false, false)
		if got := s.beats.Load(); got < 20 {
			t.Errorf("got %d heartbeats in a minute without an answer, want three a session", got)
		}
		s.otherOffset.Store(11)
		s.expectAfter(t, 3*time.Second, false, true)
		s.silent.Store(false)
		s.expectAfter(t, 6*time.Second, true, false)
	})
}

func TestHeartbeatsDoNotWaitForAHungPublisher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startStanding(t)
		s.awaited.Store(11)
		wake.Up(s.soon)
		s.expectAfter(t, time.Minute, true, false)
	})
}

func TestNodeStateIsWrittenDespiteAHungDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, resume := killedBroker(t), make(chan struct{})
		defer close(resume)
		k := startStateWriter(t, &vfs.Fault{FS: disk, Hook: func(_ vfs.Op, name string) error {
			if !strings.Contains(name, "hung") {
				return nil
			}
			<-resume
			return errors.New("too late")
		}})
		k.logDirs = func() []logdirs.Dir { return []logdirs.Dir{{Path: "/hung", ID: ID{9}}, {Path: "/a", ID: idA}} }
		for next := range int64(3) {
			k.change(func(m *NodeState) { m.NextProducerID = next })
			failed := k.write()
			if got := surveyOf(t, disk).state().NextProducerID; got != next || len(failed) != 1 {
				t.Fatalf("got producer id %d and failures in %v, want %d and /hung", got, failed, next)
			}
		}
	})
}
