package doctor

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/protocol/request"
)

// lastTry limits the question to an address that has failed before.
const lastTry = 2 * time.Second

// askNodes asks a node for its own problems, and for those of the controllers and of the nodes that wait for them.
func askNodes(ctx context.Context, conn *connection) ([]health.Node, error) {
	answer, err := request.Problems(ctx, conn, health.AskForNodes)
	if err != nil || answer == nil {
		return nil, err
	}
	return answer.Nodes, nil
}

// askAddresses asks the addresses that do not answer as brokers. One may be a controller, or a broker that waits at its start. The
// first node of each answer is the one at the address.
func (c *collector) askAddresses(ctx context.Context, addresses []string) map[string][]health.Node {
	var mu sync.Mutex
	answers := map[string][]health.Node{}
	inParallel(addresses, func(address string) {
		conn := c.connect(address)
		defer conn.close()
		limit, cancel := context.WithTimeout(ctx, lastTry)
		defer cancel()
		nodes, _ := askNodes(limit, conn) // it has been reported that the address fails
		mu.Lock()
		defer mu.Unlock()
		if len(nodes) > 0 {
			answers[address] = nodes
		}
	})
	return answers
}

// askSilent asks the brokers that could not be reached, and the bootstrap addresses that have failed.
func (c *collector) askSilent(ctx context.Context) (nodes []health.Node) {
	addresses := slices.Clone(c.failedSeeds)
	for _, b := range c.facts.Brokers {
		if b.Unreachable != "" && !b.foreign && !slices.Contains(addresses, b.Address) {
			addresses = append(addresses, b.Address)
		}
	}
	answers := c.askAddresses(ctx, addresses)
	for _, address := range addresses {
		nodes = append(nodes, answers[address]...)
	}
	for _, b := range c.facts.Brokers {
		if answer := answers[b.Address]; b.Unreachable != "" && len(answer) > 0 && answer[0].ID == b.ID && answer[0].Role == health.Broker {
			b.Unreachable = "it runs, but has not finished its start"
		}
	}
	return nodes
}

// askThroughBroker has one broker ask the nodes that clients cannot reach.
func (c *collector) askThroughBroker(ctx context.Context, visits []*visit) []health.Node {
	i := slices.IndexFunc(visits, func(v *visit) bool { return v.broker.toldProblems && v.conn.failed == nil })
	if i < 0 {
		return nil // the gaps of the brokers say why
	}
	nodes, err := askNodes(ctx, visits[i].conn)
	c.missed("the controllers", err, checkProblems)
	return nodes
}

// addNodes keeps the best that is known of each node which has not told its problems itself.
func (c *collector) addNodes(nodes []health.Node) {
	rank := func(n health.Node) int {
		switch {
		case n.Unknown != "":
			return 2
		case n.SecondHand:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(nodes, func(a, b health.Node) int { return rank(a) - rank(b) })
	known := map[int32]bool{}
	for _, b := range c.facts.Brokers {
		known[b.ID] = b.toldProblems
	}
	for _, n := range nodes {
		if known[n.ID] {
			continue
		}
		known[n.ID] = true
		if n.Unknown != "" {
			c.missed(n.String(), errors.New(n.Unknown), checkProblems)
			continue
		}
		c.facts.Nodes = append(c.facts.Nodes, n)
	}
}

// whyNoBroker says what the node at a bootstrap address does in place of serving clients.
func whyNoBroker(self health.Node) []string {
	lines := []string{self.String() + " runs there, but does not serve clients"}
	for _, t := range self.Problems {
		d := describeKind(t)
		lines = append(lines, "    "+d.Summary)
		for _, line := range examplesOf(self.String(), t) {
			lines = append(lines, "      "+line)
		}
		lines = append(lines, "      "+strings.TrimSpace(d.Advice))
	}
	return lines
}
