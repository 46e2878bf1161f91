package health

import "time"

// LogNotRotated means that the log file of a server that runs in the background is growing beyond
// its size limit.
const LogNotRotated Kind = "log_not_rotated"

// MemoryLow means that the data which a server needs nearly fills its heap limit.
const MemoryLow Kind = "memory_low"

// processKinds describes the problems of the operating system process, such as its message log.
func processKinds() []Description {
	return []Description{{
		Kind:     LogNotRotated,
		Severity: Warning,
		Summary:  "The file with the server's messages cannot be rotated, so it grows without a limit.",
		Advice:   "Let the server's user create and rename files in LOG_DIR, and make room there. It tries again after a minute.",
	}, {
		Kind: MemoryLow, Severity: Warning, AlertAfter: 5 * time.Minute,
		Summary: "A server needs nearly all the memory that it may use. It becomes slow, and the kernel may kill it.",
		Advice:  "Raise the memory limit of its container or unit, and GOMEMLIMIT if that is set. Then restart the server.",
	}}
}
