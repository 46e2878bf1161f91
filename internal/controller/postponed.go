package controller

// maxPostponeMs is how long an unclean election waits for the reports of running brokers. They need a round trip after the partition
// has lost its leader, and up to a second after a failover of the controller.
const maxPostponeMs = 3000

// postponed is a request that waits for reports.
type postponed struct {
	event
	untilMs int64
}

// decideRequest lets the machine decide about a request, or postpones it. After untilMs the machine must do without missing reports.
func (c *Controller) decideRequest(e event, untilMs int64) {
	env := c.env()
	env.hosts = e.hosts
	if untilMs == 0 {
		untilMs = env.nowMs + maxPostponeMs
	}
	env.mayPostpone = env.nowMs < untilMs
	d := c.machine.request(env, e.from, e.req)
	if d.awaitsReports {
		c.postponed = append(c.postponed, postponed{e, untilMs})
		return
	}
	c.decide(e, d)
}

// retryPostponed decides about the postponed requests again.
func (c *Controller) retryPostponed() {
	all := c.postponed
	c.postponed = nil
	for _, p := range all {
		if c.machine == nil {
			p.done(notController(p.req))
		} else {
			c.decideRequest(p.event, p.untilMs)
		}
	}
}
