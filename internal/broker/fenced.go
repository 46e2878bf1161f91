package broker

import (
	"slices"
	"sync/atomic"

	"gregor/internal/metadata"
)

// fencing is the state of a broker that knows that it is fenced, while its metadata stands still and says that it leads.
type fencing struct {
	nodeID    int32
	published func() *metadata.Image
	fenced    atomic.Bool
	last      atomic.Pointer[fencedImage]
}

// fencedImage is an image, and the same after the fencing.
type fencedImage struct{ before, after *metadata.Image }

// SetFenced says whether this broker is fenced although its metadata may not say so. Such a broker refuses records, and names other
// leaders. It closes its connections once, because a consumer that gets no error would not ask for the leader again.
func (b *Broker) SetFenced(fenced bool) {
	b.fencing.fenced.Store(fenced)
	if fenced {
		b.server.CloseConnections("the broker is fenced")
	}
}

// image returns the metadata for clients.
func (f *fencing) image() *metadata.Image {
	image := f.published()
	if !f.fenced.Load() {
		return image
	}
	last := f.last.Load()
	if last == nil || last.before != image {
		last = &fencedImage{image, afterFencing(image, f.nodeID)}
		f.last.Store(last)
	}
	return last.after
}

// afterFencing returns what the controller has most likely made of an image when it fenced a broker: the first other in-sync replica
// leads. No replica acts on this guess. A client that is sent to the wrong broker is refused there, and asks again. The fencing has
// raised each of these leader epochs by at least one, so no client takes the true metadata for older than the guess.
func afterFencing(image *metadata.Image, id int32) *metadata.Image {
	self := image.Broker(id)
	if self == nil || self.Fenced {
		return image
	}
	// The records name only what the image has, so Apply cannot fail.
	delta := metadata.NewDelta(image)
	_ = delta.Apply(&metadata.BrokerRegistrationChangeRecord{BrokerID: id, BrokerEpoch: self.Epoch, Fenced: 1})
	for t := range image.Topics() {
		for index, p := range t.Partitions {
			if p.Leader != id {
				continue
			}
			change := &metadata.PartitionChangeRecord{TopicID: t.ID, PartitionID: int32(index), Leader: metadata.NoLeader}
			change.ISR = slices.DeleteFunc(slices.Clone(p.Replicas), func(r int32) bool { return r == id || !p.InISR(r) })
			if len(change.ISR) > 0 {
				change.Leader = change.ISR[0]
			}
			_ = delta.Apply(change)
		}
	}
	return delta.Image(image.Offset(), image.Epoch())
}
