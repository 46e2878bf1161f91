package health

import "time"

// Problems with the distribution of replicas over the brokers, and with reassignments.
const (
	Imbalance      Kind = "imbalance"
	MoveStalled    Kind = "move_stalled"
	SettingsDiffer Kind = "settings_differ"
)

func balanceKinds() []Description {
	return []Description{{
		Kind:       Imbalance,
		Severity:   Warning,
		AlertAfter: time.Hour,
		Summary:    "The brokers have very different shares of the work.",
		Advice:     "gregor balance --bootstrap-server HOST:PORT shows how to even that out, and does it with --execute.",
	}, {
		Kind:        MoveStalled,
		Severity:    Warning,
		GracePeriod: time.Minute,
		AlertAfter:  10 * time.Minute,
		Summary:     "A reassignment makes no progress: its new replicas do not get closer to their leaders.",
		Advice: "Start the brokers of the new replicas. If they run, raise the throttle above the rate of the producers. " +
			"gregor balance --cancel stops the moves that it has started, and kafka-reassign-partitions --cancel any others.",
	}, {
		Kind:       SettingsDiffer,
		Severity:   Warning,
		AlertAfter: 15 * time.Minute,
		Summary:    "A broker differs from the others in how it keeps records, in its store, or in security or audit.",
		Advice: "Give all brokers the same value, in their files or with kafka-configs. " +
			"Until then a change of leader may delete records, and what a client may do depends on the broker that it asks.",
	}}
}
