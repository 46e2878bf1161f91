package monitoring

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"gregor/internal/admin/console"
	"gregor/internal/admin/console/pages"
	"gregor/internal/auth/login"
	"gregor/internal/auth/tls"
	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/internal/network/listeners"
	"gregor/internal/network/web"
)

// consoleAddressKey returns the name of the setting that contains the console's address.
func consoleAddressKey(v *config.Values) string {
	if v.String(consoleKey) != "" {
		return consoleKey
	}
	return listenerKey
}

// newConsole makes the console a client of one of this broker's listeners. It refuses settings that
// would let strangers in, or send passwords over the network in the clear.
func (h *Listener) newConsole(v *config.Values) (web.Console, error) {
	address, err := url.Parse(v.String(consoleAddressKey(v)))
	if err != nil {
		return nil, err
	}
	l, err := h.consoleListener(v)
	if err != nil {
		return nil, err
	}
	o := console.Options{
		Addr:   h.o.Listeners.Addr(l.Name),
		HTTPS:  address.Scheme == "https",
		Audit:  h.o.Audit,
		Logger: h.o.Logger,
		Node:   pages.Node{ID: h.parts.NodeID, TrashRetentionMs: h.trashRetentionMs},
	}
	if o.Mechanisms, err = consoleMechanisms(v, address, l); err != nil {
		return nil, err
	}
	o.PasswordVersion = func(user string) login.PasswordVersion { return h.loginsAt(l).PasswordVersion(user) }
	o.Node.Mechanisms = func() []string { return h.clientMechanisms(l) }
	if o.Dial, err = h.consoleDialer(v, l); err != nil {
		return nil, fmt.Errorf("web.console cannot use listener %s: %w", l.Name, err)
	}
	if o.Registry, err = h.consoleRegistry(v); err != nil {
		return nil, err
	}
	o.Trust = func() (*tls.Client, error) { return h.consoleTLS(l) }
	if v.HasAuthorizer() {
		o.Node.SuperUsers, o.Node.AllowUnguarded = v.SuperUsers(), v.Bool("allow.everyone.if.no.acl.found")
	}
	o.Node.ZooKeeperContact = h.parts.Probes.ZooKeeperContact
	if isInsecure(v) {
		o.InsecureHost = h.openToEverybody(v, address)
	}
	return console.New(o)
}

func (h *Listener) trashRetentionMs() int64 {
	return h.parts.Controller.Committed().TrashRetentionMs(h.parts.NodeID, h.o.Live.Load().Static())
}

// loginsAt returns the logins that are in force at a listener. Without SASL there are none.
func (h *Listener) loginsAt(l config.Listener) *login.Listener {
	return cmp.Or(h.o.Listeners.BrokerLogins.Of(l.Name), new(login.Listener))
}

// clientMechanisms returns the SASL mechanisms of the console's listener, and of the others that
// are meant for clients.
func (h *Listener) clientMechanisms(ofConsole config.Listener) (all []string) {
	for _, l := range h.o.Listeners.Advertised() {
		if l.Name == ofConsole.Name || !h.o.Listeners.Configured.IsBetweenNodes(l) {
			all = append(all, h.loginsAt(l).Mechanisms()...)
		}
	}
	return all
}

func isInsecure(v *config.Values) bool { return v.String("web.console") == "insecure" }

// openToEverybody warns that the console has no login. It returns a function that checks the Host
// header of console requests. The console needs its own check, because the HTTP listener may accept
// any host name for the sake of metrics scrapers.
func (h *Listener) openToEverybody(v *config.Values, address *url.URL) func(*http.Request) bool {
	h.o.Problems.Set(health.DoubtfulSetting, "web.console",
		"it is insecure, so everybody who reaches "+address.String()+" can use the console without a login")
	h.o.Logger.Warn("the console has no login: everybody who reaches it can read, change and delete what User:ANONYMOUS can; "+
		"publish its port only on loopback, or set web.console=login", "url", address.String())
	hosts := append(slices.Clone(v.List("web.allowed.hosts")), address.Hostname())
	for _, l := range h.o.Listeners.Advertised() {
		hosts = append(hosts, l.Host)
	}
	return func(r *http.Request) bool { return web.AllowsHost(hosts, r) }
}

// consoleMechanisms returns the SASL mechanisms of listener l that the console can use to check
// passwords, or nil if the console has no login. It returns an error if serving the console at the
// given address would be unsafe, for example with a login over plain HTTP from other hosts.
func consoleMechanisms(v *config.Values, address *url.URL, l config.Listener) ([]string, error) {
	key, mode := consoleAddressKey(v), v.String("web.console")
	local := config.IsLoopback(address.Hostname())
	switch {
	case mode == "open" && !local:
		return nil, fmt.Errorf("web.console=open lets in everybody who reaches %s=%s; listen on localhost, or set web.console=login; "+
			"if only you can reach that port, as in a container on your machine, set web.console=insecure", key, address)
	case mode != "login" && listeners.UsesSASL(l):
		return nil, fmt.Errorf(
			"web.console=%s has no password for listener %s; set web.console=login, or choose another web.console.listener.name",
			mode, l.Name)
	case mode != "login":
		return nil, nil
	case !listeners.UsesSASL(l):
		return nil, fmt.Errorf(
			"web.console=login cannot check passwords at listener %s, which has no SASL; set web.console.listener.name to one that has; "+
				"for a console without login, set web.console=open on localhost, or web.console=insecure", l.Name)
	case !local && address.Scheme != "https":
		return nil, fmt.Errorf("web.console=login would receive passwords unencrypted at %s=%s; use https, or listen on localhost",
			key, address)
	}
	mechanisms := console.PasswordMechanisms(listeners.LoginAt(v, l).Mechanisms())
	if len(mechanisms) == 0 {
		return nil, fmt.Errorf(
			"web.console=login needs passwords at listener %s; add SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN to sasl.enabled.mechanisms",
			l.Name)
	}
	return mechanisms, nil
}
