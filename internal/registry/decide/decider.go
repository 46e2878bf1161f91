package decide

import (
	"cmp"

	"gregor/internal/registry"
	"gregor/internal/registry/parsing"
	"gregor/internal/registry/subjects"
)

// Decider decides one request on one state. Its methods take canonical subjects whose aliases are resolved.
type Decider struct {
	State  *subjects.State
	Caller registry.Caller
	// Job returns the one job of the request. Plain reads do not call it.
	Job          func() *parsing.Job
	DefaultLevel subjects.Level
	// HasACLs says that contexts may have different owners.
	HasACLs bool
}

// Authorize refuses unless the caller may do that with a subject or a context.
func (d Decider) Authorize(op registry.Operation, scope string) error {
	if subjects.IsContext(scope) {
		scope = registry.Whole
	}
	if err := d.Caller.Check(op, scope); err != nil {
		return &Error{Code: Denied, Message: err.Error(), cause: err}
	}
	return nil
}

// Config returns the config that applies in a scope.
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
