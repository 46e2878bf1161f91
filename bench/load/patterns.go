package load

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Patterns is a set of consumer groups that subscribe with regular expressions. Each group has one
// member. Group i subscribes to the topics with the prefix TeamTopics(i).
//
// The members send heartbeats only when told to, over one shared connection. A benchmark therefore
// controls how many heartbeats it measures.
type Patterns struct {
	Conn   *Conn
	next   []*kmsg.ConsumerGroupHeartbeatRequest
	topics []int // how many topics the member of each group has
}

// TeamTopics returns what the names of a team's topics begin with.
func TeamTopics(team int) string { return fmt.Sprintf("company.team%d.service.events.orders", team) }

// Add adds the given number of groups. Their members join at the next call of Round.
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

// Round sends one heartbeat for each group. It returns the total number of topics assigned to the
// groups.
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
