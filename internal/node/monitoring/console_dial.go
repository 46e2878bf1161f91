package monitoring

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"gregor/internal/auth/tls"
	"gregor/internal/config"
	"gregor/internal/network/listeners"
	"gregor/internal/network/peer"
)

// consoleListener chooses the listener of which the console is a client.
func (h *Listener) consoleListener(v *config.Values) (config.Listener, error) {
	name := v.String("web.console.listener.name")
	l, err := h.advertisedListener(name)
	if err != nil || name != "" || !isInsecure(v) {
		return l, err
	}
	// Containers advertise published ports to clients, and cannot reach each other there. If both listeners are PLAINTEXT, a visitor is
	// the same User:ANONYMOUS at the one between brokers.
	between, err := h.advertisedListener(h.o.Listeners.Configured.InterBroker)
	if err == nil && l.Protocol == "PLAINTEXT" && between.Protocol == "PLAINTEXT" {
		return between, nil
	}
	return l, nil
}

// advertisedListener finds an advertised listener by its name. Without a name it is the first for clients: the one between brokers is
// chosen only if there is no other.
func (h *Listener) advertisedListener(name string) (config.Listener, error) {
	var names []string
	all := slices.DeleteFunc(slices.Clone(h.o.Listeners.Configured.Broker), func(l config.Listener) bool { return h.o.Listeners.Addr(l.Name) == "" })
	for _, l := range all {
		if strings.EqualFold(l.Name, name) || name == "" && l.Name != h.o.Listeners.Configured.InterBroker && l.Name != h.o.Listeners.Configured.ControlPlane {
			return l, nil
		}
		names = append(names, l.Name)
	}
	if name == "" && h.o.Listeners.Configured.InterBroker != "" {
		return h.advertisedListener(h.o.Listeners.Configured.InterBroker)
	}
	return config.Listener{}, fmt.Errorf("web.console.listener.name=%s is not an advertised listener of this broker; use %s", name, strings.Join(names, " or "))
}

// consoleDialer connects to the brokers at a listener.
func (h *Listener) consoleDialer(v *config.Values, l config.Listener) (peer.Dialer, error) {
	dial := h.dialOwnSocket(l)
	if v.HasAuthorizer() && !isInsecure(v) {
		dial = peer.DialTCP // ACLs may name the address that the console comes from
	}
	if !listeners.UsesTLS(l) {
		return dial, nil
	}
	settings := listeners.TLSSettings(h.o.Live.Load, l)
	if auth, _ := settings("ssl.client.auth"); strings.EqualFold(auth, "required") {
		return nil, errors.New("it requires a certificate (ssl.client.auth), and the console has none; choose another web.console.listener.name")
	}
	client, err := h.consoleTLS(l)
	if err != nil {
		return nil, err
	}
	return listeners.WithTLS(dial, client), nil
}

// consoleTLS trusts what the listener trusts, but has no key store: with the broker's certificate every visitor would be the broker.
func (h *Listener) consoleTLS(l config.Listener) (*tls.Client, error) {
	settings := listeners.TLSSettings(h.o.Live.Load, l)
	return tls.NewClient(func(key string) (string, bool) {
		if strings.HasPrefix(key, "ssl.key") {
			return "", false
		}
		return settings(key)
	})
}

// dialOwnSocket reaches this broker at the socket of a listener. Its advertised address may be a port that a container publishes,
// which leads nowhere from inside.
func (h *Listener) dialOwnSocket(l config.Listener) peer.Dialer {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		for _, bound := range h.o.Listeners.Broker() {
			if bound.Name == l.Name && addr == h.o.Listeners.Addr(l.Name) {
				return peer.DialTCP(ctx, bound.Socket.Addr().String()) // Go takes an unspecified address for this machine
			}
		}
		return peer.DialTCP(ctx, addr)
	}
}
