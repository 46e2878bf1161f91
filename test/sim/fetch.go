package sim

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"time"

	"gregor/internal/broker/fetch"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetchServer stands in for a broker's server: it provides package fetch with requests, workers and
// timers.
type fetchServer struct {
	p        *process
	service  *fetch.Service
	requests int             // the number of requests received so far
	resumed  []*fetchRequest // the requests whose long polls ended in this step
}

func newFetchServer(p *process) *fetchServer {
	s := &fetchServer{p: p}
	s.service = fetch.New(fetch.Options{
		Replicas:     p.repl,
		SessionSlots: 1000,
		Now:          p.n.now,
		AfterFunc:    s.afterFunc,
		SessionID:    func() int32 { return p.n.c.w.rnd.Int32N(math.MaxInt32) },
		Logger:       p.n.c.w.logger(p.n.id),
	})
	return s
}

// serve answers a request, either immediately or when its long poll ends. It returns the request's
// state for a Fetch, and nil for any other request.
func (s *fetchServer) serve(conn *remote, req kmsg.Request, reply func(kmsg.Response)) *fetchRequest {
	body, isFetch := req.(*kmsg.FetchRequest)
	if !isFetch {
		if conn.onOtherRequest != nil {
			conn.onOtherRequest()
		}
		reply(s.p.repl.Serve(req))
		return nil
	}
	if body.SessionEpoch == 0 && s.p.n.c.w.chance(0.1) { // as Apache Kafka does if it has no room for a session
		body.SessionEpoch = -1
	}
	if body.SessionEpoch == 0 && s.p.n.c.w.chance(0.1) { // as a leader does that knows no streams
		body.UnknownTags = kmsg.Tags{}
	}
	s.requests++
	r := &fetchRequest{s: s, conn: conn, number: s.requests, reply: reply}
	s.service.Serve(new(fetch.Call), r, body)
	return r
}

// runWorkers schedules the fetches whose long poll ended during the last simulation step, in their
// order of arrival. Each runs after a delay, during which more requests may arrive.
func (s *fetchServer) runWorkers() {
	resumed := s.resumed
	s.resumed = nil
	slices.SortFunc(resumed, func(a, b *fetchRequest) int { return cmp.Compare(a.number, b.number) })
	for _, r := range resumed {
		s.p.after(s.p.delay(), "long poll ended", r.task.Run)
	}
}

// timer implements [fetch.Timer] on the clock of a process.
type timer struct{ over bool }

func (s *fetchServer) afterFunc(d time.Duration, f func()) fetch.Timer {
	t := &timer{}
	s.p.after(d, "long poll over", func() {
		if t.Stop() {
			f()
		}
	})
	return t
}

// Stop implements [fetch.Timer].
func (t *timer) Stop() bool {
	inTime := !t.over
	t.over = true
	return inTime
}

// fetchRequest implements [fetch.Request] for a sender who may do everything.
type fetchRequest struct {
	s       *fetchServer
	conn    *remote
	number  int
	reply   func(kmsg.Response)
	task    fetch.Task
	onClose func() // nil unless the request is waiting
	ended   bool
}

func (r *fetchRequest) Listener() string                    { return "PLAINTEXT" }
func (r *fetchRequest) MayReplicate() bool                  { return true }
func (r *fetchRequest) MayRead(bool, string, [16]byte) bool { return true }
func (r *fetchRequest) Access() fetch.Access                { return fetch.Access{} }
func (r *fetchRequest) MaxBytes(bool) int                   { return math.MaxInt32 }
func (r *fetchRequest) Throttle(bool, int) (int32, bool)    { return 0, true }
func (r *fetchRequest) AddLeaders(*wire.FetchResponse)      {}
func (r *fetchRequest) Ahead() int                          { return 0 }
func (r *fetchRequest) AwaitTurn()                          {}
func (r *fetchRequest) RestartTiming()                      {}
func (r *fetchRequest) OnOtherRequest(f func())             { r.conn.onOtherRequest = f }
func (r *fetchRequest) Release()                            {}
func (r *fetchRequest) AllowBlocking()                      {}
func (r *fetchRequest) OnEnd(closed, _ func())              { r.onClose = closed }

// Connection returns the same connection number for all requests. The leader therefore cannot
// recognize a delayed fetch from an older connection, and accepts its offset.
func (r *fetchRequest) Connection() uint64     { return 0 }
func (r *fetchRequest) DropConn(reason string) { r.fail(reason) }

func (r *fetchRequest) Resume(t fetch.Task) bool {
	r.task = t
	r.s.resumed = append(r.s.resumed, r)
	return true
}

// connectionClosed tells a waiting request that its sender is gone.
func (r *fetchRequest) connectionClosed() {
	if r.onClose != nil {
		r.onClose()
	}
}

func (r *fetchRequest) Drop() {
	if r.ended {
		r.fail("it is ended twice")
	}
	r.ended = true
	r.onClose = nil
}

// ReplyFetch encodes the response as a connection does, and decodes it as the receiver does.
func (r *fetchRequest) ReplyFetch(sent *wire.FetchResponse) {
	r.Drop()
	_, head, parts := sent.Append(nil, 0)
	frame := bytes.NewBuffer(slices.Clone(head))
	for _, part := range parts {
		if _, err := part.Range.WriteTo(frame); err != nil {
			r.fail(err)
		}
		part.Range.Close()
		frame.Write(part.After)
	}
	const header = 4 + 4 + 1 // the size, the correlation id, and no tags
	resp := kmsg.NewPtrFetchResponse()
	resp.Version = sent.Version
	if err := resp.ReadFrom(frame.Bytes()[header:]); err != nil {
		r.fail(err)
	}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			if p.ErrorCode == kerr.UnknownServerError.Code {
				r.fail(kerr.UnknownServerError)
			}
		}
	}
	r.reply(resp)
}

func (r *fetchRequest) fail(why any) {
	r.s.p.n.c.w.failf("node %d: a Fetch request: %v", r.s.p.n.id, why)
}
