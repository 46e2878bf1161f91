package listeners

import (
	"errors"
	"fmt"
	"slices"

	"gregor/internal/base/health"
)

// subjectOf returns the health.Problem subject for a listener.
func subjectOf(listener string) string { return "listener " + listener }

// Ready returns an error if a listener lacks its OAuth keys, its protection or its TLS settings.
func (s *Set) Ready() error {
	errs := []error{s.Logins.Ready(), s.Protection.Err()}
	for _, b := range s.Broker() {
		if server := s.Security.Server(b.Listener); server != nil && UsesTLS(b.Listener) {
			if err := server.Ready(); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", subjectOf(b.Name), err))
			}
		}
	}
	return errors.Join(errs...)
}

// ReportProblems reports the problems of the listeners, their certificates and their logins. Pass
// it to [health.Board.Watch].
func (s *Set) ReportProblems(report health.Report) {
	s.Security.Certificates.ReportProblems(report)
	s.Logins.ReportProblems(report)
	for _, name := range s.o.Live.BlockedListeners() {
		report(health.Problem{
			Kind:    health.ListenerUnavailable,
			Subject: subjectOf(name),
			Detail:  "one of its security settings cannot be resolved or applied",
		})
	}
	for name, err := range s.Protection.latest() {
		report(health.Problem{Kind: health.ListenerUnavailable, Subject: subjectOf(name), Detail: err.Error()})
	}
	for _, l := range slices.Concat(s.Configured.Broker, s.Configured.Controller) {
		if stored := s.o.Live.Load().ListenersNamed(l.Name); len(stored) > 0 && stored[0].Protocol != l.Protocol {
			report(health.Problem{
				Kind:    health.SettingNotApplied,
				Subject: "protocol of " + subjectOf(l.Name),
				Detail: fmt.Sprintf("the properties file has %s, but the stored listener.security.protocol.map has %s; "+
					"make them agree, and restart the node", l.Protocol, stored[0].Protocol),
			})
		}
	}
	if problems := s.lastChange.Load(); problems != nil {
		for _, p := range *problems {
			report(p)
		}
	}
}
