package logreport

import "gregor/internal/protocol/ident"

// UsesReserve reports whether a topic may still be written when a disk counts as full, by using the
// free space that is held in reserve.
func UsesReserve(topic string) bool {
	return ident.IsInternal(topic) || FreesSpace(topic)
}

// FreesSpace reports whether a topic may use up all of a full disk's reserved space. This applies
// to the topic that must be written before segments can be moved to the remote store.
func FreesSpace(topic string) bool {
	return topic == ident.RemoteLogTopic
}

// NeededBesideFull returns how many other in-sync replicas a partition needs before it can do
// without a replica on a full disk. Usually that is minISR. Internal topics need at least two until
// the disk's reserved space is exhausted: their replica can still keep up by using that space, so
// there is no reason to fall back to a single copy.
func NeededBesideFull(topic string, minISR int, exhausted bool) int {
	if UsesReserve(topic) && !exhausted {
		return max(minISR, 2)
	}
	return max(minISR, 1)
}
