package fetch

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"gregor/internal/broker/convert"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OldRequest is a Fetch request whose records must be converted.
type OldRequest interface {
	Request
	// HoldConn runs wait, and reads no further request of the connection meanwhile.
	HoldConn(wait func())
	// Client describes the connection to the converter.
	Client() convert.Client
	// CountConversion charges processing time and size bytes of records to the client's quotas, and
	// returns the throttle time.
	CountConversion(took time.Duration, size int) (throttleMs int32)
}

// NeedsMessages reports whether the sender of a request can read only message format 0 or 1.
func NeedsMessages(body *kmsg.FetchRequest) bool { return body.Version < versionBatches }

// NeedsOldCommits reports whether a request reads __consumer_offsets in a version so old that its
// sender cannot know the current encoding of committed offsets.
func NeedsOldCommits(body *kmsg.FetchRequest) bool {
	return body.Version < versionSessions && body.ReplicaID < 0 &&
		slices.ContainsFunc(body.Topics, func(t kmsg.FetchRequestTopic) bool { return t.Topic == ident.OffsetsTopic })
}

// oldCall is the additional state of a Call whose records are converted.
type oldCall struct {
	call    *Call
	request OldRequest
	client  convert.Client
}

// ServeOld is like Serve, but converts the records. A conversion may have to wait, so all reads of
// the request run on a worker.
func (s *Service) ServeOld(c *Call, r OldRequest, body *kmsg.FetchRequest) {
	c.init(s, r, body)
	switch {
	case body.IsolationLevel < 0 || body.IsolationLevel > 1:
		r.ReplyFetch(unknownIsolation(body))
		return
	case c.follower != nil: // converted records are no copy of the log
		r.ReplyFetch(failAll(body, kerr.UnsupportedVersion))
		return
	}
	c.old = &oldCall{call: c, request: r, client: r.Client()}
	c.maxBytes = min(c.maxBytes, convert.MaxResponseBytes)
	c.minBytes = min(c.minBytes, int64(c.maxBytes))
	c.gather(body, nil)
	c.authorize()
	c.moveUnknownLast()
	r.Release()
	// Each request that waits for its turn has a goroutine, so a connection may have only a few.
	if r.Ahead() >= maxWaitingPerConnection {
		r.HoldConn(r.AwaitTurn)
	}
	if !r.Resume(c.old) {
		r.Drop()
	}
}

// Run implements [Task]. It reads only when the response can be sent next. So a connection has the
// converted records of at most one response in memory, however many requests it sends at once.
func (o *oldCall) Run() {
	o.request.AwaitTurn()
	o.request.AllowBlocking()
	// A client above its quota gets no records, so none are converted for it.
	if throttleMs, send := o.request.Throttle(false, 0); !send {
		defer o.call.releaseParts()
		resp := o.call.emptyResponse()
		resp.ThrottleMs = throttleMs
		o.request.ReplyFetch(resp)
		return
	}
	found := o.call.read()
	o.call.replyOrWait(&found)
}

// firstPart returns the index of the part that is read first. It is random if the response may be
// full at a limit that the client does not know: any limit before KIP-74, and later those of the
// converter. The client may always name its partitions in the same order, and a backlog in the
// first ones would then starve the others.
func (c *Call) firstPart() int {
	if c.old == nil || len(c.parts) < 2 || c.version >= versionSoftLimits && !c.converterMayLimit() {
		return 0
	}
	return rand.IntN(len(c.parts))
}

func (c *Call) converterMayLimit() bool {
	stored := int64(0)
	for i := range c.parts {
		if p := &c.parts[i]; p.replica != nil {
			stored += min(p.replica.Available(&p.options), int64(p.options.MaxBytes))
		}
	}
	mayFill := c.maxBytes == convert.MaxResponseBytes && stored*convert.MaxGrowth > convert.MaxResponseBytes
	return mayFill || c.service.Converter.IsTight()
}

// read is like [replica.Partition.Read], but returns converted records.
func (o *oldCall) read(p *part, options replica.ReadOptions, found *readResult) (replica.ReadResult, error) {
	version, config := o.call.version, p.replica.Config()
	target := convert.Target{
		MaxBytes:   options.MaxBytes,
		HardLimit:  math.MaxInt,
		OldCommits: p.key.Topic == ident.OffsetsTopic,
		BytesAhead: found.size,
	}
	switch {
	case version >= versionBatches && !target.OldCommits:
		return p.replica.Read(options)
	case version >= versionBatches:
		target.Magic = record.Magic
	case config.Log.CompressionType == "zstd":
		return replica.ReadResult{}, kerr.UnsupportedCompressionType
	case config.NoDownConversion:
		return replica.ReadResult{}, kerr.UnsupportedVersion
	case version >= versionTimestamps:
		target.Magic = 1
	}
	if version < versionSoftLimits {
		target.HardLimit = p.options.MaxBytes
		options.AtLeastOne = options.MaxBytes > 0
	}
	return o.readAs(target, p, options, found)
}

// readAs reads until it has something to send, or has reached the end of the partition.
//
// The old formats cannot express transaction markers, nor batches that compaction has emptied. The
// client thus cannot move past such batches, and would ask for them for ever. So readAs skips them,
// and moves the part's offset, at which a long poll then waits.
func (o *oldCall) readAs(target convert.Target, p *part, options replica.ReadOptions, found *readResult) (replica.ReadResult, error) {
	converter := o.call.service.Converter
	options.MaxBytes = min(options.MaxBytes, converter.ReadBytes())
	gap := startOfGap(p.replica, options.Offset)
	if target.Magic != record.Magic {
		options.Offset = o.call.service.gaps.skip(gap)
	}
	for {
		p.options.Offset = options.Offset
		result, err := p.replica.Read(options)
		if err != nil || result.Slice.Len() == 0 {
			return result, err
		}
		stored := result.Slice
		cannotGrow := stored.InOldSegment()
		target.Offset = options.Offset
		converted, err := converter.Down(&o.client, stored, target)
		stored.Close()
		if errors.Is(err, convert.ErrRead) {
			err = fmt.Errorf("%w: %w", replica.ErrStorage, err)
		}
		if err != nil {
			return replica.ReadResult{}, err
		}
		result.Slice = log.SliceOf(converted.Bytes, converted.Release)
		if len(converted.Bytes) > 0 || converted.SkipTo <= options.Offset {
			found.ready = found.ready || cannotGrow
			return result, nil
		}
		options.Offset = converted.SkipTo
		o.call.service.gaps.add(gap, converted.SkipTo)
	}
}
