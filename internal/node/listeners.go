package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/internal/config"
)

// Listeners can be opened and closed while the broker runs. listeners and listener.security.protocol.map are changed
// like any other setting: internal/broker refuses invalid values, and this file applies the valid ones. A listener
// that stays keeps its address.

// listenerDrain is how long a closing listener may still send replies.
const listenerDrain = 5 * time.Second

// advertised returns the advertised addresses of this broker.
func (n *Node) advertised() []config.Listener {
	n.listenMu.Lock()
	defer n.listenMu.Unlock()
	return n.addrs
}

func (n *Node) openListeners() []*bound {
	n.listenMu.Lock()
	defer n.listenMu.Unlock()
	return slices.Clone(n.bound)
}

// followListeners opens and closes listeners whenever the configuration changes.
func (n *Node) followListeners(ctx context.Context) {
	changed := make(chan struct{}, 1)
	changed <- struct{}{} // applies changes from before this start
	cancel := n.live.Subscribe(func(_, _ *config.Values) { signal(changed) })
	n.listenerUpdates.Go(func() {
		defer cancel()
		for {
			select {
			case <-changed:
				n.updateListeners(ctx)
			case <-ctx.Done():
				return
			}
		}
	})
}

// updateListeners opens and closes listeners so that they match the configuration, and tells the controller.
func (n *Node) updateListeners(ctx context.Context) {
	values := n.live.Load()
	want, err := values.Listeners()
	if err != nil {
		n.log.Error("listeners not changed: the new configuration is invalid", "error", err.Error())
		return
	}
	open := n.openListeners()
	named := func(name string) func(config.Listener) bool {
		return func(l config.Listener) bool { return l.Name == name }
	}
	var stay []*bound
	var closed []string
	for _, b := range open {
		if slices.ContainsFunc(want.Broker, named(b.Name)) || b.Name == n.ls.InterBroker {
			stay = append(stay, b)
			continue
		}
		closed = append(closed, b.String())
		closing, cancel := context.WithTimeout(ctx, listenerDrain)
		n.brk.StopListener(closing, b.Name)
		cancel()
	}
	var opened []string
	for _, l := range want.Broker {
		if slices.ContainsFunc(open, func(b *bound) bool { return b.Name == l.Name }) {
			continue
		}
		more, err := listen(ctx, []config.Listener{l}, Directories(values), n.secure, n.hooks)
		if err != nil {
			n.log.Error("cannot open a listener; correct the cause and set listeners again", "listener", l.String(), "error", err.Error())
			continue
		}
		stay = append(stay, more...)
		opened = append(opened, l.String())
	}
	if len(closed)+len(opened) == 0 {
		return
	}
	n.listenMu.Lock()
	n.bound = stay
	n.addrs = advertised(slices.DeleteFunc(slices.Clone(want.Advertised), func(l config.Listener) bool {
		return !slices.ContainsFunc(stay, func(b *bound) bool { return b.Name == l.Name })
	}), stay)
	n.listenMu.Unlock()
	for _, b := range stay {
		if !slices.Contains(open, b) {
			n.serveListener(b)
		}
	}
	n.log.Info("listeners changed", "opened", fmt.Sprint(opened), "closed", fmt.Sprint(closed), "advertised", fmt.Sprint(n.advertised()))
	for ctx.Err() == nil {
		err := n.reg.updateRegistration(ctx)
		if err == nil {
			return
		}
		n.log.Warn("could not report the changed listeners to the controller, so clients cannot find them yet; retrying", "error", err.Error())
		pause(ctx, time.Second)
	}
}
