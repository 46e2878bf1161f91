package console

import (
	"crypto/rand"
	"sync"
	"time"

	"gregor/internal/admin/console/background"
	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/pages"
	"gregor/internal/admin/console/search"
	"gregor/internal/auth/login"
)

const (
	maxSessions     = 64
	maxUserSessions = 8
	sessionIdle     = 30 * time.Minute
	sessionLife     = 12 * time.Hour
)

// session is one user's login to the console. Its Kafka client keeps the password, because each new
// connection must log in.
type session struct {
	user        string
	password    login.PasswordVersion // password identifies what the user has logged in with.
	kafka       *cluster.Client
	schemas     *pages.Schemas // nil without a registry
	previews    pages.Previews
	submissions submissions
	checkups    background.Checkups
	began       time.Time
	expiry      *time.Timer
}

type sessions struct {
	searches *search.Searches

	mu      sync.Mutex
	byToken map[string]*session
	closing sync.WaitGroup
}

// add creates a session and returns its token, or false if the session limit is reached. A user who
// already has maxUserSessions loses the oldest session, so that one user cannot occupy them all.
func (all *sessions) add(user string, password login.PasswordVersion, kafka *cluster.Client, schemas *pages.Schemas) (string, bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	oldest, own := "", 0
	for token, s := range all.byToken {
		if s.user == user {
			own++
			if oldest == "" || s.began.Before(all.byToken[oldest].began) {
				oldest = token
			}
		}
	}
	if own >= maxUserSessions {
		all.endLocked(oldest)
	}
	if len(all.byToken) >= maxSessions {
		return "", false
	}
	if all.byToken == nil {
		all.byToken = map[string]*session{}
	}
	token := rand.Text()
	all.byToken[token] = &session{
		user:     user,
		password: password,
		kafka:    kafka,
		schemas:  schemas,
		began:    time.Now(),
		expiry:   time.AfterFunc(sessionIdle, func() { all.end(token) }),
	}
	return token, true
}

// use returns the session for token and resets its idle timer. It returns nil for an unknown token.
func (all *sessions) use(token string) *session {
	all.mu.Lock()
	defer all.mu.Unlock()
	s := all.byToken[token]
	if s != nil {
		s.expiry.Reset(min(sessionIdle, sessionLife-time.Since(s.began)))
	}
	return s
}

func (all *sessions) end(token string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.endLocked(token)
}

func (all *sessions) endLocked(token string) {
	if s := all.byToken[token]; s != nil {
		delete(all.byToken, token)
		s.expiry.Stop()
		all.searches.Forget(s.kafka)
		all.closing.Go(s.kafka.Close)
	}
}

func (all *sessions) close() {
	all.mu.Lock()
	for token := range all.byToken {
		all.endLocked(token)
	}
	all.mu.Unlock()
	all.closing.Wait()
}
