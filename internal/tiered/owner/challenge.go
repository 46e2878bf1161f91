package owner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/objstore"
)

// Answer is the reaction of the writers to a [Challenge].
type Answer int

// The answers to a challenge.
const (
	Silent Answer = iota // no broker that writes to the store has responded
	Moved                // the claim has a new token, which only the writers' cluster contains
	Stuck                // a writer is running, but has not replaced the token
)

// These errors correspond to the answers Stuck and Silent.
var (
	ErrStuck = fmt.Errorf("the brokers that own the prefix cannot write to their %s, so they cannot show that they are this cluster's",
		ident.RemoteLogTopic)
	ErrSilent = errors.New("no broker answers as a writer in the store, so this cluster may be a copy. " +
		"If its brokers have just started, try again in a minute; otherwise see gregor doctor")
)

// Challenge lets a tool distinguish the cluster that owns a prefix from its clones. It requests
// write access for a process that is registered in no cluster. The owner's running brokers take
// that process for a clone, and react by writing a new ownership token. Afterwards only their own
// cluster contains the token.
func Challenge(ctx context.Context, store objstore.Store, prefix string) (Answer, error) {
	self := Process{Broker: -1, Incarnation: ident.NewUUID()}
	before, err := Read(ctx, store, prefix)
	if err != nil || !before.HasWriters() {
		return Silent, err
	}
	// ErrChanged means that another process changed the claim first, or answered before the store
	// confirmed this write. In both cases the claim must be read again.
	err = write(ctx, store, prefix, before.withApplicant(self))
	for tries := 1; errors.Is(err, objstore.ErrChanged) && tries < challengeTries; tries++ {
		now, readErr := Read(ctx, store, prefix)
		if readErr != nil || !now.HasWriters() {
			return Silent, readErr
		}
		if now.Token != before.Token && tries > 1 {
			return Moved, nil
		}
		before = now
		err = write(ctx, store, prefix, before.withApplicant(self))
	}
	if err != nil {
		return Silent, err
	}
	return awaitAnswer(ctx, store, prefix, before, self)
}

// challengeTries is how often Challenge tries to write the claim while other processes change it
// concurrently.
const challengeTries = 10

func awaitAnswer(ctx context.Context, store objstore.Store, prefix string, before Claim, self Process) (Answer, error) {
	var quiet silence
	for clock.Sleep(ctx, min(max(before.Lease/2, shortestPause), firstPause)) {
		began := time.Now()
		now, err := Read(ctx, store, prefix)
		quiet.noteReading(began, err)
		stands := slices.Contains(now.applicants, self)
		switch {
		case err != nil:
			return Silent, err
		case now.Token != before.Token:
			return Moved, nil
		case stands && quiet.hasLasted("the application", answerTime(now.Lease)):
			return Silent, nil
		case !stands && quiet.hasLasted("the token", requestTimeout):
			return Stuck, nil
		}
	}
	return Silent, ctx.Err()
}
