package broker

import (
	"slices"
	"sync/atomic"

	"gregor/internal/metadata"
)

// fencing corrects the metadata that clients see while this broker is fenced and cut off from
// metadata updates. Without it, the broker would keep telling clients that it leads its partitions.
type fencing struct {
	nodeID    int32
	published func() *metadata.Image
	fenced    atomic.Bool
	last      atomic.Pointer[fencedImage]
}

// fencedImage caches one result: after == afterFencing(before, nodeID).
type fencedImage struct{ before, after *metadata.Image }

// SetFenced sets whether this broker is fenced, regardless of its metadata. A fenced broker refuses
// produced records, and directs clients to other leaders. Fencing also closes the current
// connections, because a consumer that gets no error would not look for the new leader.
func (b *Broker) SetFenced(fenced bool) {
	b.fencing.fenced.Store(fenced)
	if fenced {
		b.server.CloseConnections("the broker is fenced")
	}
}

// image returns the metadata that clients see. While this broker is fenced, it returns a modified
// copy, in which other in-sync replicas lead this broker's partitions.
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

// afterFencing predicts what the metadata looks like once the controller has fenced the given
// broker. Each partition that the broker led goes to the first other in-sync replica.
//
// A wrong prediction is harmless, because only clients see it. A client that reaches the wrong
// broker is refused, and refreshes its metadata. The client will not discard the real metadata as
// stale: the prediction raises each leader epoch by one, and the real fencing by at least one.
func afterFencing(image *metadata.Image, id int32) *metadata.Image {
	self := image.Broker(id)
	if self == nil || self.Fenced {
		return image
	}
	// The records refer only to brokers and partitions of the image, so Apply cannot fail.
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
