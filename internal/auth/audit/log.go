package audit

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/logging"
)

// Rate limits. They apply separately to each class of event from each principal or address.
const (
	denialsPerMinute = 100  // distinct denials; repeats are only counted
	eventsPerMinute  = 1000 // an event larger than eventBytes counts as several
	eventBytes       = 1 << 10
)

// Log is the audit log of a node. A nil *Log means that auditing is off, and callers must check for
// nil before recording an event.
//
// Any goroutine may record events. The methods that open, flush and close the log must be called
// from one goroutine, and do nothing on a nil *Log.
type Log struct {
	settings    Settings
	log         *slog.Logger
	file, topic *output // each is nil if that destination is not configured
	outputs     []*output
	denials     *logging.Limiter
	rates       *logging.Limiter

	mu       sync.Mutex // ensures that events enter the queues in sequence order
	node     int32
	sequence uint64
	opened   bool
}

// New returns a Log for the settings, or nil if no destination is configured. It does not open the
// destinations.
func New(s Settings, log *slog.Logger) *Log {
	if s.File == "" && s.Topic == "" {
		return nil
	}
	l := &Log{settings: s, log: log}
	if s.File != "" {
		l.file = newOutput("file", log)
		l.outputs = append(l.outputs, l.file)
	}
	if s.Topic != "" {
		l.topic = newOutput("topic", log)
		l.outputs = append(l.outputs, l.topic)
	}
	l.denials = logging.NewLimiter(denialsPerMinute, l.leftOut)
	l.rates = logging.NewLimiter(eventsPerMinute, l.leftOut)
	return l
}

// Topic returns the name of the audit topic, or "" if none is configured.
func (l *Log) Topic() string {
	if l == nil {
		return ""
	}
	return l.settings.Topic
}

// ReportProblems reports failing destinations. Pass it to [health.Board.Watch]. It does nothing on
// a nil *Log.
func (l *Log) ReportProblems(report health.Report) {
	if l == nil {
		return
	}
	for _, o := range l.outputs {
		o.faults.ReportTo(report)
	}
}

// Open opens the audit log file, and records that the node has started. Events for the audit topic
// stay queued until OpenTopic is called. A second call of Open does nothing.
func (l *Log) Open(node int32) error {
	if l == nil || l.opened {
		return nil
	}
	if l.file != nil {
		f, err := openFile(l.settings, l.log)
		if err != nil {
			return fmt.Errorf("audit.log.file cannot be written: %w", err)
		}
		f.faults = &l.file.faults
		l.file.start(node, f)
	}
	l.mu.Lock()
	l.node, l.opened = node, true
	l.mu.Unlock()
	l.note(Start)
	return nil
}

// OpenTopic starts writing events to the audit topic through the given destination, which the Log
// closes when it is done.
func (l *Log) OpenTopic(to Destination) { l.topic.start(l.node, to) }

// Login records a login that has succeeded or failed.
func (l *Log) Login(e Event) {
	e.Type = Login
	h := account{failedLogins, logging.SourceOf("", e.Address)}
	if e.Result == Success {
		// Rate-limit the events for each pair of principal and address. One limit per principal
		// would be too tight, because thousands of an application's clients reconnect when a broker
		// starts.
		h = account{logins, logging.Source{Principal: e.Principal, Address: h.source.Address}}
	}
	l.limited(e, h, laneNames[h.lane])
}

// MayDeny applies the rate limit for denials. It reports whether the caller should record this
// denial with [Log.Denial], and how many occurrences the event represents. See
// [logging.Limiter.Allow].
func (l *Log) MayDeny(source logging.Source, class, text string) (times int, ok bool) {
	return l.denials.Allow(source, class, text)
}

// Denial records a denied request. The caller must first check the rate limit with MayDeny.
func (l *Log) Denial(e Event) {
	e.Type, e.Result = Denial, Denied
	l.add(entry{&e, account{refusals, sourceOf(&e)}, e.clip()})
}

// Console records an action of a user in the web console.
func (l *Log) Console(e Event) {
	e.Type = Console
	if e.Result.Changed() {
		l.limited(e, account{changes, sourceOf(&e)}, "forms of the console")
	} else {
		l.limited(e, account{refusals, sourceOf(&e)}, "refused forms of the console")
	}
}

// Change records a request that changes the cluster. A request with many resources becomes several
// events. Change retains e.Resources.
//
// The frequent argument marks a request that ordinary applications may send all the time. Frequent
// requests and refused requests are rate-limited. They also get a nil Receipt, so that their
// responses do not wait for the audit log's disk.
func (l *Log) Change(e Event, frequent bool) *Receipt {
	receipt := newReceipt(l.outputs[0])
	e.Type = Change
	parts := split(e.Resources)
	omitted := e.Omitted
	for i, part := range parts {
		e.Resources, e.Omitted = part, nil
		if i == 0 {
			e.Omitted = omitted
		}
		if len(parts) > 1 {
			e.Part, e.Parts = i+1, len(parts)
		}
		e.Result = commonResult(part)
		l.change(e, slices.ContainsFunc(part, func(r Resource) bool { return r.Result.Changed() }), frequent, receipt)
	}
	if len(receipt.events) == 0 {
		return nil
	}
	return receipt
}

func (l *Log) change(e Event, made, frequent bool, receipt *Receipt) {
	source := sourceOf(&e)
	switch {
	case !made:
		l.limited(e, account{refusals, source}, "refused "+e.Request)
	case frequent:
		l.limited(e, account{changes, source}, e.Request)
	default:
		l.add(entry{&e, account{changes, source}, e.clip()})
		receipt.include(&e)
	}
}

// split divides a request's resources into parts that each fit into one audit event. If several
// parts are needed, the resources that were changed come first, separate from those that were not.
// Without this order, a client could hide a change: it could name so many refused resources that
// the audit queue overflows.
func split(resources []Resource) (parts [][]Resource) {
	total := 0
	for i := range resources {
		total += resources[i].Size()
	}
	if total <= MaxResourceBytes {
		return [][]Resource{resources}
	}
	for _, changed := range []bool{true, false} {
		room := 0
		for i := range resources {
			r := &resources[i]
			if r.Result.Changed() != changed {
				continue
			}
			if r.Size() > room {
				parts, room = append(parts, nil), MaxResourceBytes
			}
			parts[len(parts)-1] = append(parts[len(parts)-1], *r)
			room -= r.Size()
		}
	}
	return parts
}

func commonResult(resources []Resource) (result Result) {
	for i := range resources {
		if i > 0 && resources[i].Result != result {
			return Mixed
		}
		result = resources[i].Result
	}
	return result
}

func sourceOf(e *Event) logging.Source { return logging.SourceOf(e.Principal, e.Address) }

// limited queues an event, unless the principal or address that caused it has exceeded this
// minute's rate limit for the class of event.
func (l *Log) limited(e Event, h account, class string) {
	size := e.clip()
	if l.rates.Spend(h.source, class, 1+size/eventBytes) {
		l.add(entry{&e, h, size})
	}
}

func (l *Log) note(t Type) {
	e := &Event{Type: t}
	l.add(entry{e, account{lane: notes}, e.clip()})
}

func (l *Log) add(e entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sequence++
	e.event.Time, e.event.Node, e.event.Sequence = Time{time.Now()}, l.node, l.sequence
	for _, o := range l.outputs {
		o.queue.add(e)
	}
}

func (l *Log) leftOut(left logging.LeftOut) {
	for _, o := range l.outputs {
		o.queue.count(dropKey{left.Source, left.Class, tooMany}, left.Excess)
		o.queue.count(dropKey{left.Source, left.Class, repeated}, left.Repeats)
	}
}

// Stopping records that the node is stopping, and briefly waits until the queued events are in the
// audit topic. Call it while the broker can still write to the topic.
func (l *Log) Stopping(ctx context.Context) {
	if l == nil || !l.opened {
		return
	}
	l.denials.Reset()
	l.rates.Reset()
	l.note(Stop)
	if l.topic != nil {
		l.topic.flush(ctx)
	}
}

// CloseTopic flushes the events that are queued for the topic, and closes that destination.
func (l *Log) CloseTopic(ctx context.Context) {
	if l != nil && l.topic != nil {
		l.topic.close(ctx)
	}
}

// Close flushes the queued events, and closes the outputs of the audit log. It waits briefly for
// the flush even if the node's shutdown deadline has passed.
func (l *Log) Close() {
	if l == nil {
		return
	}
	l.denials.Close()
	l.rates.Close()
	for _, o := range l.outputs {
		o.close(context.Background())
		o.logUnwritten()
	}
}

// Stats are the counters of one destination.
type Stats struct {
	Destination string // "file" or "topic"
	Written     int64
	Waiting     int64
	Limited     int64 // events that a rate limit has dropped
	Lost        int64 // events that did not fit into the queue or the destination
}

// Stats returns the counters of each destination.
func (l *Log) Stats() (all []Stats) {
	for _, o := range l.outputs {
		o.queue.mu.Lock()
		s := Stats{Destination: o.name, Waiting: int64(len(o.queue.entries)), Lost: o.queue.dropped}
		o.queue.mu.Unlock()
		s.Written, s.Limited = o.written.Load(), l.denials.Excess()+l.rates.Excess()
		all = append(all, s)
	}
	return all
}
