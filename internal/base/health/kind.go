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

// Description is what the alert and the doctor say about a kind.
type Description struct {
	Kind     Kind
	Severity Severity
	// Patience is how long the state may last in a sound cluster, for example during a restart or an election. The metric and the
	// doctor show a problem only when it is older.
	Patience time.Duration
	// AlertAfter is how long the metric shows the problem before the alert fires. It is for what needs no hurry.
	AlertAfter time.Duration
	Summary    string // one sentence: what is wrong
	Advice     string // sentences: what to do
}

// Kinds returns all kinds.
func Kinds() []Description {
	return slices.Concat(storageKinds(), tieredLogKinds(), nodeKinds(), balanceKinds(), automaticKinds(), processKinds(), restoreKinds(), catalogKinds(), remoteReadKinds(), copyKinds(), registryKinds())
}
