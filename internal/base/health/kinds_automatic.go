package health

import "time"

// AutomaticBalancingBlocked means that automatic balancing cannot proceed. The problem's subject is
// either the name of the blocked task or the word "brokers".
const AutomaticBalancingBlocked Kind = "automatic_balancing_blocked"

// automaticKinds are the problems of automatic balancing.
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
