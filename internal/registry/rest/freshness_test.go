package rest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/registry"
	"gregor/internal/registry/rest"
	"gregor/internal/registry/subjects"
)

// lagging is a schema store whose cached state is stale. Setting the err field simulates a store
// without a leader.
type lagging struct {
	rest.Store
	recent     *subjects.State
	err        error
	roundTrips int
}

func (l *lagging) Recent(context.Context) (*subjects.State, error) { return l.recent, nil }

func (l *lagging) Current(ctx context.Context) (*subjects.State, error) {
	l.roundTrips++
	if l.err != nil {
		return nil, l.err
	}
	return l.Store.Current(ctx)
}

// Write simulates a conflict with another writer. It calls decide once and discards the result, and
// then performs the real write.
func (l *lagging) Write(ctx context.Context, decide func(*subjects.State) (subjects.Decision, error)) (*subjects.State, error) {
	if l.err != nil {
		return nil, l.err
	}
	if _, err := decide(l.recent); err != nil {
		return nil, err
	}
	return l.Store.Write(ctx, decide)
}

func newLagging(t *testing.T, err error) *lagging {
	known := foreign("a", 1, 1, `"string"`, "")
	current := storeWith(t, known, foreign("a", 2, 2, `"bytes"`, ""), foreign(":.c:b", 1, 1, `"int"`, ""))
	return &lagging{Store: current, recent: storeWith(t, known).State(), err: err}
}

func TestOnlyExactHitsComeFromTheRecentState(t *testing.T) {
	store := newLagging(t, nil)
	play(t, rest.Options{Store: store}, `
		GET /schemas/ids/1 -> 200 {"guid":"<guid1>"}
		GET /schemas/ids/1?subject=a -> 200
		GET /schemas/guids/<guid1> -> 200`)
	if store.roundTrips != 0 {
		t.Errorf("exact hits took %d round trips, want none", store.roundTrips)
	}
	play(t, rest.Options{Store: store}, `
		GET /schemas/ids/2 -> 200 {"guid":"<guid1>"}
		GET /schemas/guids/<guid1> -> 200
		GET /schemas/ids/1?fetchMaxId=true -> 200 {"maxId":2}
		GET /schemas/ids/1?subject=b -> 200 {"subject":":.c:b"}
		GET /subjects/a/versions/latest -> 200 {"version":2}
		POST /subjects/a/versions {"schema":"\"bytes\""} -> 200 {"id":2}
		POST /subjects/a/versions {"schema":"\"string\"","version":-1} -> 200 {"id":3,"version":3}
		DELETE /subjects/a -> 200 [1,2,3]`)
}

func TestRunningApplicationsSurviveAnOutage(t *testing.T) {
	play(t, rest.Options{Store: newLagging(t, registry.ErrNoLeader)}, `
		GET /schemas/ids/1?subject=other -> 200
		GET /subjects/a/versions/1?deleted=true -> 200
		POST /subjects/a {"schema":"\"string\""} -> 200 {"id":1}
		POST /subjects/a/versions {"schema":"{\"type\":\"string\"}"} -> 200 {"id":1}
		GET /schemas/ids/2 -> 500 {"error_code":50004}
		GET /schemas/ids/1?fetchMaxId=true -> 500
		GET /subjects -> 500
		GET /subjects/a/versions/2 -> 500
		GET /subjects/a/versions/latest -> 500
		POST /subjects/a {"schema":"\"bytes\""} -> 500
		POST /subjects/a/versions {"schema":"\"string\"","version":-1} -> 500
		POST /subjects/a/versions {"schema":"\"bytes\""} -> 500`)
}

// electing is a schema store that has no leader until the test closes its channel.
type electing struct {
	rest.Store
	elected chan struct{}
}

func (e electing) Current(ctx context.Context) (*subjects.State, error) {
	select {
	case <-e.elected:
		return e.Store.Current(ctx)
	case <-ctx.Done():
		return nil, registry.ErrNoLeader
	}
}

func TestOnlyRequestsThatNeedALeaderWaitForAnElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := newLagging(t, nil)
		store := electing{leader, make(chan struct{})}
		time.AfterFunc(4*time.Second, func() { close(store.elected) })
		play(t, rest.Options{Store: store}, `GET /subjects/a/versions/1 -> 200`)
		if leader.roundTrips != 0 {
			t.Error("the request for a known version waited for the leader")
		}
		play(t, rest.Options{Store: store}, `GET /subjects/a/versions/2 -> 200`)
	})
}

func TestErrorsOfTheStoreHaveTheirCodes(t *testing.T) {
	for code, err := range map[int]error{
		50001: errors.New("disk"), 50002: registry.ErrTimeout, 42205: registry.ErrOtherRegistry, 42209: registry.ErrRecordTooLarge,
	} {
		play(t, rest.Options{Store: newLagging(t, fmt.Errorf("wrapped: %w", err))},
			fmt.Sprintf(`DELETE /subjects/a -> %d {"error_code":%d}`, code/100, code))
	}
}
