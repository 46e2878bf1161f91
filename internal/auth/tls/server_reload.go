package tls

import (
	"errors"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/userfile"
)

// checkEvery is the minimum time between two checks for changed TLS settings and store files. The
// checks are triggered by new connections.
const checkEvery = time.Second

const keptOldSettings = "changed TLS settings or stores cannot be used; the old ones stay in force"

var errAdmitsNobody = errors.New("the listener refuses all clients until its changed TLS settings are in force")

// Ready returns an error if the server must refuse a client now. Changed settings may exclude that
// client, so Ready waits for an attempt to apply them.
func (s *Server) Ready() error {
	if settled := s.settled.Load(); settled != nil && *settled == s.settings.values() {
		s.refresh(time.Now())
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.tried.values != s.settings.values() || s.isCheckDue(time.Now()) {
		s.reloadLocked()
		s.checked.Store(new(time.Now())) // Those who have waited for mu share this attempt.
	}
	if s.settled.Load() == nil {
		return errAdmitsNobody
	}
	return nil
}

// isCheckDue returns true at most once per checkEvery.
func (s *Server) isCheckDue(now time.Time) bool {
	last := s.checked.Load()
	return (last == nil || now.Sub(*last) >= checkEvery) && s.checked.CompareAndSwap(last, &now)
}

func (s *Server) refresh(now time.Time) {
	if s.isCheckDue(now) {
		s.TryReload()
	}
}

// RefusesAll reports whether the last reload has closed the server to all clients. Unlike Ready, it
// never waits.
func (s *Server) RefusesAll() bool {
	problem := s.refused.Load()
	return problem != nil && problem.Kind == health.ListenerUnavailable
}

// TryReload is like Reload, but waits neither for slow files nor for another reload.
func (s *Server) TryReload() { userfile.TryReload(&s.mu, s.reloadLocked) }

// Reload loads the settings and stores again if anything has changed. If they are invalid, the
// previous configuration stays in use.
func (s *Server) Reload() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reloadLocked()
}

func (s *Server) reloadLocked() { s.tried.repeatIfDue(s.settings, s.load) }

func (s *Server) load(settings Settings, isRetry bool) error {
	read, err := s.read(settings)
	problem := refusalOf(err, s.refused.Load())
	settled := new(s.tried.values)
	switch {
	case err == nil:
		s.settled.Store(nil) // Clients wait for mu until current and settled agree again.
		s.use(read)
	case s.mustRefuseAll(settings, err):
		problem.Kind = health.ListenerUnavailable
		problem.Detail = "its changed TLS settings cannot be applied: " + problem.Detail
		settled = nil
		if !isRetry {
			s.log.Error("a listener refuses all clients until its changed TLS settings can be applied", "error", err.Error())
		}
	case !isRetry:
		s.log.Warn(keptOldSettings, "error", err.Error())
	}
	s.settled.Store(settled)
	s.refused.Store(problem)
	return err
}

func (s *Server) use(read *serverConfig) {
	old := s.current.Swap(read)
	read.warnings.log(s.log, old.warnings)
	// If the key store or trust store files were replaced, this node may be unable to connect to
	// nodes that still have the old files. Warn, but use the new files, since a restart would load
	// them anyway. A change of the settings needs no warning, because it was validated when it was
	// requested.
	if onlyFiles := read.values == old.values; onlyFiles && s.betweenNodes {
		if err := checkWithOld(old, read); err != nil {
			s.log.Warn("the changed TLS stores are in force, but new connections between nodes fail until all nodes have them",
				"error", err.Error())
		}
	}
	s.log.Info("TLS settings and stores reloaded", "subject", DN(read.leaves[0].RawSubject), "valid_until", read.leaves[0].NotAfter)
}
