package source

import (
	"slices"
	"time"

	"gregor/internal/mirror"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// witnessEvery is the least time between two checks of the usual broker.
const witnessEvery = 10 * time.Second

// askWitnesses checks the list of brokers that the usual broker has sent. It does not wait.
//
// A broker that is cut off from its controller goes on answering with its old metadata, in which it
// still leads its partitions. A mirror that asked only that broker would see no new record, and no
// lag. But the other brokers soon stop listing it. So if another broker lacks one of the list, that
// broker becomes the usual one. That does not lead back to the stale broker, because only listed
// brokers are asked.
//
// The id of the usual broker is unknown, so two brokers are asked. All take turns, because several
// may be cut off together.
func (c *Cluster) askWitnesses(listed []int32) {
	c.mu.Lock()
	isDue := len(listed) > 1 && time.Since(c.witnessesAskedAt) >= witnessEvery
	first := c.witnessesAsked
	if isDue {
		c.witnessesAskedAt = time.Now()
		c.witnessesAsked += 2
	}
	c.mu.Unlock()
	if !isDue {
		return
	}
	listed = slices.Clone(listed)
	for i := range 2 {
		witness := listed[(first+i)%len(listed)]
		c.links.Send(witness, request.NewMetadata(), func(resp kmsg.Response, err error) {
			if err == nil {
				c.hearWitness(witness, resp.(*kmsg.MetadataResponse), listed)
			}
		})
	}
}

// hearWitness makes the witness the usual broker, if it lacks one of the listed brokers.
func (c *Cluster) hearWitness(witness int32, resp *kmsg.MetadataResponse, listed []int32) {
	theirs := map[int32]string{}
	for _, b := range resp.Brokers {
		theirs[b.NodeID] = addressOf(b)
	}
	addr := theirs[witness]
	if addr == "" || !slices.ContainsFunc(listed, func(id int32) bool { return theirs[id] == "" }) {
		return
	}
	c.mu.Lock()
	c.usual = addr
	c.mu.Unlock()
	c.links.Hangup(mirror.AnyBroker)
}
