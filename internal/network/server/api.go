package server

import (
	"context"
	"slices"

	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// API is one row of the table: a request type, its versions, and the function that answers it.
type API struct {
	Key      kmsg.Key
	Min, Max int16 // versions
	// Serve answers a request, at once or later. It must not block for long, because the next requests of the
	// connection wait. ctx ends with the connection.
	Serve func(ctx context.Context, r *Request)
	// Pooled says that the request's buffer is reused after the answer. The strings of the body then lie in that buffer
	// and are not copied. Only the data path uses this, because its handlers keep nothing. All other handlers may keep
	// the contents of the body.
	Pooled bool
	// Parks says that a request may wait for other clients. A shutdown does not wait for it.
	Parks bool
	// Internode says that only other nodes send the request. Their connections are never muted.
	Internode bool
	// Enveloped says that a controller takes the request in an Envelope (KIP-590).
	Enveloped bool
	// BeforeReady reports whether a request is answered before the server is ready. nil: none is.
	BeforeReady func(kmsg.Request) bool
	// New returns an empty request. nil: kmsg's request for Key. It may return a [SelfDecoder].
	New func() kmsg.Request
	// Private says that the API is not part of Kafka's protocol. It is not advertised. Its decoder must limit its
	// allocations to a multiple of the bytes that it gets, because their shape is not checked first.
	Private bool
}

// SelfDecoder is a request that decodes itself and holds its own [Request], so that the server allocates nothing for it.
type SelfDecoder interface {
	kmsg.Request
	// Decode reads the body, and charges the frame for the memory that this takes.
	Decode(body []byte, frame *wire.Frame) error
	// Carrier returns the request's own [Request]. The server sets its Body to this request.
	Carrier() *Request
}

// Always is the value of [API.BeforeReady] for requests that never wait until the server is ready.
func Always(kmsg.Request) bool { return true }

func (a *API) request() kmsg.Request {
	if a.New != nil {
		return a.New()
	}
	return a.Key.Request()
}

// Serves reports whether a version is served.
func (a *API) Serves(version int16) bool { return version >= a.Min && version <= a.Max }

// Table finds an API by its key.
type Table struct {
	public  []API // Kafka's APIs, sorted by key
	byKey   []*API
	private map[int16]*API
}

// NewTable makes a table. Each key may occur once.
func NewTable(apis ...API) *Table {
	t := &Table{private: make(map[int16]*API)}
	for _, a := range apis {
		if a.Private {
			t.private[int16(a.Key)] = &a
		} else {
			t.public = append(t.public, a)
		}
	}
	slices.SortFunc(t.public, func(a, b API) int { return int(a.Key) - int(b.Key) })
	for i := range t.public {
		k := int(t.public[i].Key)
		for len(t.byKey) <= k {
			t.byKey = append(t.byKey, nil)
		}
		t.byKey[k] = &t.public[i]
	}
	return t
}

// Public returns Kafka's APIs, sorted by key.
func (t *Table) Public() []API { return t.public }

// Find returns nil if there is no API with this key.
func (t *Table) Find(key int16) *API {
	if key >= 0 && int(key) < len(t.byKey) {
		return t.byKey[key]
	}
	return t.private[key]
}
