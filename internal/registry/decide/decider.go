package decide

import (
	"cmp"

	"gregor/internal/registry"
	"gregor/internal/registry/parsing"
	"gregor/internal/registry/subjects"
)

// Decider evaluates one schema registry request against the registry's current state. Its methods
// expect subjects in canonical form, with aliases already resolved.
type Decider struct {
	State  *subjects.State
	Caller registry.Caller
	// Job returns the parsing.Job that limits this request's work on schemas. Every call returns
	// the same job. Requests that parse no schema do not call it.
	Job          func() *parsing.Job
	DefaultLevel subjects.Level
	// HasACLs is true if the broker has an authorizer. The registry's contexts (namespaces of
	// subjects) may then belong to users who do not trust each other.
	HasACLs bool
}

// Authorize returns a Denied error unless the client may perform op on scope, which is a subject or
// a context.
func (d Decider) Authorize(op registry.Operation, scope string) error {
	if subjects.IsContext(scope) {
		scope = registry.Whole
	}
	if err := d.Caller.Check(op, scope); err != nil {
		return &Error{Code: Denied, Message: err.Error(), cause: err}
	}
	return nil
}

// Config returns the effective config of a subject or context, with the default compatibility level
// filled in.
func (d Decider) Config(scope string) subjects.Config {
	return d.withLevel(d.State.Config(scope))
}

func (d Decider) withLevel(c subjects.Config) subjects.Config {
	c.Level = cmp.Or(c.Level, d.DefaultLevel)
	return c
}

func (d Decider) checkWritable(scope string) error {
	if mode := d.State.Mode(scope); mode.IsReadOnly() {
		return Errorf(NotPermitted, "%s is in read-only mode (%s). Set its mode to READWRITE first.", describe(scope), mode)
	}
	return nil
}

func isTrue(flag *bool) bool  { return flag != nil && *flag }
func isFalse(flag *bool) bool { return flag != nil && !*flag }
