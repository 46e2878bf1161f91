package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/peer"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	helloTimeout  = 2 * time.Second        // for one answer
	helloRetry    = 20 * time.Millisecond  // first pause between two requests to a node
	helloSlow     = 500 * time.Millisecond // longest pause
	helloPatience = 2 * time.Second        // before the first warning about missing nodes
	helloRepeat   = 30 * time.Second       // between warnings
)

// asker asks other nodes for their identity.
type asker struct {
	dial peer.Dialer
	self func() peer.Identity
}

// hello sends one request to one node.
func (a asker) hello(ctx context.Context, addr string) (peer.Identity, error) {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	c, err := peer.Dial(ctx, peer.Options{Addr: addr, ClientID: fmt.Sprintf("node-%d", a.self().NodeID), Dial: a.dial, MaxResponseBytes: 64 << 10})
	if err != nil {
		return peer.Identity{}, err
	}
	defer c.Close()
	if c.IsApacheController() {
		return apacheIdentity(ctx, c)
	}
	resp, err := c.Do(ctx, &peer.HelloRequest{From: a.self()})
	if err != nil {
		return peer.Identity{}, fmt.Errorf("%s: %w", addr, err)
	}
	h, ok := resp.(*peer.HelloResponse)
	if !ok {
		return peer.Identity{}, fmt.Errorf("%s: %w: %T", addr, peer.ErrProtocol, resp)
	}
	return h.Identity, nil
}

// apacheIdentity is what a controller of Apache Kafka tells, which does not know Hello. Its node id and its clock are missing.
func apacheIdentity(ctx context.Context, c *peer.Conn) (peer.Identity, error) {
	const controllers = 2 // KIP-919
	resp, err := c.Do(ctx, &kmsg.DescribeClusterRequest{EndpointType: controllers})
	if err != nil {
		return peer.Identity{}, fmt.Errorf("%s: %w", c.Addr(), err)
	}
	r := resp.(*kmsg.DescribeClusterResponse)
	if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
		return peer.Identity{}, fmt.Errorf("%s: %w", c.Addr(), err)
	}
	return peer.Identity{ClusterID: r.ClusterID, NodeID: noNodeID, Controller: true, HasLog: true}, nil
}

// discovery finds out which cluster a node belongs to, in a quorum of several nodes.
type discovery struct {
	asker
	log *slog.Logger
	now func() time.Time
}

// voter asks the other voters until it is clear which cluster this node belongs to, and whether it joins an existing
// quorum. While it waits it logs which voters are missing.
func (d *discovery) voter(ctx context.Context, formatted bool, voters []config.Voter) (verdict, error) {
	c := &census{self: d.self(), formatted: formatted, voters: voters, answers: map[int32]answer{}}
	if v, err := c.decide(); v.settled || err != nil {
		return v, err
	}
	asking, cancel := context.WithCancel(ctx)
	type reply struct {
		voter config.Voter
		answer
	}
	replies := make(chan reply)
	var wg sync.WaitGroup
	for _, v := range voters {
		if v.ID == c.self.NodeID {
			continue
		}
		wg.Go(func() {
			d.keepAsking(asking, v.Addr(), fmt.Sprintf("voter %s", v), func(who peer.Identity, err error) bool {
				select {
				case replies <- reply{v, answer{who, err == nil, err}}:
					return true
				case <-asking.Done():
					return false
				}
			})
		})
	}
	defer wg.Wait()
	defer cancel()
	warn := time.NewTimer(helloPatience)
	defer warn.Stop()
	for {
		select {
		case r := <-replies:
			c.answers[r.voter.ID] = r.answer
			v, err := c.decide()
			if v.settled || err != nil {
				return v, err
			}
		case <-warn.C:
			d.log.Warn("waiting for the other voters to agree on a cluster", "missing", c.missing(),
				"action", "start them; if one of them cannot start, set the cluster id by hand on the others: kafka-storage format --cluster-id $(kafka-storage random-uuid) --config FILE")
			warn.Reset(helloRepeat)
		case <-ctx.Done():
			return verdict{}, fmt.Errorf("timed out while waiting for the voters to agree on a cluster; missing: %s: %w", c.missing(), ctx.Err())
		}
	}
}

// observer asks the controllers until one knows the cluster id.
func (d *discovery) observer(ctx context.Context, addrs []string) (clusterID string, err error) {
	asking, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	type reply struct {
		addr string
		who  peer.Identity
		err  error
	}
	replies := make(chan reply)
	for _, addr := range addrs {
		wg.Go(func() {
			d.keepAsking(asking, addr, addr, func(who peer.Identity, err error) bool {
				select {
				case replies <- reply{addr, who, err}:
					return true
				case <-asking.Done():
					return false
				}
			})
		})
	}
	why := map[string]string{}
	status := func() (list []string) {
		for _, a := range addrs {
			list = append(list, a+" ("+why[a]+")")
		}
		return list
	}
	warn := time.NewTimer(helloPatience)
	defer warn.Stop()
	for {
		select {
		case r := <-replies:
			switch {
			case r.err != nil:
				why[r.addr] = rootOf(r.err).Error()
			case r.who.ClusterID == "":
				why[r.addr] = "has no cluster id yet"
			default:
				return r.who.ClusterID, nil
			}
		case <-warn.C:
			d.log.Warn("waiting for a controller that knows the cluster id", "asked", status(),
				"action", "start the controllers; for a new quorum without controller.quorum.voters, first run kafka-storage format --cluster-id $(kafka-storage random-uuid) --standalone --config FILE on one controller, and with --no-initial-controllers on the others")
			warn.Reset(helloRepeat)
		case <-ctx.Done():
			return "", fmt.Errorf("no controller knows the cluster id; asked %v: %w", status(), ctx.Err())
		}
	}
}

// keepAsking asks one node repeatedly until hear returns false or ctx ends. It warns once if the clocks differ.
func (d *discovery) keepAsking(ctx context.Context, addr, name string, hear func(peer.Identity, error) bool) {
	warned := false
	for wait := helloRetry; ; wait = min(2*wait, helloSlow) {
		asked := d.now()
		who, err := d.hello(ctx, addr)
		if ctx.Err() != nil {
			return
		}
		if err == nil && !warned {
			warned = d.warnOfClock(name, who, asked)
		}
		if !hear(who, err) {
			return
		}
		t := time.NewTimer(wait)
		select {
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
			return
		}
	}
}

// warnOfClock warns if the clock of another node differs from ours. It reports whether it did.
func (d *discovery) warnOfClock(name string, who peer.Identity, asked time.Time) bool {
	skew := clockSkew(who, asked, d.now())
	if skew == 0 {
		return false
	}
	how := "ahead of"
	if skew < 0 {
		how, skew = "behind", -skew
	}
	d.log.Warn("clocks differ: the clock of another node is "+skew.Round(time.Second).String()+" "+how+" the clock of this machine; "+
		"records get wrong timestamps, and are kept too long or deleted too early; synchronize both with NTP", "node", name)
	return true
}

// ErrNodeInUse is returned if another process has the same node id.
var ErrNodeInUse = errors.New("node id in use")

// own asks the process that answers at an address of this node. reached is false if there is no answer: other
// machines may still be able to use the address.
func (d *discovery) own(ctx context.Context, addr string) (who peer.Identity, reached bool, err error) {
	who, err = d.hello(ctx, addr)
	return who, err == nil, err
}

// checkOwnVoter returns an error if another process answers at this node's address in controller.quorum.voters.
func (d *discovery) checkOwnVoter(ctx context.Context, voters []config.Voter) error {
	self := d.self()
	i := slices.IndexFunc(voters, func(v config.Voter) bool { return v.ID == self.NodeID })
	if i < 0 {
		return nil
	}
	v := voters[i]
	who, reached, err := d.own(ctx, v.Addr())
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case !reached:
		d.log.Warn("cannot connect to this node at its address in controller.quorum.voters; correct the address, unless only other machines can use it",
			"voter", v.String(), "error", rootOf(err).Error())
	case who.Process == self.Process:
	case who.NodeID == self.NodeID || who.NodeID == noNodeID:
		return fmt.Errorf("%w: node.id=%d belongs to another process, which answers at %s (the address of this node in controller.quorum.voters); "+
			"stop that process, or give this one a node.id and listeners of its own", ErrNodeInUse, self.NodeID, v.Addr())
	default:
		return fmt.Errorf("%w: controller.quorum.voters has %s, but node %d answers there; correct the ids or the addresses", ErrIdentity, v, who.NodeID)
	}
	return nil
}

// newProcess returns a random id for this process, so that it can recognize its own answers.
func newProcess() [16]byte { return metadata.NewUUID() }
