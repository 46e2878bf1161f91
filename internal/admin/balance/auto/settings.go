package auto

import (
	"time"

	"gregor/internal/admin/balance/auto/policy"
	"gregor/internal/admin/balance/run"
	"gregor/internal/config"
)

const (
	// EnableKey turns the mode on.
	EnableKey = "balance.auto.enable"
	// stateKey is the setting of a broker that has its [policy.State].
	stateKey = "balance.auto.state"
	// replacedKey is the setting of the cluster that has ID:COUNT for each broker whose replicas were replaced. It cannot be one of
	// that broker, because those can be changed only while it runs.
	replacedKey = "balance.auto.replaced.brokers"
)

func isEnabled(v *config.Values) bool { return v.Balancing(EnableKey) == true }

func policySettings(v *config.Values) policy.Settings {
	return policy.Settings{
		IntervalMs:    v.Balancing("balance.auto.interval.ms").(int64),
		DeadBrokerMs:  v.Balancing("balance.auto.dead.broker.ms").(int64),
		DeleteDelayMs: v.Int64("log.segment.delete.delay.ms"),
	}
}

// tick is the time between two decisions. They cost next to nothing, and a wait ends at most this late.
func tick(s policy.Settings) time.Duration {
	return time.Duration(min(s.IntervalMs, s.DeadBrokerMs, 20_000)) * time.Millisecond / 4
}

func runOptions(v *config.Values) run.Options {
	o := run.Defaults()
	o.Yield = true // an operator's command comes first
	throttle, isSet := v.Balancing("balance.auto.throttle").(int64)
	if isSet {
		o.Throttle = throttle
		o.RaiseThrottle = false
	}
	// A broker that counts as dead is not worth a longer wait. Throttled copies are: they pause for seconds between two bursts.
	o.StallPatience = o.Patience
	patienceMs := min(o.Patience.Milliseconds(), max(policySettings(v).DeadBrokerMs, 10_000))
	o.Patience = time.Duration(patienceMs) * time.Millisecond
	return o
}
