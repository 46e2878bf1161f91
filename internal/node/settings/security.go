package settings

import (
	"fmt"
	"maps"
	"slices"

	"gregor/internal/auth/login"
	"gregor/internal/config"
)

// applySecurity applies the settings that decide who gets in, out of a configuration that is
// invalid as a whole. Otherwise an unrelated mistake would keep a revoked password in force. It
// applies all of them or none, because a mixture may admit more clients than either side does.
// The caller must hold mu.
func (p *Dynamic) applySecurity(cluster, own map[string]string) {
	cluster = overlay(p.cluster, cluster, config.DecidesAdmission)
	own = overlay(p.own, own, config.DecidesAdmission)
	p.securityError = p.live.Update(cluster, own)
	var outdated []string
	switch {
	case p.securityError == nil:
		p.cluster, p.own = cluster, own
		p.watchReferences()
	case !p.live.Load().Bool(config.AllowFallback):
		outdated = p.outdatedListeners(cluster, own)
	}
	p.live.BlockOutdated(outdated)
	if len(outdated) > 0 {
		p.log.Error("listeners accept no connections, because an invalid setting holds back a change of whom they admit; "+
			"correct the invalid setting with kafka-configs, after a restart with security.allow.fallback=true if no listener is left",
			"listeners", outdated, "error", p.securityError.Error())
	}
}

// outdatedListeners returns the listeners for which an invalid setting holds back a valid change,
// such as a revoked password. The invalid setting itself closes nothing. The controllers' listeners
// stay open too, because the correction must pass through them.
func (p *Dynamic) outdatedListeners(cluster, own map[string]string) []string {
	current := p.live.Load()
	names := slices.Concat(changedNames(p.cluster, cluster), changedNames(p.own, own))
	// Try each setting alone, and also the two pairs that may be valid only together.
	changes := []func(name string) bool{config.DefinesPorts, config.LimitsAddresses}
	for _, name := range names {
		changes = append(changes, func(other string) bool { return other == name })
	}
	var outdated []string
	for _, isSelected := range changes {
		next, err := p.live.Preview(overlay(p.cluster, cluster, isSelected), overlay(p.own, own, isSelected))
		if err == nil {
			outdated = append(outdated, current.ListenersAffected(next, names)...)
		}
	}
	outdated = slices.DeleteFunc(outdated, func(listener string) bool { return login.IsController(current, listener) })
	slices.Sort(outdated)
	return slices.Compact(outdated)
}

// CheckStart returns an error if a starting node would go back to the ports, passwords and
// authorities of its properties file, although stored settings have replaced them.
func (p *Dynamic) CheckStart() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.securityError == nil || p.live.Load().Bool(config.AllowFallback) {
		return nil
	}
	return fmt.Errorf("the listeners' settings that kafka-configs has stored do not fit the properties file, "+
		"which alone may admit other clients: %w; correct the file, or start once with %s=true and correct the stored settings",
		p.securityError, config.AllowFallback)
}

// overlay returns the selected settings of wanted, and the others of old.
func overlay(old, wanted map[string]string, isSelected func(name string) bool) map[string]string {
	next := map[string]string{}
	maps.Copy(next, wanted)
	maps.DeleteFunc(next, func(name, _ string) bool { return !isSelected(name) })
	for name, value := range old {
		if !isSelected(name) {
			next[name] = value
		}
	}
	return next
}

// changedNames returns the settings that wanted adds to old, alters or deletes.
func changedNames(old, wanted map[string]string) []string {
	var names []string
	for name, value := range wanted {
		if before, found := old[name]; !found || before != value {
			names = append(names, name)
		}
	}
	for name := range old {
		if _, found := wanted[name]; !found {
			names = append(names, name)
		}
	}
	return names
}
