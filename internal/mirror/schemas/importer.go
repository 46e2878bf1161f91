package schemas

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"

	"gregor/internal/base/turn"
	"gregor/internal/base/words"
	"gregor/internal/registry/client"
	"gregor/internal/registry/rest"
	"gregor/internal/registry/subjects"
)

const (
	parallelSubjects = 8
	// A round copies at most pendingPerRound subjects that are known to differ, and compares
	// oldPerRound others. It looks for at most idsPerRound new ids in each context.
	pendingPerRound = 500
	oldPerRound     = 25
	idsPerRound     = 50

	maxErrors     = 5
	maxErrorBytes = 1000
)

// Importer copies the schemas of one source. Its methods may be called from any goroutine.
type Importer struct {
	source *client.Client
	target rest.Store

	round         turn.Mutex // guards the next three fields
	hasSeenImport bool
	// The subjects at which the last round has stopped.
	lastPending, lastOld string

	mu      sync.Mutex
	pending map[string]bool // subjects that are known to differ from the source, or have failed
}

// New returns nil, nil if props has no schema.registry.url. target is this cluster's store. props
// are already resolved, and include the node's Java options.
func New(props map[string]string, target rest.Store) (*Importer, error) {
	if props[client.URLKey] == "" {
		return nil, nil
	}
	source, err := client.FromProperties(props, nil, io.Discard)
	if err != nil {
		return nil, fmt.Errorf("the source's schema registry: %w", err)
	}
	source.KeepConnections(parallelSubjects)
	return &Importer{source: source, target: target, pending: map[string]bool{}}, nil
}

// Copy runs one round, whose work is limited. It first checks the target and puts it into mode
// IMPORT, if necessary. It goes on after a failing subject, and returns the errors.
//
// New subjects, new ids and deleted subjects show at once. Other changes show when it is their
// subject's turn: a known id in another subject, the deletion of one version, a subject's level.
func (i *Importer) Copy(ctx context.Context) error { return i.copy(ctx, false) }

// CopyAll is like Copy, but compares every version of every subject.
func (i *Importer) CopyAll(ctx context.Context) error { return i.copy(ctx, true) }

func (i *Importer) copy(ctx context.Context, isComplete bool) error {
	if err := i.round.Lock(ctx); err != nil {
		return err
	}
	defer i.round.Unlock()
	state, err := i.begin(ctx)
	if err != nil {
		return err
	}
	all, err := i.source.AllSubjects(ctx, true)
	if err != nil {
		return explain(err)
	}
	chosen := all
	if !isComplete {
		chosen, err = i.choose(ctx, state, all)
		if err != nil {
			return explain(err)
		}
	}
	failed := forEach(ctx, chosen, func(subject string) error {
		err := i.copySubject(ctx, subject, isComplete || i.isPending(subject))
		i.setPending(subject, err != nil)
		return err
	})
	return errors.Join(failed, forEach(ctx, contextsOf(all), func(scope string) error { return i.copyLevel(ctx, scope) }))
}

// choose returns the subjects for a limited round.
func (i *Importer) choose(ctx context.Context, state *subjects.State, all []string) ([]string, error) {
	live, err := i.source.AllSubjects(ctx, false)
	if err != nil {
		return nil, err
	}
	// An error only delays the new ids until it is their subject's turn, which then reports it.
	_ = forEach(ctx, contextsOf(all), func(scope string) error { return i.findNewIDs(ctx, state, scope) })
	var pending, old []string
	for _, subject := range all {
		_, isLive := slices.BinarySearch(live, subject)
		if !state.Has(subject, subjects.All) || state.Has(subject, subjects.Live) != isLive {
			i.setPending(subject, true)
		}
		if i.isPending(subject) {
			pending = append(pending, subject)
		} else {
			old = append(old, subject)
		}
	}
	return slices.Concat(nextInTurn(pending, &i.lastPending, pendingPerRound), nextInTurn(old, &i.lastOld, oldPerRound)), nil
}

// findNewIDs marks the subjects that use the ids right after the target's highest id in a context.
func (i *Importer) findNewIDs(ctx context.Context, state *subjects.State, scope string) error {
	for n := range int32(idsPerRound) {
		places, err := i.source.Places(ctx, state.HighestID(scope)+1+n, scope)
		// A registry also searches the other contexts for an id that the default context lacks.
		places = slices.DeleteFunc(places, func(p client.Place) bool { return subjects.ContextOf(p.Subject) != scope })
		if len(places) == 0 {
			return err
		}
		for _, p := range places {
			i.setPending(p.Subject, true)
		}
	}
	return nil
}

func (i *Importer) isPending(subject string) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.pending[subject]
}

func (i *Importer) setPending(subject string, isPending bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if isPending {
		i.pending[subject] = true
	} else {
		delete(i.pending, subject)
	}
}

// nextInTurn returns up to n of the sorted names, from the one after *last on, and advances *last.
func nextInTurn(names []string, last *string, n int) []string {
	if len(names) <= n {
		return names
	}
	at, _ := slices.BinarySearch(names, *last+"\x00")
	next := slices.Concat(names[at:], names[:at])[:n]
	*last = next[n-1]
	return next
}

// contextsOf returns the default context and those of the subjects.
func contextsOf(names []string) []string {
	contexts := map[string]bool{subjects.DefaultContext: true}
	for _, subject := range names {
		contexts[subjects.ContextOf(subject)] = true
	}
	return slices.Sorted(maps.Keys(contexts))
}

// forEach works on subjects or contexts side by side, and returns the first few errors.
func forEach(ctx context.Context, scopes []string, work func(scope string) error) error {
	errs := make([]error, len(scopes))
	var workers sync.WaitGroup
	for first := range min(parallelSubjects, len(scopes)) {
		workers.Go(func() {
			for at := first; at < len(scopes) && ctx.Err() == nil; at += parallelSubjects {
				if err := work(scopes[at]); err != nil {
					errs[at] = errors.New(words.Printable(fmt.Sprintf("%s: %v", describe(scopes[at]), explain(err)), maxErrorBytes))
				}
			}
		})
	}
	workers.Wait()
	if ctx.Err() != nil {
		return fmt.Errorf("not all schemas were compared with the source's registry: %w", ctx.Err())
	}
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if more := len(errs) - maxErrors; more > 0 {
		errs = append(errs[:maxErrors], fmt.Errorf("and %d more", more))
	}
	return errors.Join(errs...)
}

func describe(scope string) string {
	if subjects.IsContext(scope) {
		return "schema context " + subjects.ContextName(scope)
	}
	return "subject " + scope
}

// explain adds what to set or grant to an error of the source's registry.
func explain(err error) error {
	text := words.Printable(err.Error(), maxErrorBytes)
	switch client.Status(err) {
	case http.StatusUnauthorized:
		return fmt.Errorf("the source's schema registry refuses the login: %s; set basic.auth.user.info=USER:PASSWORD, "+
			"bearer.auth.token or basic.auth.credentials.source=SASL_INHERIT in the source's properties", text)
	case http.StatusForbidden:
		return fmt.Errorf("the source's schema registry denies a request: %s; "+
			"let the mirror's user read all subjects, their compatibility levels and that of the registry", text)
	}
	return err
}
