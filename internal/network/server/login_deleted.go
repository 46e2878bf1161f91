package server

import (
	"context"
	"maps"
	"time"

	"gregor/internal/base/wake"
)

const (
	// recheckInterval catches what no event announces, such as a token whose life was shortened.
	recheckInterval = 10 * time.Second
	// deletedGrace is how long the client of a deleted credential still gets the responses to its
	// earlier requests. One of them may be the deletion itself.
	deletedGrace = time.Second
)

// Credential names what a client has logged in with.
type Credential struct {
	Listener, Mechanism string
	Name                string // the user, or the id of a delegation token
	IsToken             bool
}

// RecheckLogins makes the server close the connections whose credentials are deleted. It does not
// wait for that. [Options.IsDeleted] must already report the deletion.
func (s *Server) RecheckLogins() { wake.Up(s.recheck) }

// watchCredential closes the connection when the credential of its latest login is deleted.
//
// A login has several steps, so the deletion may have come between them. The connection is noted
// before the check here. So either this check sees the deletion, or the recheck after it sees the
// connection.
func (c *Conn) watchCredential(credential Credential) {
	s := c.server
	if s.isDeleted == nil {
		return
	}
	s.mu.Lock()
	s.credentials[c] = credential
	s.mu.Unlock()
	s.credentialsWatched.Do(func() { s.wg.Go(s.closeDeletedLoop) })
	if s.isDeleted(credential) {
		c.close("the credential is deleted")
	}
}

func (s *Server) closeDeletedLoop() {
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-s.recheck:
		case <-time.After(recheckInterval):
		}
		s.mu.Lock()
		credentials := maps.Clone(s.credentials)
		s.mu.Unlock()
		var deleted []*Conn
		for c, credential := range credentials {
			if !c.draining.Load() && s.isDeleted(credential) {
				deleted = append(deleted, c)
			}
		}
		if len(deleted) == 0 {
			continue
		}
		s.log.Info("closing the connections of deleted credentials", "connections", len(deleted), "principal", deleted[0].principal)
		s.wg.Go(func() {
			ctx, cancel := context.WithTimeout(s.ctx, deletedGrace)
			defer cancel()
			s.end(ctx, deleted)
		})
	}
}
