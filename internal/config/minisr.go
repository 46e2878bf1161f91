package config

// MinISRKey is the setting of brokers and topics for the copies that acks=all needs.
const MinISRKey = "min.insync.replicas"

// With eligible leader replicas (KIP-966), a cluster stores min.insync.replicas at its first start,
// and the properties files no longer count. These settings let the stored value follow the files.
const (
	// MinISRFollowsFileKey makes the active controller store the value of its file.
	MinISRFollowsFileKey = "min.insync.replicas.follow.file"
	// MinISROfFileKey is the stored copy of the file's value that the controller saw last. If the
	// stored min.insync.replicas differs from the copy, an operator has set it.
	MinISROfFileKey = "min.insync.replicas.of.file"
)

// MinISROfFile returns the min.insync.replicas that would apply without stored settings.
func (v *Values) MinISROfFile() int {
	n, _ := parseLeniently(MinISRKey, v.staticProps()[MinISRKey]).(int64)
	return max(int(n), 1)
}
