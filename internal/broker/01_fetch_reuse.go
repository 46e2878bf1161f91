package broker

import (
	"context"

	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxReusedFetchTopics limits the memory of a decoded Fetch request that is kept for reuse.
const maxReusedFetchTopics = 128

// newFetchBody returns an empty request from the pool, or allocates one if the pool is empty.
func (b *Broker) newFetchBody() kmsg.Request {
	if body, ok := b.fetchBodies.Get().(*kmsg.FetchRequest); ok {
		return body
	}
	return new(kmsg.FetchRequest)
}

// fetchAndReuse serves a Fetch request, and then keeps its decoded body for a later request. A long
// poll does not need the body, because it has copied the positions.
func (b *Broker) fetchAndReuse(ctx context.Context, r *server.Request) {
	body := r.Body.(*kmsg.FetchRequest)
	b.fetch(ctx, r)
	if cap(body.Topics) > maxReusedFetchTopics {
		return
	}
	clear(body.Topics) // the names point into the request's buffer
	*body = kmsg.FetchRequest{Topics: body.Topics[:0]}
	b.fetchBodies.Put(body)
}
