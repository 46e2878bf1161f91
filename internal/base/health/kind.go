package health

import (
	"slices"
	"time"
)

// Kind names a kind of problem. It is the value of a metric's label, so it never changes.
type Kind string

// Severity says how urgent a problem is.
type Severity string

// The severities.
const (
	Note    Severity = "note"    // nothing is at risk, but somebody should clean up
	Warning Severity = "warning" // somebody should act within days
	Error   Severity = "error"   // records are at risk, or clients are not served
)

// Description defines a kind of problem: its severity, its delays, and the texts for the alert and
// for gregor doctor.
type Description struct {
	Kind     Kind
	Severity Severity
	// GracePeriod is how long this kind of problem may last in a healthy cluster, for example
	// during a restart or an election. Metrics and gregor doctor show only problems that are at
	// least this old.
	GracePeriod time.Duration
	// AlertAfter is how long the metric must show the problem before the alert fires. It is set for
	// problems that are not urgent.
	AlertAfter time.Duration
	// Summary states in one sentence what is wrong.
	Summary string
	// Advice tells the operator, in full sentences, what to do.
	Advice string
}

// Kinds returns the descriptions of all kinds of problems.
func Kinds() []Description {
	return slices.Concat(storageKinds(), tieredLogKinds(), nodeKinds(), balanceKinds(), automaticKinds(),
		processKinds(), restoreKinds(), catalogKinds(), remoteReadKinds(), copyKinds(), registryKinds(), oldClientKinds(), mirrorKinds(),
		backupKinds())
}
