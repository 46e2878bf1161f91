package health

import "time"

// AutomaticBalancingBlocked means that automatic balancing cannot proceed. The problem's subject is
// the name of the blocked task, or "brokers" if the broker in charge of balancing cannot run any
// task.
const AutomaticBalancingBlocked Kind = "automatic_balancing_blocked"

// automaticKinds describes the health problems that automatic balancing can report.
func automaticKinds() []Description {
	return []Description{{
		Kind:     AutomaticBalancingBlocked,
		Severity: Warning,
		// Do not warn at once: a dead broker blocks balancing for a few seconds, until the
		// controller fences it.
		GracePeriod: 15 * time.Second,
		AlertAfter:  5 * time.Minute,
		Summary:     "Automatic balancing is on, but cannot do its work.",
		Advice: "Remove the cause that the detail names; the work is tried again by itself. " +
			"gregor balance and gregor decommission show what they would do by hand. balance.auto.enable=false turns the mode off.",
	}}
}
