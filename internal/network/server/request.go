package server

import (
	"time"

	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Request is one request on a connection. Its handler must end it exactly once, with one of the
// Reply functions, Drop or DropConn, at once or later, from any goroutine.
//
// If the API is pooled (Produce, Fetch), Body is valid only until the handler returns or ends the
// request: its strings and byte slices lie in a buffer that is reused. Handlers of other APIs may
// keep the contents of Body.
type Request struct {
	Key, Version  int16
	CorrelationID int32
	ClientID      string
	Conn          *Conn
	Body          kmsg.Request

	frame        wire.Frame
	pooled       bool
	fromFollower bool          // see CountFetch
	began        time.Duration // start time if the request is sampled for metrics, otherwise 0
	slot         slotID        // the request's position in the reply queue
	work         *workTimer    // nil if the request's time is not charged to a quota
	// Amend, if not nil, modifies the response before Reply sends it. The broker uses it to apply
	// the results of authorization.
	Amend func(kmsg.Response)
	// Observe, if not nil, is called once when the request ends, even if the client has
	// disconnected. It receives the complete response, or nil if there is none, and must not block.
	// If it returns a wait function, Reply runs that function on a worker before sending the
	// response.
	Observe func(kmsg.Response) (wait func())
	// MayBlock allows the goroutine that ends the request to write the response itself, which can
	// block until the client reads.
	MayBlock bool
}

// Reply sends resp after the responses to all earlier requests, in the version of the request. The
// caller must not change resp afterwards. An error message that is too long for the protocol is
// truncated. If another string is too long, Reply closes the connection.
func (r *Request) Reply(resp kmsg.Response) {
	if r.Amend != nil {
		r.Amend(resp)
	}
	wait := r.observe(resp)
	r.throttle(resp)
	resp.SetVersion(r.Version)
	if wait == nil {
		r.replyAs(resp)
		return
	}
	isStarted := r.Conn.server.Start(func() {
		wait()
		r.replyAs(resp)
	})
	if !isStarted { // the server is closed
		r.Drop()
	}
}

// ReplyAndClose is like Reply, but then closes the connection. It must be called on the handler's
// goroutine.
func (r *Request) ReplyAndClose(resp kmsg.Response) {
	r.Conn.dismissed = true
	r.Reply(resp)
}

func (r *Request) observe(resp kmsg.Response) (wait func()) {
	observe := r.Observe
	if observe == nil {
		return nil
	}
	r.Observe = nil
	return observe(resp)
}

// replyAs sends the response in the version that resp already has.
func (r *Request) replyAs(resp kmsg.Response) {
	r.Conn.server.stats.codes.count(resp, r.errorCounts())
	buf := r.Conn.server.pool.Get(wire.UsualSize(resp))[:0]
	buf = wire.AppendResponse(buf, r.CorrelationID, resp)
	if buf == nil {
		err := wire.TooLong(resp)
		r.Conn.server.log.Warn("closing a connection because a response cannot be sent",
			"address", r.Conn.ClientHost(), "error", err.Error())
		r.DropConn(err.Error())
		return
	}
	r.finish(outgoing{buf: buf, head: buf})
}

// ReplyProduce is like Reply, but uses an encoder for Produce responses that allocates less than
// kmsg's.
func (r *Request) ReplyProduce(resp *kmsg.ProduceResponse) {
	r.errorCounts().addProduce(resp)
	resp.Version = r.Version
	resp.ThrottleMillis = r.throttled(resp.ThrottleMillis)
	buf := wire.AppendProduceResponse(r.Conn.server.pool.Get(1 << 10)[:0], r.CorrelationID, resp)
	r.finish(outgoing{buf: buf, head: buf})
}

// inlineRecords is the size up to which the records of a Fetch response are copied into memory
// instead of sent with sendfile.
const inlineRecords = 8 << 10

// ReplyFetch sends a response whose records are ranges of files.
func (r *Request) ReplyFetch(resp *wire.FetchResponse) {
	r.errorCounts().addFetch(resp)
	r.Conn.server.recordStage(&r.fetchStats().Answered, r.began)
	pool := &r.Conn.server.pool
	resp.ThrottleMs = r.throttled(resp.ThrottleMs)
	all, head, parts := resp.Encode(pool, r.CorrelationID)
	out := outgoing{buf: all, head: head, parts: parts}
	if len(parts) > 0 {
		small, err := wire.Inline(head, parts, inlineRecords, pool.Get)
		if err != nil {
			out.free(pool)
			r.DropConn("records cannot be read: " + err.Error())
			return
		}
		if small != nil {
			out.free(pool)
			out = outgoing{buf: small, head: small}
		}
	}
	r.finish(out)
}

// OnEnd registers functions for a request that is not answered yet: closed is called once if the
// connection closes, draining once if the server shuts down. If that has already happened, OnEnd
// calls the function at once. The functions must not block, and either may be nil. The handler must
// still end the request.
func (r *Request) OnEnd(closed, draining func()) { r.Conn.replies.onEnd(r.slot, closed, draining) }

// OnClose calls f once if the connection closes before the request is answered, or at once if it is
// already closed. f must not block. The handler must still end the request.
func (r *Request) OnClose(f func()) { r.Conn.replies.onEnd(r.slot, f, nil) }

// OnOtherRequest calls f whenever a request with another API key arrives on the connection. That
// request's response must wait for the earlier ones, so f should make them finish. f replaces an
// earlier function, and must not block. Only the handler may call OnOtherRequest.
func (r *Request) OnOtherRequest(f func()) {
	r.Conn.waitingKey = r.Key
	r.Conn.hurryWaiting = f
}

// RestartTiming makes the metrics measure the request's time from now. It is for a request that was
// sent in advance, and has only waited for its turn so far.
func (r *Request) RestartTiming() {
	if r.began != 0 {
		r.began = time.Since(r.Conn.server.began)
	}
}

// Ahead returns how many responses are queued before this request's response, not counting
// responses that are already being written.
func (r *Request) Ahead() int { return r.Conn.replies.ahead(r.slot) }

// AwaitTurn blocks until the responses to all earlier requests of the connection are sent, or the
// connection is closed. Call it on a worker, or through HoldConn.
func (r *Request) AwaitTurn() { r.Conn.replies.awaitTurn(r.slot) }

// Drop ends a request that gets no response (Produce with acks=0).
func (r *Request) Drop() { r.finish(outgoing{}) }

// DropConn ends a request by closing its connection. Use it in the cases where Kafka closes the
// connection instead of responding.
func (r *Request) DropConn(reason string) {
	r.Conn.close(reason)
	r.finish(outgoing{})
}

// Park is for a request that may have to wait a long time. It returns the body, and stops counting
// the request against the server's memory limit. Otherwise waiting requests could use up that
// limit, and keep other clients from sending.
func (r *Request) Park() kmsg.Request {
	body := r.Body
	r.Body = nil
	r.Release()
	return body
}

// HoldConn runs a function that blocks, and reads no further request from the connection until it
// returns. Use it only for rare, short waits in a handler that must finish before later requests
// start. Earlier requests are still answered, and the time is not charged to a quota.
//
// Only the handler may call HoldConn, and only while no other goroutine can end the request.
func (r *Request) HoldConn(wait func()) {
	r.Conn.flush()
	began := time.Now()
	wait()
	if r.work != nil {
		r.work.began = r.work.began.Add(time.Since(began))
	}
}

// Size returns the length of the request in bytes, without its length prefix. It is 0 after
// Release.
func (r *Request) Size() int { return len(r.frame.Bytes) }

// Release releases the request's memory. A handler may call it before it ends the request, if it no
// longer needs Body.
func (r *Request) Release() {
	if r.pooled {
		r.frame.Release()
	} else {
		r.frame.Abandon()
	}
}

// Recycle is like Release, but lets the buffer be reused although the API is not [API.Pooled].
// Nothing may point into the request any more.
func (r *Request) Recycle() { r.frame.Release() }

// ReadInner decodes a request that is embedded in r, as in an Envelope, and charges its memory to
// r.
func (r *Request) ReadInner(api *API, h wire.RequestHeader, body []byte) (kmsg.Request, error) {
	return r.Conn.decode(api, h, body, &r.frame)
}

// refuseVersion answers an ApiVersions request of an unknown version. The response has version 0
// and contains the supported versions of ApiVersions, so that the client can retry (KIP-511).
func (r *Request) refuseVersion(api *API) {
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.ErrorCode = kerr.UnsupportedVersion.Code
	k := kmsg.NewApiVersionsResponseApiKey()
	k.ApiKey, k.MinVersion, k.MaxVersion = int16(api.Key), api.Min, api.Max
	resp.ApiKeys = append(resp.ApiKeys, k)
	resp.SetVersion(0)
	r.replyAs(resp)
}

// finish passes the response to the connection's queue, and releases the request's memory. If the
// response is next in order and no other goroutine will write it, finish starts the write: on this
// goroutine if r.MayBlock is set, and otherwise on a worker.
func (r *Request) finish(out outgoing) {
	r.observe(nil)
	s := r.Conn.server
	if r.began != 0 {
		s.recordStage(&s.stats.of(r.Key).Answered, r.began)
		if !r.pooled {
			s.stats.Responses.Add(1)
			s.stats.Sent.Add(int64(len(out.head)))
		}
	}
	r.Release()
	kept, write := r.Conn.replies.finish(r.slot, out)
	switch {
	case !kept:
		out.free(&r.Conn.server.pool)
	case write && r.MayBlock:
		r.Conn.write()
	case write && !r.Conn.server.Do(r.Conn):
		// The server has closed, so no worker can run the write. Run it here instead. It does not
		// block, because the connection is closed: it only records that no goroutine is writing any
		// more.
		r.Conn.write()
	}
}
