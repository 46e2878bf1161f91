package membership

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/metadata"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// forgetfulController is a fake controller that has lost all earlier registrations. It answers
// heartbeats with STALE_BROKER_EPOCH until the broker registers again.
type forgetfulController struct{ registrations, refusals atomic.Int32 }

const forgetfulEpoch = 99

func (c *forgetfulController) Do(_ context.Context, _ controller.Caller, req kmsg.Request, done func(kmsg.Response)) {
	switch req := req.(type) {
	case *kmsg.BrokerRegistrationRequest:
		c.registrations.Add(1)
		done(&kmsg.BrokerRegistrationResponse{BrokerEpoch: forgetfulEpoch})
	case *kmsg.BrokerHeartbeatRequest:
		resp := &kmsg.BrokerHeartbeatResponse{ShouldShutdown: req.WantShutdown}
		if req.BrokerEpoch != forgetfulEpoch {
			c.refusals.Add(1)
			resp.ErrorCode = kerr.StaleBrokerEpoch.Code
		}
		done(resp)
	}
}

func registrationWith(t *testing.T, to *forgetfulController, image func() *metadata.Image, out *kit.Buffer) *Registration {
	none := func() [][16]byte { return nil }
	g := &Registration{
		to: to, id: 1, live: config.NewLive(values(t, nil)),
		log: slog.New(slog.NewTextHandler(out, nil)), image: image, dirs: none, cordoned: none,
		request: kmsg.NewPtrBrokerRegistrationRequest, onAttempt: func(ID) {}, onEpoch: func(KnownRegistration) {},
		inUse: func(context.Context) error { return nil },
		fail:  func(err error) { t.Error(err) }, lostZooKeeper: func() bool { return false },
	}
	g.obstacle = func() string { return "" }
	return g
}

// The metadata has a registration with this broker's epoch, but with another process's incarnation
// id. The controller accepts the heartbeats anyway. So the broker must notice the mismatch itself,
// and register again.
func TestBrokerWithTheEpochOfAnotherProcessRegistersAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other := &metadata.RegisterBrokerRecord{BrokerID: 1, BrokerEpoch: forgetfulEpoch, IncarnationID: metadata.UUID{7}}
		var image atomic.Pointer[metadata.Image]
		image.Store(imageOf(101, other))
		to := &forgetfulController{}
		g := registrationWith(t, to, image.Load, &kit.Buffer{})
		if err := g.Register(t.Context()); err != nil {
			t.Fatal(err)
		}
		g.heartbeats()
		defer g.Close(t.Context())
		clock.Sleep(t.Context(), time.Minute)
		if n := to.registrations.Load(); n != 2 {
			t.Errorf("got %d registrations, want 2", n)
		}
		image.Store(imageOf(102, other))
		clock.Sleep(t.Context(), time.Minute)
		if n := to.registrations.Load(); n != 3 {
			t.Errorf("got %d registrations after the metadata has moved on, want 3", n)
		}
	})
}

// A broker registers again only when its own metadata shows that its registration was removed. A
// rejected heartbeat is not enough, because the controller may have been restored from an old
// backup.
func TestBrokerDoesNotRegisterWithAnOlderController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var image atomic.Pointer[metadata.Image]
		image.Store(clusterWith(nil).image())
		to, out := &forgetfulController{}, &kit.Buffer{}
		g := registrationWith(t, to, image.Load, out)
		g.epoch.Store(lastRun.BrokerEpoch)
		g.heartbeats()
		defer g.Close(t.Context())
		clock.Sleep(t.Context(), time.Minute)
		if n := to.registrations.Load(); n != 0 {
			t.Fatalf("the broker has registered %d times, although its metadata has its registration", n)
		}
		kit.AwaitText(t, out.String, "may have older metadata", recoverAdvice)
		kit.ExpectProblems(t, g.reportContact, "controller_unreachable")
		image.Store(imageOf(101))
		// The extra millisecond keeps the checks from racing with a heartbeat.
		clock.Sleep(t.Context(), time.Minute+time.Millisecond)
		kit.ExpectProblems(t, g.reportContact)
		if n := to.registrations.Load(); n != 1 || g.Epoch() != forgetfulEpoch {
			t.Errorf("got %d registrations and epoch %d after the broker was unregistered, want 1 and %d", n, g.Epoch(), forgetfulEpoch)
		}
	})
}

func TestRefusedHeartbeatDoesNotDelayTheNextOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to, out := &forgetfulController{}, &kit.Buffer{}
		g := registrationWith(t, to, clusterWith(nil).image, out)
		g.live = config.NewLive(values(t, map[string]string{"broker.heartbeat.interval.ms": "200"}))
		g.epoch.Store(lastRun.BrokerEpoch)
		g.heartbeats()
		defer g.Close(t.Context())
		clock.Sleep(t.Context(), time.Second)
		if n := to.refusals.Load(); n < 4 || out.String() != "" {
			t.Errorf("got %d heartbeats and the log %q, want at least 4 and no warning yet", n, out.String())
		}
		clock.Sleep(t.Context(), warnAfter)
		kit.AwaitText(t, out.String, "may have older metadata")
	})
}

// fencingController is a fake controller. Its heartbeat responses say that the broker is fenced
// while c.fenced is true. It does not answer a request to be fenced.
type fencingController struct{ fenced atomic.Bool }

func (c *fencingController) Do(_ context.Context, _ controller.Caller, req kmsg.Request, done func(kmsg.Response)) {
	if req.(*kmsg.BrokerHeartbeatRequest).WantFence {
		return
	}
	done(&kmsg.BrokerHeartbeatResponse{IsFenced: c.fenced.Load(), ShouldShutdown: req.(*kmsg.BrokerHeartbeatRequest).WantShutdown})
}

func startingRegistration(t *testing.T, to *fencingController) (*Registration, *health.Board) {
	board, image := &health.Board{}, clusterWith(nil).image()
	none := func() [][16]byte { return nil }
	return &Registration{
		to: to, id: 1, live: config.NewLive(values(t, nil)), log: slog.New(slog.DiscardHandler), dirs: none, cordoned: none,
		image: func() *metadata.Image { return image }, lostZooKeeper: func() bool { return false },
		problems: board, waits: &waiting{problems: board, over: true},
	}, board
}

// A broker that is still fenced during startup reports the health problem node_waiting. It reports
// broker_fenced only if it is fenced again after it has served.
func TestFencedBrokerIsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := &fencingController{}
		g, board := startingRegistration(t, to)
		defer g.Close(t.Context())
		started := make(chan error, 1)
		to.fenced.Store(true)
		go func() { started <- g.Start(t.Context(), func(context.Context) error { return nil }) }()
		for _, step := range []struct {
			fenced bool
			want   []string
		}{{true, []string{"node_waiting unfencing"}}, {false, nil}, {true, []string{"broker_fenced"}}, {false, nil}} {
			to.fenced.Store(step.fenced)
			clock.Sleep(t.Context(), 5*time.Second)
			kit.ExpectProblems(t, board.ReportTo, step.want...)
		}
		if err := <-started; err != nil {
			t.Error(err)
		}
	})
}

func TestAStartingBrokerWaitsForZooKeeperToComeBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, board := startingRegistration(t, &fencingController{})
		defer g.Close(t.Context())
		back := time.Now().Add(time.Minute)
		// The connection is lost just before the first heartbeat. That heartbeat asks to be fenced.
		var looks atomic.Int32
		g.lostZooKeeper = func() bool { return looks.Add(1) > 1 && time.Now().Before(back) }
		started := make(chan error, 1)
		go func() { started <- g.Start(t.Context(), func(context.Context) error { return nil }) }()
		clock.Sleep(t.Context(), 30*time.Second)
		kit.ExpectProblems(t, board.ReportTo, "node_waiting unfencing")
		if err := <-started; err != nil || time.Now().Before(back) {
			t.Errorf("the start ends %v before ZooKeeper is back, with the error %v", time.Until(back), err)
		}
	})
}
