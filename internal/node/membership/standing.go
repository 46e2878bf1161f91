package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/wake"
	"gregor/internal/metadata"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file handles a broker that can no longer apply metadata changes, for example because its
// disk is full. Its heartbeats still succeed, so the controller would make it the leader of
// partitions. The broker would never learn of that, and the partitions would be unavailable. So the
// broker asks to be fenced.
//
// The fencing does not appear in the broker's own metadata either. The broker learns of it from
// heartbeat responses or from other brokers, and then redirects its clients.

// readableTimeout delays the fencing of a broker whose disk is too full to store new metadata. If
// the broker is a partition's only in-sync replica, it waits this long before it asks to be fenced,
// so that consumers can keep reading.
const readableTimeout = time.Minute

// Stall describes why a node cannot store or apply changes of the metadata.
type Stall struct {
	Since    time.Time
	Cause    string
	Readable bool // the disk is full but still readable, so consumers can be served
	// Everywhere is true if this node is the only voter. The stall then affects the whole cluster,
	// so no other node has newer metadata.
	Everywhere bool
}

// Standing contains the callbacks with which a broker detects that its metadata is stalled, or that
// it is fenced. All fields are required.
type Standing struct {
	// Stall returns nil while the node can store and apply changes of the metadata.
	Stall func() *Stall
	// HasLeader reports whether the node follows a leader of the metadata log.
	HasLeader func() bool
	// AskBroker sends a request to another broker.
	AskBroker func(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, error)
	// SetFenced is called when the broker learns that it was fenced or unfenced. Its own metadata
	// may not show the change yet. SetFenced must not block.
	SetFenced func(bool)
}

// lag measures how long this broker's metadata has been stalled while a controller answered its
// heartbeats. Time without responses does not count, because the controllers may be stalled too. If
// it counted, all brokers would ask to be fenced as soon as the controllers recovered.
type lag struct {
	since   time.Time // when the lag began; zero if there is no lag
	offset  int64     // the metadata offset when the lag began
	tooLong bool
}

// stall returns why this broker's metadata is falling behind the cluster's, or nil if it is not.
func (g *Registration) stall() *Stall {
	if g.standing == nil {
		return nil
	}
	stall := g.standing.Stall()
	switch {
	case stall == nil && !g.standing.HasLeader():
		return &Stall{Cause: "this broker reaches the active controller, but does not get the metadata log from it"}
	case stall == nil || stall.Everywhere:
		return nil
	}
	return stall
}

// reportsStall reports whether this broker's metadata is known to have stopped advancing. The stall
// has its own health problem, so callers need not report its consequences.
func (g *Registration) reportsStall() bool { return g.standing != nil && g.standing.Stall() != nil }

// noteLag runs after each accepted heartbeat. It sets g.lag.tooLong if the broker has been unable
// to apply new metadata for too long. Only the heartbeat goroutine may call noteLag and whyFence.
func (g *Registration) noteLag(began time.Time) {
	stall, image := g.stall(), g.image()
	timeout := g.live.Load().Millis("broker.session.timeout.ms") / 2
	switch {
	case stall == nil:
		g.lag = lag{}
	case g.lag.tooLong:
	case g.lag.since.IsZero() || image.Offset() != g.lag.offset || time.Since(began) > timeout:
		g.lag = lag{since: time.Now(), offset: image.Offset()}
	default:
		if stall.Readable && leadsAlone(image, g.id) {
			timeout = max(timeout, readableTimeout)
		}
		g.lag.tooLong = time.Since(g.lag.since) >= timeout
		if g.lag.tooLong {
			wake.Up(g.soon)
		}
	}
}

// leadsAlone reports whether a broker is the only in-sync replica of a partition.
func leadsAlone(image *metadata.Image, id int32) bool {
	for t := range image.Topics() {
		if slices.ContainsFunc(t.Partitions, func(p *metadata.Partition) bool { return p.Leader == id && len(p.ISR) == 1 }) {
			return true
		}
	}
	return false
}

// whyFence returns an error if this broker must be fenced because it receives or applies no
// metadata.
func (g *Registration) whyFence() error {
	if g.lostZooKeeper() {
		return errNoZooKeeper
	}
	if stall := g.stall(); stall != nil && g.lag.tooLong && g.contact.serves() {
		return errors.New(stall.Cause)
	}
	return nil
}

func (g *Registration) warnOfFencing(cause error) {
	if errors.Is(cause, errNoZooKeeper) {
		g.log.Warn(
			"this broker is fenced, because it lost its connection to ZooKeeper while the controller has one, or may not read the metadata there; it leads no partition until that is over")
		return
	}
	g.log.Warn("this broker is fenced, because its metadata stands still; it leads no partition until the cause has passed",
		"cause", cause.Error())
}

// watchFencing asks the other brokers in turn whether this broker is fenced, while its heartbeats
// are unanswered. Missing responses alone prove nothing: if the controllers are down, no broker is
// fenced, and all brokers must keep serving.
func (g *Registration) watchFencing(ctx context.Context) {
	session := g.live.Load().Millis("broker.session.timeout.ms")
	period := max(session/4, time.Second)
	for turn := 0; clock.Sleep(ctx, period); turn++ {
		since := g.contact.unansweredSince()
		if since.IsZero() || time.Since(since) < session/2 {
			continue
		}
		asking, cancel := clock.WithSilenceLimit(ctx, period)
		fenced, known := g.askOtherBroker(asking, turn)
		cancel()
		if known && g.setFenced(fenced, since) && fenced {
			g.log.Warn(
				"another broker reports that this broker is fenced; it sends its clients to the other brokers until a controller accepts its heartbeats again")
		}
	}
}

// askOtherBroker asks another broker whether this broker is fenced. The answer counts only if the
// other broker has newer metadata than this one. Otherwise the second result is false.
func (g *Registration) askOtherBroker(ctx context.Context, turn int) (fenced, known bool) {
	others := slices.DeleteFunc(slices.Collect(g.image().Brokers()), func(b *metadata.Broker) bool { return b.ID == g.id })
	if len(others) == 0 {
		return false, false
	}
	req := kmsg.NewPtrDescribeClusterRequest()
	wire.SetMetadataOffset(&req.UnknownTags, 0) // The tag asks the other broker for its metadata offset.
	answer, err := g.standing.AskBroker(ctx, others[turn%len(others)].ID, req)
	if err != nil {
		return false, false
	}
	resp, image := answer.(*kmsg.DescribeClusterResponse), g.image()
	listed := slices.ContainsFunc(resp.Brokers, func(b kmsg.DescribeClusterResponseBroker) bool { return b.NodeID == g.id })
	return !listed, resp.ErrorCode == 0 && resp.ClusterID == image.ClusterID() && wire.MetadataOffset(&resp.UnknownTags) > image.Offset()
}

// setFenced records whether this broker is fenced. If that is a change, it calls Standing.SetFenced
// and returns true.
//
// The information has one of two sources:
//
//   - A heartbeat response. Then unansweredSince is zero.
//   - Another broker, which was asked because the controller has not answered since
//     unansweredSince. If the controller has answered in the meantime, its answer wins and the call
//     is ignored.
func (g *Registration) setFenced(fenced bool, unansweredSince time.Time) bool {
	c := &g.contact
	c.mu.Lock()
	defer c.mu.Unlock()
	if g.standing == nil || c.fenced == fenced || !c.asking.Equal(unansweredSince) {
		return false
	}
	c.fenced = fenced
	g.standing.SetFenced(fenced)
	return true
}

func (c *contact) unansweredSince() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.asking
}

// confirm records the start time of a heartbeat that has found the broker unfenced.
func (c *contact) confirm(began time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.confirmed = began
}

// InService returns an error unless the active controller has confirmed within the last session
// timeout that this broker is not fenced.
func (g *Registration) InService() error {
	v := g.live.Load()
	limit := max(v.Millis("broker.session.timeout.ms"), 2*v.Millis("broker.heartbeat.interval.ms"))
	c := &g.contact
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.fenced {
		return errors.New("the controller has fenced this broker")
	}
	if age := time.Since(c.confirmed); age > limit {
		return fmt.Errorf("no active controller has confirmed for %v that this broker is in service", age.Round(time.Second))
	}
	return nil
}
