package settings

import (
	"fmt"
	"slices"

	"gregor/internal/config"
)

// update applies the stored settings, and returns an error if they are invalid as a whole. It then
// still applies those that decide who gets in, because an unrelated mistake must not keep a revoked
// password in force. The caller must hold mu.
func (p *Dynamic) update() error {
	err := p.live.Update(p.cluster, p.own)
	p.securityError = nil
	if err != nil {
		p.securityError = p.live.UpdateAdmission()
	}
	p.blockOutdated()
	p.watchReferences()
	return err
}

// blockOutdated blocks the listeners for which an invalid setting holds back a valid change. The
// controllers' listeners stay open, because the correction must pass through them.
func (p *Dynamic) blockOutdated() {
	current := p.live.Load()
	var outdated []string
	if p.securityError != nil && !current.Bool(config.AllowFallback) {
		outdated = slices.DeleteFunc(p.live.OutdatedListeners(), current.IsOfControllers)
	}
	switch changed := p.live.BlockOutdated(outdated); {
	case !changed:
	case len(outdated) == 0:
		p.log.Info("no listener waits for the correction of an invalid setting any more")
	default:
		p.log.Error("listeners accept no connections, because an invalid setting holds back a change of whom they admit; "+
			"correct the invalid setting with kafka-configs, after a restart with security.allow.fallback=true if no listener is left",
			"listeners", outdated, "error", p.securityError.Error())
	}
}

// CheckStart returns an error if a starting node would go back to the ports, passwords and
// authorities of its properties file, although stored settings have replaced them.
func (p *Dynamic) CheckStart() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.securityError == nil || p.live.Load().Bool(config.AllowFallback) {
		return nil
	}
	var hint string
	for _, u := range p.live.Unresolved() {
		hint += fmt.Sprintf("; first repair the provider of %s, which cannot be resolved: %v", u.Key, u.Cause)
	}
	return fmt.Errorf("the listeners' settings that kafka-configs has stored do not fit the properties file, "+
		"which alone may admit other clients: %w%s; correct the file, or start once with %s=true and correct the stored settings",
		p.securityError, hint, config.AllowFallback)
}
