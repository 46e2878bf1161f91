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

// failedAddressTimeout is the timeout for querying an address that has already failed.
const failedAddressTimeout = 2 * time.Second

// askNodes asks a node for its own problems, the controllers' problems, and the problems of nodes
// that are waiting for the controllers.
func askNodes(ctx context.Context, conn *connection) ([]health.Node, error) {
	answer, err := request.Problems(ctx, conn, health.AskForNodes)
	if err != nil || answer == nil {
		return nil, err
	}
	return answer.Nodes, nil
}

// askAddresses requests health reports from the addresses at which no broker has answered. A
// controller, or a broker that is still starting, may listen there. A report can describe several
// nodes; the first is the node at the address.
func (c *collector) askAddresses(ctx context.Context, addresses []string) map[string][]health.Node {
	var mu sync.Mutex
	answers := map[string][]health.Node{}
	inParallel(addresses, func(address string) {
		conn := c.connect(address)
		defer conn.close()
		limit, cancel := context.WithTimeout(ctx, failedAddressTimeout)
		defer cancel()
		// Ignore the error, because this address is already known to fail.
		nodes, _ := askNodes(limit, conn)
		mu.Lock()
		defer mu.Unlock()
		if len(nodes) > 0 {
			answers[address] = nodes
		}
	})
	return answers
}

// askUnreachable requests health reports from the brokers and bootstrap addresses that did not
// answer ordinary requests. A broker that is still starting can already answer this request.
func (c *collector) askUnreachable(ctx context.Context) (nodes []health.Node) {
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

// askThroughBroker asks one broker for the health reports of nodes that clients cannot reach, such
// as controllers.
func (c *collector) askThroughBroker(ctx context.Context, visits []*visit) []health.Node {
	i := slices.IndexFunc(visits, func(v *visit) bool { return v.broker.reportedProblems && v.conn.failed == nil })
	if i < 0 {
		return nil // The brokers' failures are already recorded.
	}
	nodes, err := askNodes(ctx, visits[i].conn)
	c.recordGap("the controllers", err, checkProblems)
	return nodes
}

// addNodes stores one health report per node. It skips brokers whose report is already stored. It
// prefers a report from the node itself to a second-hand report.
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
		known[b.ID] = b.reportedProblems
	}
	for _, n := range nodes {
		if known[n.ID] {
			continue
		}
		known[n.ID] = true
		if n.Unknown != "" {
			c.recordGap(n.String(), errors.New(n.Unknown), checkProblems)
			continue
		}
		c.facts.Nodes = append(c.facts.Nodes, n)
	}
}

// whyNoBroker explains why the node at a bootstrap address does not serve clients.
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
