package server

import (
	"context"
	"slices"

	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// API is one row of a [Table]: a request type, its versions, and the function that answers it.
type API struct {
	Key      kmsg.Key
	Min, Max int16 // the range of supported versions
	// Old is set if the versions below Min are served too, unless old.clients.enable is false.
	// Apache Kafka 4 has removed these versions (KIP-896).
	Old bool
	// Serve answers a request, at once or later. It must not block for long, because the next
	// requests of the connection wait. ctx ends with the connection.
	Serve func(ctx context.Context, r *Request)
	// Pooled is set if the request's buffer is reused after the request ends. Strings in the
	// decoded body point into that buffer, so the handler must not retain them. Only Produce and
	// Fetch set Pooled.
	Pooled bool
	// Parks is set if a request may wait for other clients, as JoinGroup does. A shutdown does not
	// wait for such a request.
	Parks bool
	// Internode is set if only other nodes send the request. A connection that has sent such a
	// request is never muted by a quota.
	Internode bool
	// Enveloped is set if a controller accepts the request inside an Envelope (KIP-590).
	Enveloped bool
	// BeforeReady reports whether a request may be served before the server is ready. If it is nil,
	// all requests of this API wait.
	BeforeReady func(kmsg.Request) bool
	// New returns an empty request to decode into, which may be a [SelfDecoder]. If New is nil,
	// kmsg's type for Key is used.
	New func() kmsg.Request
	// Private is set if the API is not part of Kafka's protocol. ApiVersions does not list it. The
	// server cannot validate the array lengths of a private request, so the decoder must itself
	// limit its allocations to a multiple of the input size.
	Private bool
}

// SelfDecoder is a request that decodes itself and holds its own [Request], so that the server
// allocates nothing for it.
type SelfDecoder interface {
	kmsg.Request
	// Decode decodes body, and charges the memory of the decoded request to frame, so that it
	// counts against queued.max.request.bytes.
	Decode(body []byte, frame *wire.Frame) error
	// Carrier returns a [Request] that is stored inside the SelfDecoder, so that the server need
	// not allocate one. The server sets its Body to the SelfDecoder.
	Carrier() *Request
}

// Always returns true. Use it as [API.BeforeReady] for requests that are served even before the
// server is ready.
func Always(kmsg.Request) bool { return true }

func (a *API) request() kmsg.Request {
	if a.New != nil {
		return a.New()
	}
	return a.Key.Request()
}

// Serves reports whether version is in the API's supported range.
func (a *API) Serves(version int16) bool { return version >= a.Min && version <= a.Max }

// IsOld reports whether version is served only for old clients.
func (a *API) IsOld(version int16) bool { return a.Old && version >= 0 && version < a.Min }

// Table finds an API by its key.
type Table struct {
	public  []API // Kafka's APIs, sorted by key
	byKey   []*API
	private map[int16]*API
}

// NewTable returns a table of the given APIs, whose keys must be distinct.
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

// Find returns the API with the given key, or nil.
func (t *Table) Find(key int16) *API {
	if key >= 0 && int(key) < len(t.byKey) {
		return t.byKey[key]
	}
	return t.private[key]
}
