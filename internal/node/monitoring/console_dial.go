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

// consoleListener chooses the broker listener that the console connects to.
func (h *Listener) consoleListener(v *config.Values) (config.Listener, error) {
	name := v.String("web.console.listener.name")
	l, err := h.advertisedListener(name)
	if err != nil || name != "" || !isInsecure(v) {
		return l, err
	}
	// Prefer the inter-broker listener. In containers, the client listener advertises ports on the
	// host, through which the console cannot reach the other brokers. Both listeners must be
	// PLAINTEXT, so that a console user is User:ANONYMOUS on either, and gains no rights.
	between, err := h.advertisedListener(h.o.Listeners.Configured.InterBroker)
	if err == nil && l.Protocol == "PLAINTEXT" && between.Protocol == "PLAINTEXT" {
		return between, nil
	}
	return l, nil
}

// advertisedListener returns the advertised listener with the given name. For an empty name it
// returns the first client listener, or the inter-broker listener if there is no other.
func (h *Listener) advertisedListener(name string) (config.Listener, error) {
	var names []string
	all := slices.DeleteFunc(slices.Clone(h.o.Listeners.Configured.Broker), func(l config.Listener) bool {
		return h.o.Listeners.Addr(l.Name) == ""
	})
	for _, l := range all {
		if strings.EqualFold(l.Name, name) || name == "" && !h.o.Listeners.Configured.IsBetweenNodes(l) {
			return l, nil
		}
		names = append(names, l.Name)
	}
	if name == "" && h.o.Listeners.Configured.InterBroker != "" {
		return h.advertisedListener(h.o.Listeners.Configured.InterBroker)
	}
	return config.Listener{}, fmt.Errorf("web.console.listener.name=%s is not an advertised listener of this broker; use %s",
		name, strings.Join(names, " or "))
}

// consoleDialer returns the dialer with which the console connects to listener l of the brokers.
func (h *Listener) consoleDialer(v *config.Values, l config.Listener) (peer.Dialer, error) {
	dial := h.dialOwnSocket(l)
	if v.HasAuthorizer() && !isInsecure(v) {
		dial = peer.DialTCP // Use the advertised address, because ACLs may depend on the source address.
	}
	if !listeners.UsesTLS(l) {
		return dial, nil
	}
	settings := listeners.TLSSettings(h.o.Live.Load, l)
	if auth, _ := settings("ssl.client.auth"); strings.EqualFold(auth, "required") {
		return nil, errors.New(
			"it requires a certificate (ssl.client.auth), and the console has none; choose another web.console.listener.name")
	}
	client, err := h.consoleTLS(l)
	if err != nil {
		return nil, err
	}
	return listeners.WithTLS(dial, client), nil
}

// consoleTLS returns a TLS client with the listener's trust store, but without its key store. With
// the broker's certificate, every visitor would have the broker's permissions.
func (h *Listener) consoleTLS(l config.Listener) (*tls.Client, error) {
	settings := listeners.TLSSettings(h.o.Live.Load, l)
	return tls.NewClient(func(key string) (string, bool) {
		if strings.HasPrefix(key, "ssl.key") {
			return "", false
		}
		return settings(key)
	})
}

// dialOwnSocket returns a dialer that reaches the local broker at the bound address of l instead of
// the advertised address. The advertised address may be a published container port, which is
// unreachable from inside the container.
func (h *Listener) dialOwnSocket(l config.Listener) peer.Dialer {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		for _, bound := range h.o.Listeners.Broker() {
			if bound.Name == l.Name && addr == h.o.Listeners.Addr(l.Name) {
				return peer.DialTCP(ctx, bound.Socket.Addr().String()) // Go dials a wildcard address locally.
			}
		}
		return peer.DialTCP(ctx, addr)
	}
}
