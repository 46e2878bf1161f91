package logreport

import "gregor/internal/protocol/ident"

// UsesReserve reports whether a topic may still be written on a disk that counts as full.
func UsesReserve(topic string) bool {
	return ident.IsInternal(topic) || FreesSpace(topic)
}

// FreesSpace reports whether a topic must be written before segments can be copied, and so may use the reserve to its end.
func FreesSpace(topic string) bool {
	return topic == ident.RemoteLogTopic
}

// NeededBesideFull returns how many other in-sync replicas a partition needs to do without one on a full disk. A replica that uses the
// reserve still keeps up, so its partition is not reduced to one copy until that is exhausted too.
func NeededBesideFull(topic string, minISR int, exhausted bool) int {
	if UsesReserve(topic) && !exhausted {
		return max(minISR, 2)
	}
	return max(minISR, 1)
}
