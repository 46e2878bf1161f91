package login

import (
	"fmt"
	"sync"
	"time"

	"gregor/internal/base/userfile"
	"gregor/internal/config"
)

// retryInterval is how long a failed Reading counts. The cause may pass without a change of the
// settings, for example when a JAAS file is back after its replacement.
const retryInterval = time.Second

// Reading records one attempt to read SASL settings and the files that they name.
type Reading struct {
	Values *config.Values // nil before the first attempt
	err    error
	at     time.Time
}

// NewReading records an attempt that has just ended with err, which may be nil.
func NewReading(v *config.Values, err error) Reading { return Reading{v, err, time.Now()} }

// IsCurrent reports whether the configuration v needs no new attempt.
func (r Reading) IsCurrent(v *config.Values) bool {
	return v == r.Values && (r.err == nil || time.Since(r.at) < retryInterval)
}

// Renew calls read with mu held, if v needs a new attempt. read must check that again. Changed
// settings may revoke a login, so Renew waits for their first attempt, but not for a slow retry.
func (r Reading) Renew(v *config.Values, mu *sync.Mutex, read func()) {
	switch {
	case v != r.Values:
		mu.Lock()
		defer mu.Unlock()
		read()
	case !r.IsCurrent(v):
		userfile.TryReload(mu, read)
	}
}

// isNews reports whether the next attempt has a failure that is not a mere repetition.
func (r Reading) isNews(v *config.Values, err error) bool {
	return err != nil && (v != r.Values || err.Error() != fmt.Sprint(r.err))
}
