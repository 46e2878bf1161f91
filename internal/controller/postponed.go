package controller

// maxPostponeMs is how long a request for an unclean election waits for the log reports of running
// brokers. The reports take one round trip after the partition has lost its leader, and up to a
// second after a failover of the controller.
const maxPostponeMs = 3000

// postponed is a request that waits until brokers have reported their logs.
type postponed struct {
	event
	untilMs int64
}

// decideRequest passes a request to the machine, and postpones it if the machine is waiting for log
// reports. untilMs is the deadline of that wait, or 0 for a new request.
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

// retryPostponed passes the postponed requests to the machine again, or refuses them if this node
// is no longer active.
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
