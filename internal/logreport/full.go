package logreport

// UsesReserve reports whether a topic may still be written on a disk that counts as full.
func UsesReserve(topic string) bool {
	return topic == "__consumer_offsets" || topic == "__transaction_state" || topic == "__share_group_state"
}

// NeededBesideFull returns how many other in-sync replicas a partition needs to do without one on a full disk. A replica that uses the
// reserve probably still keeps up, so its partition is never reduced to one copy.
func NeededBesideFull(topic string, minISR int) int {
	if UsesReserve(topic) {
		return max(minISR, 2)
	}
	return max(minISR, 1)
}
