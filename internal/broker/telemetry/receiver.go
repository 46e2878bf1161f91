package telemetry

import (
	"container/list"
	"errors"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/clock"
	"gregor/internal/base/memory"
	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
)

// maxKeptBytes limits the memory for all clients together. Above the limit, the least recently seen
// clients are evicted.
const maxKeptBytes = 64 << 20

// Receiver tracks the clients that push metrics to one broker. Its zero value has no subscriptions.
// It is safe for concurrent use.
type Receiver struct {
	// Clock is the source of every nowMs argument: callers must pass Clock.MonotonicMs().
	Clock clock.Clock

	mu            sync.Mutex
	subscriptions []Subscription
	version       int // incremented whenever subscriptions changes
	instances     map[metadata.UUID]*list.Element
	byAge         list.List // *instance values, least recently seen first
	bytes         int
}

// Push contains the metrics that a client has most recently sent with PushTelemetry.
type Push struct {
	Client
	TimeMs  int64
	Metrics []byte // OpenTelemetry's MetricsData, not compressed; sums are cumulative
}

type instance struct {
	Push
	demand
	// demandVersion is Receiver.version+1 at the time when this client was last matched against the
	// subscriptions. It is 0 before the first match.
	demandVersion int
	askedMs       int64 // the time of the last accepted GetTelemetrySubscriptions
	lastSeenMs    int64
	mayPush       bool // the next push may come early, because clients randomize the time of their first push
	mustAsk       bool // the client must fetch its subscription again, and is not throttled for that
	terminating   bool
}

func (in *instance) size() int {
	return 1024 + len(in.ID) + len(in.Software) + len(in.Version) + len(in.Principal) + cap(in.Metrics)
}

func (in *instance) isExpired(nowMs int64) bool {
	return nowMs-in.lastSeenMs > max(60_000, 3*int64(in.intervalMs))
}

// Subscribe replaces the subscriptions. A client learns of the change with its next request.
func (r *Receiver) Subscribe(all []Subscription) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.subscriptions = all
	r.version++
}

// HasSubscriptions reports whether any subscription exists, even if it selects no metrics.
func (r *Receiver) HasSubscriptions() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.subscriptions) > 0
}

// lockInstance locks r.mu and returns the state of a client. The caller must unlock r.mu.
//
// If the client is new or the subscriptions have changed, lockInstance first works out which
// subscriptions match the client. It releases the lock while it evaluates their patterns.
func (r *Receiver) lockInstance(c Client, nowMs int64) *instance {
	r.mu.Lock()
	in := r.instance(c, nowMs)
	for in.demandVersion != r.version+1 {
		client, subscriptions, version := in.Client, r.subscriptions, r.version
		r.mu.Unlock()
		o := demandFor(&client, subscriptions)
		r.mu.Lock()
		in = r.instance(c, nowMs) // the client may have been evicted while r.mu was unlocked
		in.demandVersion = version + 1
		if o.id != in.id {
			in.demand = o
			in.mayPush = true
			in.mustAsk = true
		}
	}
	return in
}

// instance evicts expired clients, and returns the state of client c. It creates the state for an
// unknown client, which may have obtained its subscription from another broker. The caller holds
// r.mu.
func (r *Receiver) instance(c Client, nowMs int64) *instance {
	limit := memory.Fit(maxKeptBytes)
	for e := r.byAge.Front(); e != nil && (r.bytes > limit || e.Value.(*instance).isExpired(nowMs)); e = r.byAge.Front() {
		old := r.byAge.Remove(e).(*instance)
		r.bytes -= old.size()
		delete(r.instances, old.Instance)
	}
	if r.instances == nil {
		r.instances = map[metadata.UUID]*list.Element{}
	}
	if r.instances[c.Instance] == nil {
		in := &instance{Push: Push{Client: c}}
		r.instances[c.Instance] = r.byAge.PushBack(in)
		r.bytes += in.size()
	}
	e := r.instances[c.Instance]
	r.byAge.MoveToBack(e)
	in := e.Value.(*instance)
	in.lastSeenMs = nowMs
	return in
}

// Subscriptions answers GetTelemetrySubscriptions.
func (r *Receiver) Subscriptions(c Client, maxBytes int32, nowMs int64) *kmsg.GetTelemetrySubscriptionsResponse {
	in := r.lockInstance(c, nowMs)
	defer r.mu.Unlock()
	if !in.mustAsk && nowMs-max(in.askedMs, in.TimeMs) < int64(in.intervalMs) {
		return &kmsg.GetTelemetrySubscriptionsResponse{ErrorCode: kerr.ThrottlingQuotaExceeded.Code}
	}
	in.askedMs, in.mayPush, in.mustAsk = nowMs, true, false
	// Unlike Kafka, do not ask the client for delta values. Only the latest push is stored, so its
	// sums must be cumulative.
	return &kmsg.GetTelemetrySubscriptionsResponse{
		ClientInstanceID: c.Instance, SubscriptionID: in.id, PushIntervalMillis: in.intervalMs,
		TelemetryMaxBytes: maxBytes, RequestedMetrics: in.metrics,
		AcceptedCompressionTypes: []int8{int8(record.Zstd), int8(record.LZ4), int8(record.Gzip), int8(record.Snappy)},
	}
}

// Receive handles PushTelemetry.
func (r *Receiver) Receive(c Client, req *kmsg.PushTelemetryRequest, maxBytes int32, nowMs int64) *kerr.Error {
	if c.Instance.IsReserved() {
		return kerr.InvalidRequest
	}
	metrics, err := decompress(req, int(maxBytes))
	in := r.lockInstance(c, nowMs)
	defer r.mu.Unlock()
	switch {
	case in.terminating:
		return kerr.InvalidRequest
	case !in.mayPush && !req.Terminating && nowMs-in.TimeMs < int64(in.intervalMs):
		return kerr.ThrottlingQuotaExceeded
	case req.SubscriptionID != in.id:
		err = kerr.UnknownSubscriptionID
	}
	in.TimeMs, in.mayPush, in.terminating = nowMs, false, req.Terminating && err == nil
	in.mustAsk = err == kerr.UnknownSubscriptionID || err == kerr.UnsupportedCompressionType
	if err == nil && len(in.metrics) > 0 {
		r.bytes += cap(metrics) - cap(in.Metrics)
		in.Metrics = metrics
	}
	return err
}

func decompress(req *kmsg.PushTelemetryRequest, maxBytes int) ([]byte, *kerr.Error) {
	codec := record.Codec(req.CompressionType)
	switch {
	case !codec.Valid():
		return nil, kerr.UnsupportedCompressionType
	case len(req.Metrics) > maxBytes:
		return nil, kerr.TelemetryTooLarge
	case len(req.Metrics) == 0:
		return nil, nil
	}
	switch metrics, err := record.Decompress(codec, req.Metrics, maxBytes); {
	case errors.Is(err, record.ErrTooLarge):
		return nil, kerr.TelemetryTooLarge
	case err != nil:
		return nil, kerr.InvalidRecord
	default:
		return metrics, nil
	}
}

// Latest returns the latest push of each client that has not expired. The caller must not modify
// the metrics.
func (r *Receiver) Latest(nowMs int64) (all []Push) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for e := r.byAge.Front(); e != nil; e = e.Next() {
		if in := e.Value.(*instance); len(in.Metrics) > 0 && !in.isExpired(nowMs) {
			all = append(all, in.Push)
		}
	}
	return all
}
