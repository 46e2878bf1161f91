package auto

import (
	"time"

	"gregor/internal/admin/balance/auto/policy"
	"gregor/internal/admin/balance/run"
	"gregor/internal/config"
)

const (
	// EnableKey is the setting that turns automatic balancing on.
	EnableKey = "balance.auto.enable"
	// stateKey is the per-broker dynamic setting that stores the broker's [policy.State].
	stateKey = "balance.auto.state"
	// replacedKey is the cluster-wide setting that counts, for each broker, the outages in which
	// its replicas were moved to other brokers. Its value is a list of ID:COUNT. A per-broker
	// setting would not work, because it cannot be changed while its broker is down.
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

// tick returns the interval at which the balancer checks whether it should act. The check is cheap,
// and an action starts at most one interval after it becomes due.
func tick(s policy.Settings) time.Duration {
	return time.Duration(min(s.IntervalMs, s.DeadBrokerMs, 20_000)) * time.Millisecond / 4
}

func runOptions(v *config.Values) run.Options {
	o := run.Defaults()
	// Let a rebalance started by an operator preempt this one.
	o.Yield = true
	throttle, isSet := v.Balancing("balance.auto.throttle").(int64)
	if isSet {
		o.Throttle = throttle
		o.RaiseThrottle = false
	}
	// Shorten WaitTimeout, so that a rebalance does not keep waiting for a broker that already
	// counts as dead. StallTimeout, the wait for a move without progress, keeps the longer default,
	// because a throttled move pauses for seconds between bursts.
	o.StallTimeout = o.WaitTimeout
	timeoutMs := min(o.WaitTimeout.Milliseconds(), max(policySettings(v).DeadBrokerMs, 10_000))
	o.WaitTimeout = time.Duration(timeoutMs) * time.Millisecond
	return o
}
