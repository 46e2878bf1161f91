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

// Answer is the outcome of a [Challenge].
type Answer int

// These are the ways in which the brokers that own a remote store can react to a [Challenge].
const (
	Silent Answer = iota // no broker that writes to the store has responded
	Moved                // a broker has written a new ownership token, which only its cluster knows
	Stuck                // a broker is running, but has not replaced the ownership token
)

// These errors mean that a [Challenge] could not show which cluster owns the remote store.
var (
	ErrStuck = fmt.Errorf("the brokers that own the prefix cannot write to their %s, so they cannot show that they are this cluster's",
		ident.RemoteLogTopic)
	ErrSilent = errors.New("no broker answers as a writer in the store, so this cluster may be a copy. " +
		"If its brokers have just started, try again in a minute; otherwise see gregor doctor")
)

// Challenge helps a tool find out which cluster owns a prefix of the remote store. The owner is
// identified by a token, which is both in the store and in the owner's __remote_log_metadata. But a
// clone, started from copies of the owner's disks, has the same token.
//
// So Challenge asks for write access in the name of a made-up process. The owner's running brokers
// take that process for a clone, and replace the token. Afterwards only the owner has the current
// token.
func Challenge(ctx context.Context, store objstore.Store, prefix string) (Answer, error) {
	self := Process{Broker: -1, Incarnation: ident.NewUUID()}
	before, err := Read(ctx, store, prefix)
	if err != nil || !before.HasWriters() {
		return Silent, err
	}
	// Add a request for write access to owner.json. After ErrChanged, read the object again. That
	// error has two possible causes:
	//   - Another process changed the object first.
	//   - The write succeeded, but a broker changed the object again before the store confirmed it.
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

// challengeTries limits the attempts to write owner.json when other processes change it at the same
// time.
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
