package source

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"gregor/internal/mirror"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// witnessEvery is the least time between two checks of the informant.
	witnessEvery = 10 * time.Second
	// mostSpares is low, because each spare delays a request if the source has moved to new
	// addresses.
	mostSpares = 2
)

// informant is the broker that gets the requests which any broker can answer.
//
// A broker that is cut off from its controller goes on answering with its old metadata. A mirror
// that asked only that broker would miss new topics, and with Apache Kafka also new leaders and
// their records, and would show no lag. But the other brokers soon stop listing such a broker, and
// gregor also leaves itself out. So a listed broker, the witness, becomes the informant if the
// informant is not listed, or lists a broker that the witness lacks. That does not lead back to the
// stale broker, because an informant that is up to date does not list it.
type informant struct {
	mu sync.Mutex
	// id is AnyBroker until a witness has answered, and after the spares have failed too. The
	// bootstrap addresses are then used, which may lead to a stale broker.
	id int32
	// spares take over when the informant fails. It has listed them as a witness.
	spares []int32
	// witnesses counts those that were asked, the last ones at askedAt.
	witnesses int
	askedAt   time.Time
}

// askInformant sends a request to the informant, or to its successor if the informant fails.
func (c *Cluster) askInformant(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	in := &c.informant
	in.mu.Lock()
	id := in.id
	in.mu.Unlock()
	resp, err := c.links.To(id).Request(ctx, req)
	if err == nil || id == mirror.AnyBroker || IsUnsupported(err) || errors.Is(ctx.Err(), context.Canceled) {
		return resp, err
	}
	return c.links.To(in.replace(id)).Request(ctx, req)
}

// replace returns the successor of an informant that has failed.
func (in *informant) replace(failed int32) int32 {
	in.mu.Lock()
	defer in.mu.Unlock()
	switch {
	case in.id != failed: // Another request has failed first.
	case len(in.spares) == 0:
		in.id = mirror.AnyBroker
	default:
		in.id, in.spares = in.spares[0], in.spares[1:]
	}
	return in.id
}

// askWitnesses checks the list of brokers that the informant has sent. It does not wait.
func (c *Cluster) askWitnesses(listed []int32) {
	listed = slices.Clone(listed)
	for _, witness := range c.informant.nextWitnesses(listed, time.Now()) {
		c.links.Send(witness, request.NewMetadata(), func(resp kmsg.Response, err error) {
			if err == nil {
				c.informant.hear(witness, brokersOf(resp.(*kmsg.MetadataResponse)), listed)
			}
		})
	}
}

// nextWitnesses returns the brokers to ask now. They are two, because one may be the informant. All
// take turns, because several may be cut off together.
func (in *informant) nextWitnesses(listed []int32, now time.Time) (witnesses []int32) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if now.Sub(in.askedAt) < witnessEvery {
		return nil
	}
	in.askedAt = now
	for range min(2, len(listed)) {
		witnesses = append(witnesses, listed[in.witnesses%len(listed)])
		in.witnesses++
	}
	return witnesses
}

// hear compares the brokers that a witness lists with those that the informant has listed.
func (in *informant) hear(witness int32, theirs, listed []int32) {
	isMissing := func(id int32) bool { return !slices.Contains(theirs, id) }
	if isMissing(witness) {
		return
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if !slices.Contains(listed, in.id) || slices.ContainsFunc(listed, isMissing) {
		in.id = witness
	}
	if witness == in.id {
		others := slices.DeleteFunc(slices.Clone(theirs), func(id int32) bool { return id == witness })
		in.spares = others[:min(len(others), mostSpares)]
	}
}
