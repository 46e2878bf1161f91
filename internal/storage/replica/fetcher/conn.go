package fetcher

import (
	"gregor/internal/network/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Conn is a connection to another broker's inter-broker listener. Requests are sent, and responses
// arrive, in the order of the calls.
//
// Each request has a callback, which is called exactly once, on any goroutine, and must return
// quickly. The callback gets an error if the connection breaks.
type Conn interface {
	// SendFetch sends a Fetch, and passes the result to done. It does not retain req. After a
	// success, the caller must call release exactly once, and must not use the records afterwards.
	// After an error, release is nil.
	SendFetch(req *kmsg.FetchRequest, done func(resp *kmsg.FetchResponse, release func(), err error))
	// Send sends any other request.
	Send(req kmsg.Request, done func(kmsg.Response, error))
	Close()
}

// NewPeerConn returns a Conn that uses a connection to another node.
func NewPeerConn(c *peer.Conn) Conn { return peerConn{c} }

type peerConn struct{ *peer.Conn }

func (c peerConn) SendFetch(req *kmsg.FetchRequest, done func(*kmsg.FetchResponse, func(), error)) {
	if c.RenewsWithin(maxIdleWait) && IdleWait(req) > 0 {
		// This fetch allows an idle leader to hold it for longer than MaxWaitMillis. Turn that off,
		// because the connection must soon reauthenticate. Reauthentication has to wait for the
		// response, and would delay the next fetch.
		SetIdleWait(req, 0)
	}
	c.Conn.SendFetch(req, func(f *peer.Fetched, err error) {
		if err != nil {
			done(nil, nil, err)
			return
		}
		done(f.FetchResponse, f.Release, nil)
	})
}
