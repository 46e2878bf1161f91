package decide

import (
	"cmp"
	"reflect"

	"gregor/internal/registry"
	"gregor/internal/registry/subjects"
)

// hasDefaults reports whether reading an unset config or mode of this scope returns the defaults
// instead of an error.
func hasDefaults(scope string) bool {
	return scope == subjects.DefaultContext || subjects.ContextOf(scope) == subjects.GlobalContext
}

// OwnConfig returns the config that was set on scope itself, ignoring inherited configs.
func (d Decider) OwnConfig(scope string) (subjects.Config, error) {
	c, ok := d.State.OwnConfig(scope)
	if !ok && !hasDefaults(scope) {
		return c, Errorf(NoOwnConfig, "%s has no config of its own.", describe(scope))
	}
	return d.withLevel(c), nil
}

// SetConfig returns the records that replace the config of a subject or context.
func (d Decider) SetConfig(scope string, c subjects.Config) (none subjects.Decision, _ error) {
	err := cmp.Or(checkRules(c.DefaultRuleSet, c.OverrideRuleSet), checkScope(scope), checkMetadataSize(c), d.checkWritable(scope))
	if err != nil {
		return none, err
	}
	old, exists := d.State.OwnConfig(scope)
	if exists && reflect.DeepEqual(old, c) {
		return none, nil
	}
	if c.Alias != "" && c.Alias != old.Alias {
		// Setting an alias also requires permission on its target. Otherwise a user could redirect
		// the registrations and deletions of more privileged users to any subject.
		target := subjects.Qualify(c.Alias, scope)
		if err := cmp.Or(checkSubject(target), d.Authorize(registry.AlterConfigs, target)); err != nil {
			return none, err
		}
	}
	batch := d.State.NewBatch()
	batch.SetConfig(scope, c)
	return batch.Decision(), nil
}

// DeleteConfig deletes the config of a subject or context, and returns the old config.
func (d Decider) DeleteConfig(scope string) (old subjects.Config, none subjects.Decision, err error) {
	old, err = d.OwnConfig(scope)
	if err != nil {
		return old, none, Errorf(SubjectNotFound, "%v", err)
	}
	if err := d.checkWritable(scope); err != nil {
		return old, none, err
	}
	batch := d.State.NewBatch()
	batch.DeleteConfig(scope)
	return old, batch.Decision(), nil
}

// OwnMode returns the mode that was set on scope itself, ignoring inherited modes.
func (d Decider) OwnMode(scope string) (subjects.Mode, error) {
	mode, ok := d.State.OwnMode(scope)
	if !ok && !hasDefaults(scope) {
		return "", Errorf(NoOwnMode, "%s has no mode of its own.", describe(scope))
	}
	return cmp.Or(mode, subjects.ReadWrite), nil
}

// SetMode sets the mode of a subject or context. Unless force is set, changing to IMPORT requires
// that the scope has no live versions, and removes its soft-deleted versions.
func (d Decider) SetMode(scope string, mode subjects.Mode, force bool) (none subjects.Decision, _ error) {
	if err := checkScope(scope); err != nil {
		return none, err
	}
	if !mode.Valid() || mode == subjects.Forward && scope != subjects.GlobalContext {
		return none, Errorf(InvalidMode, "The mode %.40q is invalid. Use READWRITE, READONLY, READONLY_OVERRIDE or IMPORT.", mode)
	}
	batch := d.State.NewBatch()
	if mode == subjects.Import && d.State.Mode(scope) != mode && !force {
		if err := d.checkClearable(scope); err != nil {
			return none, err
		}
		if !removeAll(batch, d.State.VersionsInScope(scope, subjects.Deleted)) {
			return batch.PartialDecision(), nil
		}
	}
	batch.SetMode(scope, mode)
	return batch.Decision(), nil
}

func (d Decider) checkClearable(scope string) error {
	if first(d.State.VersionsInScope(scope, subjects.Live)) != nil {
		return Errorf(NotPermitted, "%s cannot change to IMPORT while there are schemas. Delete them, or add force=true.", describe(scope))
	}
	for v := range d.State.VersionsInScope(scope, subjects.Deleted) {
		if err := cmp.Or(d.authorizeUnnamed(registry.Delete, v.Subject), d.checkUnreferenced(v, subjects.All, "")); err != nil {
			return err
		}
	}
	return nil
}

// authorizeUnnamed is like Authorize, but for a subject that the request affects without naming it.
// The error reveals the subject's name only if the client has Describe permission on it.
func (d Decider) authorizeUnnamed(op registry.Operation, subject string) error {
	err := d.Authorize(op, subject)
	if err != nil && !d.Caller.May(registry.Describe, subject) {
		return &Error{Code: Denied, Message: "The request would change a subject on which you have no permission.", cause: err}
	}
	return err
}

// DeleteMode deletes the mode of a subject or context, and returns the old mode, if any. If
// recursive is set, it also deletes the modes of all subjects in the context.
func (d Decider) DeleteMode(scope string, recursive bool) (old subjects.Mode, none subjects.Decision, err error) {
	old, err = d.OwnMode(scope)
	if err != nil && !recursive {
		return old, none, Errorf(SubjectNotFound, "%v", err)
	}
	batch := d.State.NewBatch()
	if recursive && subjects.IsContext(scope) {
		for subject := range d.State.SubjectsWithMode(scope) {
			if err := d.authorizeUnnamed(registry.AlterConfigs, subject); err != nil {
				return old, none, err
			}
			if !batch.Full() {
				batch.DeleteMode(subject)
			}
		}
	}
	if batch.Full() {
		return old, batch.PartialDecision(), nil
	}
	batch.DeleteMode(scope)
	return old, batch.Decision(), nil
}
