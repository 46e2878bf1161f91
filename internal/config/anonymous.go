package config

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// IsLoopback reports whether only this machine can reach the listener.
func (l Listener) IsLoopback() bool { return IsLoopback(l.Host) }

// IsLoopback reports whether a host, given without a port, always means the local machine. It does
// not ask DNS, because somebody else may control the answer.
func IsLoopback(host string) bool {
	addr, err := netip.ParseAddr(host)
	return strings.EqualFold(host, "localhost") || err == nil && addr.IsLoopback()
}

// OpenListeners returns the listeners on which any client from the network is a super user. That is
// the case if User:ANONYMOUS is a super user, and the listener requires neither a login nor a
// certificate. The argument is a function that returns the value of a broker setting, or "".
func OpenListeners(setting func(key string) string) (open []Listener) {
	if setting(authorizerKey) == "" || !slices.Contains(SplitPrincipals(setting(superUsersKey)), "User:ANONYMOUS") {
		return nil
	}
	protocols := map[string]string{}
	for _, pair := range splitList(strings.ToUpper(setting("listener.security.protocol.map"))) {
		name, protocol, _ := strings.Cut(pair, ":")
		protocols[strings.TrimSpace(name)] = strings.TrimSpace(protocol)
	}
	for _, text := range splitList(setting("listeners")) {
		l, err := parseListener("listeners", text)
		if err != nil || l.IsLoopback() {
			continue
		}
		l.Protocol = cmp.Or(protocols[l.Name], "PLAINTEXT") // The default map has no entry for a controller listener.
		auth := cmp.Or(setting(l.ClientAuthKey()), setting("ssl.client.auth"))
		if l.Protocol == "PLAINTEXT" || l.Protocol == "SSL" && !strings.EqualFold(trim(auth), "required") {
			open = append(open, l)
		}
	}
	return open
}

// ClientAuthKey returns the name of the setting that overrides ssl.client.auth for this listener.
func (l Listener) ClientAuthKey() string {
	return l.prefix() + "ssl.client.auth"
}

func (v *Values) anonymousWarnings() (list []Warning) {
	setting := func(key string) string {
		text, _ := v.Text(key)
		return text
	}
	for _, l := range OpenListeners(setting) {
		list = append(list, Warning{
			superUsersKey, fmt.Sprintf("User:ANONYMOUS is a super user, so everybody who reaches listener %s may do everything, "+
				"whatever the ACLs say; give the nodes a certificate or a login, and name those users instead", l),
		})
	}
	return list
}
