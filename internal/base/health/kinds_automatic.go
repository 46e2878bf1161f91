package health

import "time"

// AutomaticBalancingBlocked has the subject "brokers", or the work that cannot be done.
const AutomaticBalancingBlocked Kind = "automatic_balancing_blocked"

// automaticKinds are the problems of automatic balancing.
func automaticKinds() []Description {
	return []Description{{
		Kind:       AutomaticBalancingBlocked,
		Severity:   Warning,
		Patience:   15 * time.Second, // a broker that has died does not answer, and is not fenced yet
		AlertAfter: 5 * time.Minute,
		Summary:    "Automatic balancing is on, but cannot do its work.",
		Advice: "Remove the cause that the detail names; the work is tried again by itself. " +
			"gregor balance and gregor decommission show what they would do by hand. balance.auto.enable=false turns the mode off.",
	}}
}
