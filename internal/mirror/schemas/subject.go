package schemas

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/registry/client"
	"gregor/internal/registry/decide"
	"gregor/internal/registry/subjects"
)

const deleteHere = "delete that version permanently in this cluster's registry"

var errMissing = errors.New("the source's registry does not have it")

// copySubject imports the missing versions of a subject, and follows its deletions and its level.
// The source may have deleted the subject permanently and used its numbers again. So copySubject
// compares the newest version with the target's, or all versions if compareAll is set.
func (i *Importer) copySubject(ctx context.Context, subject string, compareAll bool) error {
	all, err := i.numbers(ctx, subject, true)
	if err != nil || len(all) == 0 {
		return err
	}
	live, err := i.numbers(ctx, subject, false)
	if err != nil {
		return err
	}
	state, err := i.target.Recent(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for _, number := range all {
		own := state.Version(subject, int32(number), subjects.All)
		isDeleted := !slices.Contains(live, number)
		if own != nil && own.Deleted == isDeleted && !compareAll && number != slices.Max(all) {
			continue
		}
		v, err := i.fetch(ctx, subject, int32(number))
		if err == nil {
			v.Deleted = isDeleted
			err = i.store(ctx, state, v, 0)
		}
		errs = append(errs, err)
	}
	for own := range state.Versions(subject, subjects.Live) {
		if !slices.Contains(all, int(own.Number)) { // The source has deleted it permanently.
			errs = append(errs, i.store(ctx, state, own.SoftDeleted(), 0))
		}
	}
	return cmp.Or(append(errs, i.copyLevel(ctx, subject))...)
}

// numbers lists the versions of a subject at the source.
func (i *Importer) numbers(ctx context.Context, subject string, withDeleted bool) ([]int, error) {
	numbers, err := i.source.Versions(ctx, subject, withDeleted)
	if client.IsNotFound(err) {
		return nil, nil
	}
	return numbers, err
}

// fetch reads a version from the source, even if it is soft-deleted.
func (i *Importer) fetch(ctx context.Context, subject string, number int32) (*subjects.Version, error) {
	theirs, err := i.source.Version(ctx, subject, int(number), true)
	if client.IsNotFound(err) {
		return nil, fmt.Errorf("version %d of %s: %w", number, subject, errMissing)
	}
	if err != nil {
		return nil, err
	}
	if theirs.Subject != "" && subjects.Qualify(theirs.Subject, subject) != subject {
		return nil, fmt.Errorf("it is an alias of %s at the source, which hides its own versions; remove the alias", theirs.Subject)
	}
	v := &subjects.Version{Subject: subject, Number: number, ID: theirs.ID, Deleted: theirs.Deleted}
	if err := json.Unmarshal(subjects.EncodeJSON(theirs.Schema), &v.Schema); err != nil {
		return nil, fmt.Errorf("version %d cannot be read: %w", number, err)
	}
	v.Tidy()
	v.GUID = v.Sum()
	return v, nil
}

// store writes v to the target, after the versions that it refers to. known is an earlier state of
// the target, which only saves work.
func (i *Importer) store(ctx context.Context, known *subjects.State, v *subjects.Version, depth int) error {
	if isStored(known, v) {
		return nil
	}
	if depth > decide.MaxReferenceDepth {
		return fmt.Errorf("its references have more than %d levels", decide.MaxReferenceDepth)
	}
	for _, r := range v.References {
		if err := i.storeReferenced(ctx, subjects.Qualify(r.Subject, v.Subject), r.Version, depth+1); err != nil {
			return err
		}
	}
	return i.change(ctx, func(state *subjects.State, batch *subjects.Batch) error {
		if isStored(state, v) {
			return nil
		}
		batch.Put(v)
		return checkConflicts(state, v)
	})
}

func (i *Importer) storeReferenced(ctx context.Context, subject string, number int32, depth int) error {
	state, err := i.target.Current(ctx)
	if err != nil || state.Version(subject, number, subjects.All) != nil {
		return err
	}
	v, err := i.fetch(ctx, subject, number)
	if err != nil {
		return err
	}
	i.setPending(subject, true) // The subject will no longer look new, but may have more versions.
	return i.store(ctx, state, v, depth)
}

func isStored(state *subjects.State, v *subjects.Version) bool {
	own := state.Version(v.Subject, v.Number, subjects.All)
	return own != nil && own.ID == v.ID && own.Deleted == v.Deleted && own.Is(&v.Schema)
}

// checkConflicts returns an error if the target has given the number, the id or the guid of v
// another meaning.
func checkConflicts(state *subjects.State, v *subjects.Version) error {
	own := state.Version(v.Subject, v.Number, subjects.All)
	if own != nil && own.ID != v.ID {
		return fmt.Errorf("version %d has id %d in this cluster, but id %d at the source; %s", v.Number, own.ID, v.ID, deleteHere)
	}
	owner := state.FirstUse(subjects.ContextOf(v.Subject), v.ID)
	if owner != nil && !mayShareID(owner, v) {
		return fmt.Errorf("id %d is another schema in this cluster than at the source, in version %d of %s; %s",
			v.ID, owner.Number, owner.Subject, deleteHere)
	}
	for scope := range state.ContextsOfGUID(v.GUID) {
		if other := state.FirstUseOfGUID(scope, v.GUID); other != nil && !other.Is(&v.Schema) {
			return fmt.Errorf("another schema has the same guid %s, in version %d of %s", v.GUID, other.Number, other.Subject)
		}
	}
	return nil
}

// mayShareID reports whether a registry accepts both versions under one id. Other registries store
// differently formatted texts of one schema that way.
func mayShareID(a, b *subjects.Version) bool {
	batch := subjects.NewMachine().State().NewBatch()
	batch.Put(a)
	batch.Put(b)
	return checkRecords(batch.Decision().Records) == nil
}

// checkRecords returns an error if an empty registry would skip one of the records.
func checkRecords(records []subjects.Record) error {
	machine := subjects.NewMachine()
	for _, r := range records {
		if err := machine.Apply(r); err != nil {
			return err
		}
	}
	return nil
}

// copyLevel copies the effective compatibility level of a context, or a subject's own level.
func (i *Importer) copyLevel(ctx context.Context, scope string) error {
	read := i.source.OwnLevel
	if subjects.IsContext(scope) {
		read = i.source.Level
	}
	text, err := read(ctx, scope)
	if err != nil {
		return err
	}
	level := subjects.Level(text)
	if level != "" && !level.Valid() {
		return fmt.Errorf("the compatibility level %q is not supported", level)
	}
	return i.change(ctx, func(state *subjects.State, batch *subjects.Batch) error {
		config, _ := state.OwnConfig(scope)
		if config.Level == level {
			return nil
		}
		config.Level = level
		if config == (subjects.Config{}) {
			batch.DeleteConfig(scope)
		} else {
			batch.SetConfig(scope, config)
		}
		return nil
	})
}

// change writes a batch to the target, unless the import has ended.
func (i *Importer) change(ctx context.Context, fill func(*subjects.State, *subjects.Batch) error) error {
	_, err := write(ctx, i.target, func(state *subjects.State) (none subjects.Decision, _ error) {
		if !isImporting(state) {
			return none, errEnded
		}
		batch := state.NewBatch()
		if err := fill(state, batch); err != nil {
			return none, err
		}
		decision := batch.Decision()
		if decision.Partial {
			return decision, nil // These are repairs, which come first.
		}
		// The registry would skip an invalid record, and each round would write it again.
		return decision, checkRecords(decision.Records)
	})
	return err
}
