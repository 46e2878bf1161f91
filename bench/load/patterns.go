package load

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Patterns are consumer groups that subscribe with regular expressions, one member each. Group i
// reads the topics of team i. Their heartbeats are sent in rounds over one connection, so that a
// case decides how many it measures.
type Patterns struct {
	Conn   *Conn
	next   []*kmsg.ConsumerGroupHeartbeatRequest
	topics []int // how many topics the member of each group has
}

// TeamTopics returns what the names of a team's topics begin with.
func TeamTopics(team int) string { return fmt.Sprintf("company.team%d.service.events.orders", team) }

// Add adds groups. They join with the next round.
func (p *Patterns) Add(groups int) {
	for range groups {
		team := len(p.next)
		req := JoinRequest(fmt.Sprint("team-", team), "member", "")
		req.SubscribedTopicNames = nil
		req.SubscribedTopicRegex = new(fmt.Sprintf(`.*\.team%d\..*`, team))
		p.next = append(p.next, req)
		p.topics = append(p.topics, 0)
	}
}

// Round sends one heartbeat for each group. It returns how many topics they have together.
func (p *Patterns) Round() (topics int, err error) {
	for i, req := range p.next {
		resp, err := p.Conn.Heartbeat(req)
		if err != nil {
			return 0, fmt.Errorf("heartbeat of group %s: %w", req.Group, err)
		}
		p.next[i] = heartbeatAfter(req, resp)
		if resp.Assignment != nil {
			p.topics[i] = len(resp.Assignment.Topics)
		}
		topics += p.topics[i]
	}
	return topics, nil
}
