package replica

import (
	"gregor/internal/network/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// NewPeerRemote returns a Remote that uses a connection to another node.
func NewPeerRemote(c *peer.Conn) Remote { return peerRemote{c} }

type peerRemote struct{ c *peer.Conn }

func (r peerRemote) SendFetch(req *kmsg.FetchRequest, done func(*kmsg.FetchResponse, func(), error)) {
	if wait := IdleWait(req); wait > 0 && r.c.RenewsWithin(wait) {
		SetIdleWait(req, 0) // the login would wait behind this poll, and the next fetch behind the login
	}
	r.c.SendFetch(req, func(f *peer.Fetched, err error) {
		if err != nil {
			done(nil, nil, err)
			return
		}
		done(f.FetchResponse, f.Release, nil)
	})
}

func (r peerRemote) Send(req kmsg.Request, done func(kmsg.Response, error)) { r.c.Send(req, done) }

func (r peerRemote) LacksTiering() bool { return r.c.LacksTiering() }

func (r peerRemote) Close() { r.c.Close() }
