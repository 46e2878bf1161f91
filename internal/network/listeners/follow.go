package listeners

import (
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/wake"
	"gregor/internal/config"
)

// Listeners can be opened and closed while the broker runs. The settings `listeners` and
// `listener.security.protocol.map` are altered like any other setting: package broker refuses
// invalid values, and this file applies valid values. A listener whose name remains in the list
// keeps its address, unless its protocol needs a new port; see mustClose.

// listenerDrain is how long a closing listener may still send replies.
const listenerDrain = 5 * time.Second

// BrokerServer is a Server that can stop serving one listener.
type BrokerServer interface {
	Server
	StopListener(ctx context.Context, name string)
}

// Follow opens and closes the broker's listeners whenever the configuration changes, until
// StopFollowing is called. After each change it calls report, which must send the new addresses to
// the controller.
func (s *Set) Follow(broker BrokerServer, report func(context.Context) error) {
	ctx, stop := context.WithCancel(context.Background())
	s.stopFollowing = stop
	changed := make(chan struct{}, 1)
	changed <- struct{}{} // apply any change that was made before Follow was called
	cancel := s.o.Live.Subscribe(func(_, _ *config.Values) { wake.Up(changed) })
	s.following.Go(func() {
		defer cancel()
		for {
			select {
			case <-changed:
				s.updateListeners(ctx, broker, report)
			case <-ctx.Done():
				return
			}
		}
	})
}

// StopFollowing stops the goroutine that Follow started, and waits for it.
func (s *Set) StopFollowing() {
	if s.stopFollowing != nil {
		s.stopFollowing()
	}
	s.following.Wait()
}

// updateListeners opens and closes listeners so that they match the configuration, and tells the
// controller.
func (s *Set) updateListeners(ctx context.Context, broker BrokerServer, report func(context.Context) error) {
	values := s.o.Live.Load()
	want, err := values.Listeners()
	if err != nil {
		s.o.Logger.Error("listeners not changed: the new configuration is invalid", "error", err.Error())
		s.lastChange.Store(&[]health.Problem{{Kind: health.SettingNotApplied, Subject: "listeners", Detail: err.Error()}})
		return
	}
	open := s.Broker()
	var kept []*Bound
	var closed []string
	for _, b := range open {
		if !s.mustClose(values, b.Listener) {
			kept = append(kept, b)
			continue
		}
		closed = append(closed, b.String())
		s.Security.Certificates.Remove(subjectOf(b.Name))
		closing, cancel := context.WithTimeout(ctx, listenerDrain)
		broker.StopListener(closing, b.Name)
		cancel()
		_ = b.Socket.Close() // Just after the start, the server may not know the socket yet.
	}
	open = slices.Clone(kept)
	var opened []string
	var problems []health.Problem
	for _, l := range want.Broker {
		if slices.ContainsFunc(open, func(b *Bound) bool { return b.Name == l.Name }) {
			continue
		}
		more, err := s.listen(ctx, []config.Listener{l})
		if err != nil {
			s.o.Logger.Error("cannot open a listener; correct the cause and set listeners again",
				"listener", l.String(), "error", err.Error())
			s.Security.Certificates.Remove(subjectOf(l.Name))
			problems = append(problems, health.Problem{
				Kind:    health.ListenerUnavailable,
				Subject: subjectOf(l.Name),
				Detail:  err.Error() + "; correct that, and set listeners again",
			})
			continue
		}
		kept = append(kept, more...)
		opened = append(opened, l.String())
	}
	s.lastChange.Store(&problems)
	if len(closed)+len(opened) == 0 {
		return
	}
	s.mu.Lock()
	s.broker = kept
	s.brokerAddrs = advertised(slices.DeleteFunc(slices.Clone(want.Advertised), func(l config.Listener) bool {
		return !slices.ContainsFunc(kept, func(b *Bound) bool { return b.Name == l.Name })
	}), kept)
	s.mu.Unlock()
	for _, b := range kept {
		if !slices.Contains(open, b) {
			s.serve(broker, b, b.Socket)
		}
	}
	s.o.Logger.Info("listeners changed", "opened", fmt.Sprint(opened),
		"closed", fmt.Sprint(closed), "advertised", fmt.Sprint(s.Advertised()))
	unreported := health.Problem{
		Kind:    health.ListenerUnavailable,
		Subject: "changed listeners",
		Detail:  "the controller does not know them yet",
		Since:   time.Now(),
	}
	s.lastChange.Store(new(append(slices.Clone(problems), unreported)))
	defer s.lastChange.Store(&problems)
	for ctx.Err() == nil {
		err := report(ctx)
		if err == nil {
			return
		}
		s.o.Logger.Warn("could not report the changed listeners to the controller, so clients cannot find them yet; retrying",
			"error", err.Error())
		clock.Sleep(ctx, time.Second)
	}
}
