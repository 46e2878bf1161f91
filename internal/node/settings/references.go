package settings

import (
	"slices"
	"time"

	"gregor/internal/config"
)

// retryInterval is how often unresolved references to config providers are retried. The retry must
// be automatic, because the failure may have blocked every listener through which the operator
// could change the setting.
const retryInterval = 2 * time.Second

// watchReferences logs the config provider references, such as ${file:PATH:KEY}, that cannot be
// resolved, and schedules a retry. It logs a reference once for each cause. The caller must hold
// mu.
func (p *Dynamic) watchReferences() {
	unresolved := p.live.Unresolved()
	reported := map[string]bool{}
	for _, u := range unresolved {
		id := u.Key + " " + u.Cause.Error()
		reported[id] = true
		switch {
		case p.reported[id]:
		case u.InForce:
			p.log.Warn("cannot resolve a setting again; it keeps its value until a restart", "key", u.Key, "error", u.Cause.Error())
		default:
			p.log.Error(
				"cannot resolve a setting; listeners that use it may refuse connections until its provider has the value, or it is changed or deleted with kafka-configs",
				"key", u.Key, "source", u.Source.String(), "error", u.Cause.Error())
		}
	}
	if len(reported) == 0 && len(p.reported) > 0 {
		p.log.Info("all settings are resolved again")
	}
	p.reported = reported
	switch {
	case !p.needsRetry():
	case p.retry == nil:
		p.retry = time.AfterFunc(retryInterval, p.resolveAgain)
	default:
		p.retry.Reset(retryInterval)
	}
}

// needsRetry reports whether another answer of a provider may open or close a listener, or give a
// setting its value.
func (p *Dynamic) needsRetry() bool {
	return !p.closed && (len(p.reported) > 0 || p.securityError != nil && p.live.HasReferences())
}

func (p *Dynamic) resolveAgain() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.needsRetry() {
		return
	}
	// Try again to resolve the ${...} references. After an error, watchReferences schedules the
	// next attempt.
	//
	// This does not reconfigure the logs. They must get their topic settings and the broker
	// defaults from the same metadata image, so they are reconfigured only when an image is
	// published. If an unresolved setting has suspended retention and compaction, they therefore
	// stay suspended until the broker's settings next change. For the same reason, settings that
	// were invalid are reported as not applied until then.
	_ = p.update()
}

// cleanupUnresolved reports whether the reference of a retention or compaction setting cannot be
// resolved. An earlier value does not help, because the provider's new value may keep more records.
func (p *Dynamic) cleanupUnresolved() bool {
	return slices.ContainsFunc(p.live.Unresolved(), func(u config.Unresolved) bool { return decidesCleanup(u.Key) })
}

// Close stops retrying unresolved config provider references. p may be nil.
func (p *Dynamic) Close() {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	if p.retry != nil {
		p.retry.Stop()
	}
}
