package settings

import (
	"fmt"
	"maps"

	"gregor/internal/auth/tls"
	"gregor/internal/config"
)

// applySecurity applies the settings that decide who gets in, out of a configuration that is
// invalid as a whole. Otherwise an unrelated mistake would keep a revoked password in force. It
// applies all of them or none, because a mixture may admit more clients than either side does.
// The caller must hold mu.
func (p *Dynamic) applySecurity(cluster, own map[string]string) {
	cluster = withSecurityOf(p.cluster, cluster)
	own = withSecurityOf(p.own, own)
	p.securityError = nil
	if maps.Equal(cluster, p.cluster) && maps.Equal(own, p.own) {
		return
	}
	p.securityError = p.live.Update(cluster, own)
	if p.securityError == nil {
		p.cluster, p.own = cluster, own
		p.watchReferences()
	}
}

// CheckStart returns an error if a starting node would go back to the ports, passwords and
// authorities of its properties file, although stored settings have replaced them.
func (p *Dynamic) CheckStart() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.securityError == nil || p.live.Load().Bool(tls.AllowFallback) {
		return nil
	}
	return fmt.Errorf("the listeners' settings that kafka-configs has stored do not fit the properties file, "+
		"which alone may admit other clients: %w; correct the file, or start once with %s=true and correct the stored settings",
		p.securityError, tls.AllowFallback)
}

// withSecurityOf returns the settings of wanted that decide who gets in, and the others of old.
func withSecurityOf(old, wanted map[string]string) map[string]string {
	next := map[string]string{}
	maps.Copy(next, wanted)
	maps.DeleteFunc(next, func(name, _ string) bool { return !config.DecidesAdmission(name) })
	for name, value := range old {
		if !config.DecidesAdmission(name) {
			next[name] = value
		}
	}
	return next
}
