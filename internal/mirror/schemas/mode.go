package schemas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/registry/rest"
	"gregor/internal/registry/subjects"
)

// idGap exceeds the number of ids that the source can have assigned after the last import. It also
// exceeds the first id of managed registries, 100001, in case nothing was imported at all.
const idGap = 1_000_000

// modeScopes together decide the mode of each subject whose context has no mode of its own.
var modeScopes = []string{subjects.DefaultContext, subjects.GlobalContext}

var errEnded = errors.New("this cluster's schema registry has left mode IMPORT, so no more schemas are imported")

func isImporting(state *subjects.State) bool {
	return !slices.ContainsFunc(modeScopes, func(scope string) bool { return state.Mode(scope) != subjects.Import })
}

// Check changes nothing. It returns an error unless the source's registry can be read, and has each
// version of the target, with the same id and schema.
func (i *Importer) Check(ctx context.Context) error {
	state, err := i.target.Current(ctx)
	if err != nil {
		return err
	}
	return i.check(ctx, state)
}

func (i *Importer) check(ctx context.Context, state *subjects.State) error {
	all, err := i.source.AllSubjects(ctx, true)
	if err == nil {
		_, err = i.source.Level(ctx, "")
	}
	if err == nil && len(all) > 0 {
		_, err = i.numbers(ctx, all[0], true)
	}
	if err != nil {
		return explain(err)
	}
	for _, scope := range slices.Concat(state.Contexts(), slices.Collect(state.SubjectsWithMode(subjects.AnyContext))) {
		if mode, _ := state.OwnMode(scope); mode == subjects.ReadWrite && !slices.Contains(modeScopes, scope) {
			return fmt.Errorf("%s has the mode READWRITE in this cluster, so it could take the source's ids; delete that mode",
				describe(scope))
		}
	}
	return forEach(ctx, slices.Collect(state.Subjects(subjects.AnyContext, subjects.All)), func(subject string) error {
		for own := range state.Versions(subject, subjects.All) {
			theirs, err := i.fetch(ctx, subject, own.Number)
			if errors.Is(err, errMissing) {
				return fmt.Errorf("this cluster has a version %d that the source lacks; %s", own.Number, deleteHere)
			}
			if err != nil {
				return err
			}
			if err := checkConflicts(state, theirs); err != nil {
				return err
			}
		}
		return nil
	})
}

// begin returns the state of the target in mode IMPORT.
func (i *Importer) begin(ctx context.Context) (*subjects.State, error) {
	state, err := i.target.Current(ctx)
	if err != nil {
		return nil, err
	}
	if !isImporting(state) {
		if i.hasSeenImport {
			return nil, errEnded
		}
		state, err = i.enterImport(ctx, state)
	}
	i.hasSeenImport = err == nil
	return state, err
}

// enterImport sets the mode only if the registry is still as it was checked. Otherwise a client may
// have registered a schema meanwhile, or another broker may have begun and ended the import.
func (i *Importer) enterImport(ctx context.Context, checked *subjects.State) (*subjects.State, error) {
	if err := i.check(ctx, checked); err != nil {
		return nil, err
	}
	return write(ctx, i.target, func(state *subjects.State) (subjects.Decision, error) {
		if state != checked {
			return subjects.Decision{}, errors.New("this cluster's schema registry has changed while it was compared with the source's")
		}
		batch := state.NewBatch()
		for _, scope := range modeScopes {
			batch.SetMode(scope, subjects.Import)
		}
		return batch.Decision(), nil
	})
}

// End leaves mode IMPORT, so that the registry takes registrations again. It does not need the
// source. After a failover, records may use ids that never arrived; leaveGap skips those. End can
// be repeated, and does nothing if the registry is not in mode IMPORT.
func End(ctx context.Context, target rest.Store, leaveGap bool) error {
	_, err := write(ctx, target, func(state *subjects.State) (subjects.Decision, error) {
		batch := state.NewBatch()
		for _, scope := range modeScopes {
			if mode, _ := state.OwnMode(scope); mode == subjects.Import {
				batch.DeleteMode(scope)
			}
		}
		// The gap and the mode are one atomic batch, so a repeated call adds no second gap.
		decision := batch.Decision()
		if leaveGap && len(decision.Records) > 0 && !decision.Partial {
			decision.Records = append(state.SkipIDs(subjects.WithMargin(state.HighestIDs(), idGap)), decision.Records...)
			decision.OnlyNewID = false
		}
		return decision, nil
	})
	return err
}

// write is like [rest.Store.Write], but goes on after a partial decision.
func write(ctx context.Context, target rest.Store, decide func(*subjects.State) (subjects.Decision, error)) (*subjects.State, error) {
	for {
		var last subjects.Decision
		state, err := target.Write(ctx, func(state *subjects.State) (_ subjects.Decision, err error) {
			last, err = decide(state)
			return last, cmp.Or(err, ctx.Err())
		})
		if err != nil || !last.Partial {
			return state, err
		}
	}
}
