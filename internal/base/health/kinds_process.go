package health

// LogNotRotated means that the log file of a server that runs in the background is growing beyond
// its size limit.
const LogNotRotated Kind = "log_not_rotated"

// processKinds describes the problems of the operating system process, such as its message log.
func processKinds() []Description {
	return []Description{{
		Kind:     LogNotRotated,
		Severity: Warning,
		Summary:  "The file with the server's messages cannot be rotated, so it grows without a limit.",
		Advice:   "Let the server's user create and rename files in LOG_DIR, and make room there. It tries again after a minute.",
	}}
}
