package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Consumers is a consumer group of KIP-848. Like Kafka's own consumer, a member sends a heartbeat
// when the broker's interval has passed, and at once when it has got another assignment.
type Consumers struct {
	Addr, Name, Topic string
	Partitions        int
	Dial              Dialer // must not be DialTLS

	running sync.WaitGroup
	stops   []context.CancelFunc

	mu    sync.Mutex
	owned map[string]int // how many partitions each member has
	err   error
}

// JoinRequest returns the first heartbeat of a member.
func JoinRequest(group, member, topic string) *kmsg.ConsumerGroupHeartbeatRequest {
	return &kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, Group: group, MemberID: member, RebalanceTimeoutMillis: 300_000,
		SubscribedTopicNames: []string{topic}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
}

// heartbeatAfter returns a member's next heartbeat. It confirms the assignment of the response, if
// that has one.
func heartbeatAfter(
	req *kmsg.ConsumerGroupHeartbeatRequest, resp *kmsg.ConsumerGroupHeartbeatResponse,
) *kmsg.ConsumerGroupHeartbeatRequest {
	next := &kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, Group: req.Group, MemberID: req.MemberID, MemberEpoch: resp.MemberEpoch, RebalanceTimeoutMillis: -1,
	}
	if resp.Assignment != nil {
		next.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		for _, t := range resp.Assignment.Topics {
			next.Topics = append(next.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic(t))
		}
	}
	return next
}

// Heartbeat sends a heartbeat, and retries while the coordinator is loading.
func (c *Conn) Heartbeat(req *kmsg.ConsumerGroupHeartbeatRequest) (*kmsg.ConsumerGroupHeartbeatResponse, error) {
	for tries := 0; ; tries++ {
		resp, err := do[*kmsg.ConsumerGroupHeartbeatResponse](c, req)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if !kerr.IsRetriable(err) || tries == 1000 {
			return resp, err
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// Join connects n members, which all join the group at once. It returns the time until the
// partitions are evenly assigned.
func (g *Consumers) Join(ctx context.Context, n int) (time.Duration, error) {
	g.owned = map[string]int{}
	start := make(chan struct{})
	for i := range n {
		c, err := connect(ctx, g.Dial, g.Addr)
		if err != nil {
			close(start)
			return 0, err
		}
		ctx, stop := context.WithCancel(ctx)
		g.stops = append(g.stops, stop)
		g.running.Go(func() {
			defer c.Close()
			<-start
			id := fmt.Sprint("member-", i)
			err := g.member(ctx, c, id)
			g.mu.Lock()
			defer g.mu.Unlock()
			g.err = cmp.Or(g.err, err)
			delete(g.owned, id)
		})
	}
	close(start)
	return g.balanced(ctx)
}

// Leave lets a member leave. It returns the time until the others have its partitions.
func (g *Consumers) Leave(ctx context.Context) (time.Duration, error) {
	g.stops[0]()
	g.stops = g.stops[1:]
	return g.balanced(ctx)
}

// Close lets all members leave.
func (g *Consumers) Close() {
	for _, stop := range g.stops {
		stop()
	}
	g.running.Wait()
}

func (g *Consumers) balanced(ctx context.Context) (time.Duration, error) {
	for began := time.Now(); ctx.Err() == nil && time.Since(began) < 2*time.Minute; time.Sleep(2 * time.Millisecond) {
		g.mu.Lock()
		loads, err := slices.Collect(maps.Values(g.owned)), g.err
		g.mu.Unlock()
		total := 0
		for _, n := range loads {
			total += n
		}
		if err != nil || len(loads) == len(g.stops) && total == g.Partitions && slices.Max(loads) <= slices.Min(loads)+1 {
			return time.Since(began), err
		}
	}
	return 0, errors.New("the group did not become balanced")
}

func (g *Consumers) member(ctx context.Context, c *Conn, id string) error {
	for req := JoinRequest(g.Name, id, g.Topic); ; {
		resp, err := c.Heartbeat(req)
		if err != nil || req.MemberEpoch < 0 {
			return err
		}
		req = heartbeatAfter(req, resp)
		if resp.Assignment != nil {
			g.mu.Lock()
			g.owned[id] = 0
			for _, t := range req.Topics {
				g.owned[id] += len(t.Partitions)
			}
			g.mu.Unlock()
			continue
		}
		select {
		case <-time.After(time.Duration(resp.HeartbeatIntervalMillis) * time.Millisecond):
		case <-ctx.Done():
			req.MemberEpoch = -1
		}
	}
}
