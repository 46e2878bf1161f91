package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/wake"
	"gregor/internal/config"
	"gregor/internal/controller/forward"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Registration keeps this broker in the cluster: it registers the broker and sends a heartbeat
// every broker.heartbeat.interval.ms. Both use Kafka's own requests to the controller (KIP-631).
type Registration struct {
	to      forward.Controller
	id      int32
	live    *config.Live
	log     *slog.Logger
	request func() *kmsg.BrokerRegistrationRequest // builds a request with a new incarnation id
	image   func() *metadata.Image
	dirs    func() (offline [][16]byte)

	cordoned func() (dirs [][16]byte) // returns the ids of the directories in cordoned.log.dirs
	// unreached returns the leaders that this broker should fetch from, but cannot connect to. It
	// may be nil.
	unreached func() (leaders []int32)
	isBlocked func() bool // reports whether a listener refuses new connections; may be nil
	hung      hungDisks
	questions endQuestions
	barriers  *barriers

	onAttempt     func(incarnation ID)            // called before the controller learns of an incarnation
	onEpoch       func(KnownRegistration)         // called with each broker epoch that the controller assigns
	inUse         func(ctx context.Context) error // returns an error if another process has this broker's id
	fail          func(error)                     // called if the broker cannot stay in the cluster
	lostZooKeeper func() bool                     // reports whether the broker is cut off from ZooKeeper

	last  atomic.Pointer[kmsg.BrokerRegistrationRequest] // the last request that the controller accepted
	epoch atomic.Int64                                   // the broker epoch; -1 before the first registration
	// awaited is the metadata offset at which this broker saw another broker begin a controlled
	// shutdown. That shutdown waits until this broker reports the offset in a heartbeat.
	awaited atomic.Int64
	soon    chan struct{} // triggers the next heartbeat immediately
	cancel  context.CancelFunc
	done    sync.WaitGroup

	// epochConfirmedAt prevents useless repeats of the registration. If this broker registers again
	// and gets the same broker epoch, the current metadata offset is stored here. Another attempt
	// is pointless until the metadata has advanced beyond that offset.
	epochConfirmedAt atomic.Int64

	obstacle func() string // says why the active controller is unreachable, or returns ""
	standing *Standing     // detects that this broker's metadata is stalled; may be nil
	contact  contact
	waits    *waiting
	problems *health.Board

	// Only the heartbeat goroutine uses the remaining fields.
	unknownSince  time.Time // when controllers began to refuse this broker's epoch; zero if they accept it
	warnedOfOlder time.Time
	heartbeatTook time.Duration // how long the last successful heartbeat took
	lag           lag
}

const (
	registerRetry = 100 * time.Millisecond // pause after a transient registration error
	fencedRetry   = 10 * time.Millisecond  // pause between heartbeats while the broker waits to be unfenced
	shutdownRetry = 20 * time.Millisecond  // pause between heartbeats during a controlled shutdown
	// lostAfter is how long a controlled shutdown waits for a controller that does not answer.
	// Without a controller nobody can move the leaderships, and stopping a whole cluster should not
	// take long. A distant controller gets up to maxDistanceAllowance more.
	lostAfter            = time.Second
	maxDistanceAllowance = 2 * time.Second
)

// Register registers this broker with the controller. The broker is fenced at first, and leads no
// partition until it is unfenced. Register retries transient errors until ctx ends.
func (g *Registration) Register(ctx context.Context) error {
	began, warned := time.Now(), time.Time{}
	timeout := g.live.Load().Millis("initial.broker.registration.timeout.ms")
	req := g.request()
	if last := g.last.Load(); last != nil {
		// The process is registering again, and keeps its incarnation id, as in Kafka. That id is
		// already stored in the log directories, so no write is needed that a hung disk could
		// block.
		req.IncarnationID = last.IncarnationID
	} else {
		// Write the incarnation id to the log directories before sending the request. Otherwise the
		// broker could be killed after the controller has registered it, but before it has stored
		// the id. At the next start it would not recognize its own registration, and would conclude
		// that its directories were restored from a backup.
		g.onAttempt(req.IncarnationID)
	}
	g.waits.begin(forRegistration, "the active controller has not answered the registration of this broker")
	defer g.waits.end()
	for {
		resp, err := forward.Ask[*kmsg.BrokerRegistrationResponse](ctx, g.to, req)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		switch {
		case err == nil:
			if previous := g.epoch.Swap(resp.BrokerEpoch); previous == resp.BrokerEpoch && g.last.Load() != nil {
				g.epochConfirmedAt.Store(g.image().Offset())
			}
			g.onEpoch(KnownRegistration{resp.BrokerEpoch, req.IncarnationID})
			g.last.Store(req)
			return nil
		case ctx.Err() != nil:
			return fmt.Errorf("timed out while registering with the controller: %w", ctx.Err())
		case errors.Is(err, kerr.InconsistentClusterID):
			return fmt.Errorf(
				"%w: the controllers do not belong to cluster %s, to which this node's directories belong; correct controller.quorum.voters or "+
					"controller.quorum.bootstrap.servers, or use other directories in log.dirs", ErrIdentity, req.ClusterID)
		case errors.Is(err, kerr.DuplicateBrokerRegistration):
			// The controller has heard from a broker with this id within broker.session.timeout.ms.
			// Either another process uses the id, or this broker has just restarted with a
			// different disk.
			if err := g.inUse(ctx); err != nil {
				return err
			}
			if waited := time.Since(began); waited > timeout {
				return fmt.Errorf(
					"%w: the controller has received heartbeats of another process with node.id=%d for %v; stop that process, or give this one its own node.id",
					ErrNodeInUse, g.id, waited.Round(time.Second))
			}
		case errors.Is(err, kerr.ClusterAuthorizationFailed):
			// Retry for a while, because an ACL that gives the permission may be on its way.
			err = fmt.Errorf("broker %d lacks the permission ClusterAction; add its principal to super.users on all nodes: %w", g.id, err)
			if time.Since(began) > timeout {
				return err
			}
		case !kerr.IsRetriable(err) && resp != nil:
			return fmt.Errorf("the controller refused to register broker %d: %w", g.id, err)
		}
		g.waits.begin(forRegistration, "this broker is not registered with the controller yet: "+err.Error())
		if time.Since(warned) > warnInterval && time.Since(began) > warnAfter {
			g.log.Warn("this broker is not registered with the controller yet, so it serves no clients; retrying", "error", err.Error())
			warned = time.Now()
		}
		if !clock.Sleep(ctx, registerRetry) {
			return fmt.Errorf("timed out while registering with the controller: %w", ctx.Err())
		}
	}
}

// Epoch returns the broker epoch, or -1 before the first registration.
func (g *Registration) Epoch() int64 { return g.epoch.Load() }

// Incarnation returns the incarnation id with which this process has registered. Register must have
// succeeded.
func (g *Registration) Incarnation() metadata.UUID { return g.last.Load().IncarnationID }

// Update tells the controller what has changed about this broker. It registers the same incarnation
// again, so the broker keeps its epoch.
func (g *Registration) Update(ctx context.Context) error {
	req, last := g.request(), g.last.Load()
	if last == nil {
		return nil // the first registration will have the new values
	}
	req.IncarnationID, req.PreviousBrokerEpoch = last.IncarnationID, last.PreviousBrokerEpoch
	resp, err := forward.Ask[*kmsg.BrokerRegistrationResponse](ctx, g.to, req)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return err
	}
	g.epoch.Store(resp.BrokerEpoch)
	return nil
}

// CaughtUp waits until this broker has read its own registration from the metadata log, and so all
// earlier changes.
func (g *Registration) CaughtUp(ctx context.Context) error {
	g.waits.begin(forMetadata, "this broker has not read its own registration from the metadata log yet")
	defer g.waits.end()
	// A broker epoch is the offset of the registration in the metadata log.
	for g.image().Offset() < g.epoch.Load() {
		if !clock.Sleep(ctx, time.Millisecond) {
			return fmt.Errorf(
				"timed out while broker %d caught up with the metadata log: it is registered at offset %d and has read up to %d: %w",
				g.id, g.epoch.Load(), g.image().Offset(), ctx.Err())
		}
	}
	return nil
}

// unfence sends heartbeats until the controller has unfenced this broker.
func (g *Registration) unfence(ctx context.Context) error {
	for {
		if err := g.whyFence(); err != nil {
			return err
		}
		if g.contact.serves() && g.disksNeedFence() != nil {
			return nil // Stay fenced, and send regular heartbeats until the disks respond.
		}
		resp, err := g.heartbeat(ctx, false)
		switch {
		case err == nil && !resp.IsFenced:
			return nil
		case ctx.Err() != nil:
			return fmt.Errorf("broker %d is still fenced: %w", g.id, ctx.Err())
		case isUnknown(err):
			if err := g.registerAgain(ctx, err); err != nil {
				return err
			}
			if err := g.CaughtUp(ctx); err != nil {
				return err
			}
		case errors.Is(err, context.DeadlineExceeded): // A request to be fenced has a short timeout.
		case err != nil && !kerr.IsRetriable(err):
			return fmt.Errorf("heartbeat to the controller: %w", err)
		}
		if !clock.Sleep(ctx, fencedRetry) {
			return fmt.Errorf("broker %d is still fenced: %w", g.id, ctx.Err())
		}
	}
}

// registerAgain is called when the controller has refused this broker's epoch. It returns an error
// if this broker has to stop.
//
// The refusal does not prove that the broker was unregistered. The controller may have been
// restored from an old backup, and registering with it would give the broker stale metadata. So the
// broker registers only after its own copy of the metadata shows that its registration is gone. If
// that does not happen soon, registerAgain returns nil without registering. The heartbeats
// continue, and succeed when an up-to-date controller is back.
func (g *Registration) registerAgain(ctx context.Context, refusal error) error {
	began := time.Now()
	if g.unknownSince.IsZero() {
		g.unknownSince = began
	}
	// Wait at most until the next heartbeat is due. The refusal may come from another controller
	// than the active one, which would fence a silent broker.
	maxWait := min(warnAfter, g.live.Load().Millis("broker.heartbeat.interval.ms"))
	for !g.hasEnded() {
		if time.Since(began) > maxWait {
			g.warnOfOlderController(refusal)
			return nil
		}
		if !clock.Sleep(ctx, shutdownRetry) {
			return ctx.Err()
		}
	}
	g.log.Warn("the controller does not know this broker; registering again", "epoch", g.epoch.Load(), "error", refusal.Error())
	// Another process may have registered with this id. Both processes would lead the same
	// partitions, so this broker has to stop if the other process responds.
	if err := g.inUse(ctx); err != nil {
		return err
	}
	return g.Register(ctx)
}

// hasEnded reports whether this process's registration was removed or replaced: the metadata has
// reached the registration's offset, but no longer contains the registration.
func (g *Registration) hasEnded() bool {
	image, epoch := g.image(), g.epoch.Load()
	b := image.Broker(g.id)
	return image.Offset() >= epoch && (b == nil || b.Epoch != epoch || g.sharesEpoch())
}

// sharesEpoch reports whether the metadata assigns this broker's epoch to another incarnation.
//
// A broker epoch is an offset in the metadata log, so two different logs can assign the same epoch.
// For example, reformatted voters begin a new log, and this broker registers there at offset 10. A
// surviving voter then brings the old log back, in which an earlier incarnation registered at
// offset 10.
//
// This process would then inherit the other incarnation's ISR memberships or its controlled
// shutdown. The broker must detect the mix-up itself, because heartbeats give the controller no
// incarnation id.
func (g *Registration) sharesEpoch() bool {
	image := g.image()
	b, last := image.Broker(g.id), g.last.Load()
	if b == nil || last == nil || g.epochConfirmedAt.Load() == image.Offset() {
		return false
	}
	return b.Epoch == g.epoch.Load() && b.Incarnation != last.IncarnationID
}

func (g *Registration) warnOfOlderController(refusal error) {
	if time.Since(g.unknownSince) < warnAfter || time.Since(g.warnedOfOlder) < warnInterval {
		return
	}
	g.warnedOfOlder = time.Now()
	g.log.Warn(
		"the controller does not know this broker, but the committed metadata does; the controller may have older metadata, so the broker does not register with it",
		"epoch", g.epoch.Load(), "error", refusal.Error(),
		"action", "put the newest data of the controllers back; if it is lost for good, run "+recoverCommand+" on one voter")
}

// errNoZooKeeper is the reason for which a broker that has lost ZooKeeper asks to be fenced.
var errNoZooKeeper = errors.New("this broker has no connection to ZooKeeper")

// isUnknown reports whether the controller does not know this broker's epoch: the broker was
// unregistered, or another process has registered with its id.
func isUnknown(err error) bool {
	return errors.Is(err, kerr.StaleBrokerEpoch) || errors.Is(err, kerr.BrokerIDNotRegistered)
}

// Start brings a registered broker into service:
//  1. It calls the report argument, which sends the state of the logs to the controller. The
//     controller needs that before this broker may lead. If the controller no longer knows the
//     broker, Start registers it again and repeats the call.
//  2. It waits until the broker is unfenced.
//  3. It sends heartbeats in the background until Close.
func (g *Registration) Start(ctx context.Context, report func(context.Context) error) error {
	defer g.waits.end()
	for {
		g.waits.begin(forUnfencing, "the active controller has not taken the report of this broker's logs yet")
		err := report(ctx)
		if err == nil {
			break
		}
		if !isUnknown(err) {
			return err
		}
		if err := g.registerAgain(ctx, err); err != nil {
			return err
		}
		if err := g.CaughtUp(ctx); err != nil {
			return err
		}
	}
	if err := g.unfenceAtStart(ctx); err != nil {
		return err
	}
	g.contact.setServing()
	g.heartbeats()
	return nil
}

// unfenceAtStart is like unfence, but waits for ZooKeeper to come back, as the earlier steps of the
// start do.
func (g *Registration) unfenceAtStart(ctx context.Context) error {
	for {
		g.waits.begin(forUnfencing, "the active controller has not unfenced this broker yet")
		err := g.unfence(ctx)
		if !errors.Is(err, errNoZooKeeper) {
			return err
		}
		g.waits.begin(forUnfencing, err.Error())
		if !clock.Sleep(ctx, registerRetry) {
			return fmt.Errorf("broker %d is still fenced: %w: %w", g.id, err, ctx.Err())
		}
	}
}

// heartbeats sends heartbeats in the background until Close. It registers this broker again if the
// controller no longer knows the broker.
func (g *Registration) heartbeats() {
	ctx, cancel := context.WithCancel(context.Background())
	g.cancel = cancel
	if g.standing != nil {
		g.done.Go(func() { g.watchFencing(ctx) })
	}
	g.done.Go(func() {
		for warned := false; g.waitForNext(ctx); {
			fenced := false
			resp, err := g.heartbeat(ctx, false)
			switch {
			case err == nil:
				fenced = resp.IsFenced
				cause := g.whyFence()
				onRequest := fenced && cause != nil
				if onRequest && !warned {
					g.warnOfFencing(cause)
				}
				warned = onRequest
				// If the broker has asked to be fenced, do not try to unfence it below. It keeps
				// sending heartbeats at the usual interval.
				fenced = fenced && !onRequest
			case ctx.Err() != nil:
				return
			case isUnknown(err):
				fenced = true
				if err := g.registerAgain(ctx, err); err != nil && ctx.Err() == nil {
					g.fail(err)
					return
				}
			case errors.Is(err, context.DeadlineExceeded): // The request to be fenced has timed out, and is repeated.
			default:
				g.log.Warn("heartbeat to the controller failed; this broker is fenced if this lasts longer than broker.session.timeout.ms",
					"error", err.Error())
			}
			// The broker is fenced without having asked for it, because its process was paused or
			// it has registered again. Ask to be unfenced at once.
			if fenced {
				if err := g.CaughtUp(ctx); err == nil {
					err = g.unfence(ctx)
					if err != nil && ctx.Err() == nil {
						g.log.Warn("this broker is still fenced and leads no partition", "error", err.Error())
					}
				}
			}
		}
	})
}

// waitForNext waits until the next heartbeat is due. It returns false if ctx ended first.
func (g *Registration) waitForNext(ctx context.Context) bool {
	due, cancel := context.WithTimeout(ctx, g.live.Load().Millis("broker.heartbeat.interval.ms"))
	defer cancel()
	select {
	case <-due.Done():
	case <-g.soon:
	}
	// Another broker's controlled shutdown may be waiting for this broker to report a metadata
	// offset. Delay the heartbeat until the metadata is applied up to that offset.
	for due.Err() == nil && g.image().Offset() < g.awaited.Load() {
		clock.Sleep(due, time.Millisecond)
	}
	return ctx.Err() == nil
}

// Publish implements metadata.Publisher. It triggers a heartbeat at once when the metadata shows
// that another broker has begun a controlled shutdown. That shutdown waits until every broker's
// heartbeat shows that it knows the new leaders.
func (g *Registration) Publish(delta *metadata.Delta, image *metadata.Image) {
	for id, change := range delta.Brokers() {
		if id == g.id || change.New == nil || !change.New.ShuttingDown || change.Old != nil && change.Old.ShuttingDown {
			continue
		}
		g.awaited.Store(image.Offset())
		wake.Up(g.soon)
		return
	}
}

// Close stops the heartbeats and asks the controller to move this broker's leaderships to other
// brokers. It stops waiting when ctx ends or no controller answers.
func (g *Registration) Close(ctx context.Context) (handedOver bool) {
	if g.cancel == nil {
		return false
	}
	// Stop the regular heartbeats first. They would ask to unfence the broker, or register it
	// again, during its shutdown.
	if !g.stopHeartbeats() {
		return false
	}
	// A regular heartbeat takes one round trip. The following ones also wait for commits.
	patience := lostAfter + min(4*g.heartbeatTook, maxDistanceAllowance)
	for {
		asking, cancel := context.WithTimeout(ctx, patience)
		resp, err := g.heartbeat(asking, true)
		cancel()
		if err != nil || resp.ShouldShutdown {
			if err != nil {
				g.log.Warn(
					"stopping without a controlled shutdown: the controller does not answer; partitions led by this broker are unavailable until it has been fenced",
					"error", err.Error())
			}
			return err == nil
		}
		if !clock.Sleep(ctx, shutdownRetry) {
			g.log.Warn(
				"stopping before all leaderships were moved; those partitions are unavailable until the controller has elected other leaders")
			return false
		}
	}
}

// stopHeartbeats stops the heartbeat goroutine, and reports whether it ended within dirTimeout.
//
// A false result means that the goroutine was registering the broker again and is blocked on a hung
// disk. The caller can then skip the controlled shutdown, because an unregistered broker leads no
// partitions.
func (g *Registration) stopHeartbeats() bool {
	g.cancel()
	ended := make(chan struct{})
	go func() {
		g.done.Wait()
		close(ended)
	}()
	select {
	case <-ended:
		return true
	case <-time.After(dirTimeout):
		return false
	}
}
