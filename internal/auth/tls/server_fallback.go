package tls

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"strings"

	"gregor/internal/base/userfile"
	"gregor/internal/config"
)

// This file decides whether a server's previous settings may stand in for unusable new ones.

func (s Settings) allowsFallback() bool {
	return strings.EqualFold(s.text(config.AllowFallback), "true")
}

// MakeStrict makes the server refuse all clients whenever it cannot apply a change of whom it
// admits.
func (s *Server) MakeStrict() { s.isStrict.Store(true) }

// SetForControllers lets the previous settings stand in for wrong ones, and makes EndStart fail
// instead. A follower that refused all connections would never learn of a correction, and such a
// leader would stall the brokers.
func (s *Server) SetForControllers() { s.isForControllers.Store(true) }

// BeginStart says that the node has yet to apply its stored settings. These may name any
// certificate, because clients have not seen the one of the properties file.
func (s *Server) BeginStart() { s.isStarting.Store(true) }

// EndStart applies the current stored settings. It returns their error if the controllers' listener
// would otherwise go on to check certificates by other settings.
func (s *Server) EndStart() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reloadLocked()
	s.isStarting.Store(false)
	problem := s.refused.Load()
	if problem == nil || !s.isForControllers.Load() || s.settings.allowsFallback() {
		return nil
	}
	if s.tried.values.admission == s.current.Load().values.admission || !s.settings.verifiesPeers(x509.ExtKeyUsageClientAuth) {
		return nil
	}
	return errors.New(problem.Detail)
}

// mustRefuseAll reports whether the previous settings must not stand in for the wanted ones, which
// have failed with err.
func (s *Server) mustRefuseAll(wanted Settings, err error) bool {
	current, settled := s.current.Load(), s.settled.Load()
	admission := wanted.values().admission
	switch {
	case admission == current.values.admission:
		return false
	case settled == nil: // A refusal lasts, because files are missing while a mount is repaired.
		return true
	case admission == settled.admission: // An earlier failure has decided about these settings.
		return false
	case s.isStrict.Load(), errors.Is(err, userfile.ErrNoAnswer): // Silence does not prove them wrong.
		return true
	case s.isForControllers.Load(), wanted.allowsFallback():
		return false
	case s.isStarting.Load(): // The properties file may trust an authority that was withdrawn long ago.
		return wanted.verifiesPeers(x509.ExtKeyUsageClientAuth)
	}
	wantsCertificate := strings.EqualFold(wanted.text("ssl.client.auth"), "required")
	return wantsCertificate && current.config.ClientAuth != tls.RequireAnyClientCert
}
