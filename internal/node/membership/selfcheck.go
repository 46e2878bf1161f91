package membership

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"gregor/internal/auth/revocation"
	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/neterr"
	"gregor/internal/config"
	"gregor/internal/network/listeners"
	"gregor/internal/network/peer"
)

// CheckAdvertised connects to the advertised addresses of this broker, as a client would, and asks
// who is there.
//   - If nobody answers, or the server does not understand the request, it only warns. With NAT,
//     the address may work only from outside. For a container's published port it does not warn.
//   - If another broker answers, the node stops. The configuration is certainly wrong, because
//     clients would send this broker's requests to the other one.
func (m *Member) CheckAdvertised() {
	ctx := m.ctx
	for _, l := range m.o.Listeners.Advertised() {
		// Skip SASL listeners, because this node may have no credentials for them.
		if listeners.UsesSASL(l) {
			continue
		}
		dial, err := m.o.Listeners.Security.Dialer(m.o.Dial, l)
		if err != nil {
			m.o.Logger.Warn("cannot check the advertised address of a listener", "listener", l.String(), "error", err.Error())
			continue
		}
		d := asker{dial: dial, self: m.Hello}
		m.background.Go(func() {
			addr := l.Addr()
			who, err := d.hello(ctx, addr)
			if ctx.Err() != nil {
				return
			}
			// On a busy machine the first attempt may have timed out. Try once more.
			if err != nil && clock.Sleep(ctx, time.Second) {
				who, err = d.hello(ctx, addr)
			}
			if ctx.Err() != nil {
				return
			}
			if err != nil && !failsRevocation(err) && m.isPublished(l) {
				return
			}
			m.judgeAnswer(l, who, err)
			for m.noteAnswer(l, err) && clock.Sleep(ctx, recheckAdvertised) {
				_, err = d.hello(ctx, addr)
			}
		})
	}
}

// isPublished reports whether an advertised address seems to be a port that the host forwards to
// this node's container. Such an address has another port than its listener, or means the loopback
// interface of the host. Brokers cannot reach each other there, so the listener between them counts
// only on a single node.
func (m *Member) isPublished(advertised config.Listener) bool {
	configured := m.o.Listeners.Configured
	if !m.o.InContainer || advertised.Name == configured.InterBroker && !m.o.Live.Load().IsAlone() {
		return false
	}
	hasSamePort := func(l config.Listener) bool { return l.Name == advertised.Name && l.Port == advertised.Port }
	return advertised.IsLoopback() || advertised.Host == "host.docker.internal" || !slices.ContainsFunc(configured.Broker, hasSamePort)
}

// recheckAdvertised is the interval at which a failed advertised address is checked again.
const recheckAdvertised = time.Minute

// noteAnswer takes the result of this broker's test connection to its own advertised address. It
// sets or clears the health problems of that address, and reports whether a problem remains.
//
// If the listener accepts the connection and then denies access, the test counts as passed. A
// listener for clients need not trust the broker's certificate, or allow its requests. A failed
// test would be repeated, and would fill the logs with denials.
func (m *Member) noteAnswer(l config.Listener, err error) bool {
	var op *net.OpError
	var revoked, unreachable error
	switch {
	case failsRevocation(err):
		revoked = fmt.Errorf("the certificate of this broker does not pass its own check: %w", neterr.Root(err))
	case errors.As(err, &op) && op.Op == "dial":
		unreachable = fmt.Errorf(
			"this broker cannot connect to itself there, which is expected only if the address works from other machines alone: %w",
			neterr.Root(err))
	}
	subject := "advertised address " + l.String()
	m.o.Problems.Track(health.RevocationCheckFailing, subject, revoked)
	m.o.Problems.Track(health.DoubtfulSetting, subject, unreachable)
	return revoked != nil || unreachable != nil
}

func failsRevocation(err error) bool {
	return errors.As(err, new(*revocation.RevokedError)) || errors.As(err, new(*revocation.UnknownError))
}

// judgeAnswer handles the result of this node's test connection to its own advertised address. If
// the connection failed or reached another process, it logs a warning or stops the node.
func (m *Member) judgeAnswer(l config.Listener, who peer.Identity, err error) {
	setting := "advertised.listeners"
	if !m.o.Live.Load().Has(setting) {
		setting = "listeners (no advertised.listeners is set)"
	}
	self := m.Hello()
	switch {
	case failsRevocation(err):
		m.o.Logger.Warn(
			"the certificate of this broker does not pass its own check for revocation; nodes and tools with these settings refuse it",
			"address", l.String(), "error", neterr.Root(err).Error())
	case err != nil:
		m.o.Logger.Warn(
			"cannot connect to this broker at its advertised address; correct the setting, unless only other machines can use the address",
			"setting", setting, "address", l.String(), "error", neterr.Root(err).Error())
	case who.Process == self.Process:
	case who.ClusterID != self.ClusterID:
		m.o.Fail(fmt.Errorf(
			"%w: %s sends the clients of this node to %s, where node %d of another cluster (%s) answers; correct the host or the port",
			ErrIdentity, setting, l, who.NodeID, who.ClusterID))
	case who.NodeID == self.NodeID:
		m.o.Fail(fmt.Errorf(
			"%w: node.id=%d belongs to another process, which answers at %s, the address that %s gives to clients; stop that process, or give this one a node.id and listeners of its own",
			ErrNodeInUse, self.NodeID, l, setting))
	default:
		m.o.Fail(fmt.Errorf(
			"%w: %s sends the clients of this node to %s, where node %d of this cluster answers; correct the host or the port",
			ErrIdentity, setting, l, who.NodeID))
	}
}
