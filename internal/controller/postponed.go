package controller

// maxPostponeMs limits how long a request for an unclean election waits for the running brokers to
// report the state of their replicas. The reports normally arrive within one round trip after the
// leader is lost, or within a second after a controller failover.
const maxPostponeMs = 3000

// postponed is a request for an unclean election that waits until the brokers have told the
// controller how complete their replicas are.
type postponed struct {
	event
	untilMs int64
}

// decideRequest passes a request to the state machine. It postpones the request if the brokers must
// first report the state of their replicas. untilMs is the deadline of that wait, or 0 for a new
// request.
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

// retryPostponed retries the requests that were waiting for brokers to report the state of their
// logs. It refuses them if this node is no longer the active controller.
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
