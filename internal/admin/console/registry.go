package console

import (
	"net/http"
	"time"

	"gregor/internal/admin/console/pages"
	"gregor/internal/registry/client"
	"gregor/internal/registry/serde"
)

// decodingTimeout limits each schema registry request made while decoding records.
const decodingTimeout = 1500 * time.Millisecond

// schemaCacheBytes is the memory for the parsed schemas of all sessions.
const schemaCacheBytes = 64 << 20

// Registry configures the console's access to a schema registry. Its values come only from the
// broker's settings, never from a browser.
type Registry struct {
	client.Options
	// Own is set if the schema registry runs in this broker. Only then does the console pass a
	// user's name and password on to the registry.
	Own bool
}

// forUser returns the registry clients for one session, or nil if r is nil. Sessions share the
// cache's memory budget and the HTTP connections, but neither cached schemas nor credentials.
func (r *Registry) forUser(user, password string, cache *serde.Cache) (*pages.Schemas, error) {
	if r == nil {
		return nil, nil
	}
	options := r.Options
	if r.Own {
		options.User = user
		options.Password = password
	}
	options.Timeout = waitTimeout / 2
	forPages, err := client.New(options)
	if err != nil {
		return nil, err
	}
	options.Timeout = decodingTimeout
	forRecords, err := client.New(options)
	if err != nil {
		return nil, err
	}
	return &pages.Schemas{Client: forPages, Serde: cache.NewSerde(forRecords), SharedLogin: !r.Own}, nil
}

func (r *Registry) close() {
	if r != nil {
		(&http.Client{Transport: r.Transport}).CloseIdleConnections()
	}
}
