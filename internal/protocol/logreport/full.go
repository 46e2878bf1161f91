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

// NeededBesideFull returns how many other in-sync replicas a partition must have before it can do
// without a replica whose disk is full. Usually that is minISR.
//
// A replica of an internal topic can keep up even on a full disk, by using reserved space. Dropping
// it is not worth being left with a single in-sync replica. So for these topics the result is at
// least 2, until the reserved space is exhausted.
func NeededBesideFull(topic string, minISR int, exhausted bool) int {
	if UsesReserve(topic) && !exhausted {
		return max(minISR, 2)
	}
	return max(minISR, 1)
}
