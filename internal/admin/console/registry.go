package console

import (
	"net/http"
	"time"

	"gregor/internal/admin/console/pages"
	"gregor/internal/registry/client"
	"gregor/internal/registry/serde"
)

// decodingTimeout is how long a registry that does not answer holds up a page of records.
const decodingTimeout = 1500 * time.Millisecond

// schemaCacheBytes is the memory for the parsed schemas of all sessions.
const schemaCacheBytes = 64 << 20

// Registry says how the console reaches a schema registry. All of it comes from the broker's settings, and nothing from a browser.
type Registry struct {
	client.Options
	// Own says that it is the registry of this broker. Only that gets the names and passwords of the sessions.
	Own bool
}

// forUser returns the clients of one session; nil if r is. Sessions share only the room in the cache, and connections, which carry no login.
func (r *Registry) forUser(user, password string, cache *serde.Cache) (*pages.Schemas, error) {
	if r == nil {
		return nil, nil
	}
	options := r.Options
	if r.Own {
		options.User = user
		options.Password = password
	}
	options.Timeout = patience / 2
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
