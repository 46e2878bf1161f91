package logreport

import "gregor/internal/protocol/ident"

// UsesReserve reports whether a topic may still be written when a disk counts as full, by using the
// free space that is held in reserve.
func UsesReserve(topic string) bool {
	return ident.IsInternal(topic) || FreesSpace(topic)
}

// FreesSpace reports whether writing to a topic helps to free disk space. That is true of the
// remote log metadata topic, which must be written before segments can move to the remote store.
// Such a topic may use all of a full disk's reserved space.
func FreesSpace(topic string) bool {
	return topic == ident.RemoteLogTopic
}

// NeededBesideFull returns how many other replicas must be in sync before a replica with a full
// disk may be dropped from the ISR. Usually that is minISR.
//
// For an internal topic it is at least 2, until the disk's reserved space is exhausted. Such a
// replica can keep up by using that space, which is better than leaving a single replica in sync.
func NeededBesideFull(topic string, minISR int, exhausted bool) int {
	if UsesReserve(topic) && !exhausted {
		return max(minISR, 2)
	}
	return max(minISR, 1)
}
