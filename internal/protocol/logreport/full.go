package logreport

import "gregor/internal/protocol/ident"

// UsesReserve reports whether a topic may write into the reserve: the free space that remains when
// a disk counts as full.
func UsesReserve(topic string) bool {
	return ident.IsInternal(topic) || FreesSpace(topic)
}

// FreesSpace reports whether a topic may use up all of a full disk's reserved space. This applies
// to the topic that must be written before segments can be moved to the remote store.
func FreesSpace(topic string) bool {
	return topic == ident.RemoteLogTopic
}

// NeededBesideFull returns how many other in-sync replicas a partition needs before it can do
// without a replica on a full disk. A replica that writes into the disk's reserved space still
// keeps up, so its partition is not reduced to a single copy until that space is exhausted too.
func NeededBesideFull(topic string, minISR int, exhausted bool) int {
	if UsesReserve(topic) && !exhausted {
		return max(minISR, 2)
	}
	return max(minISR, 1)
}
