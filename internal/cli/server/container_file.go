package server

import (
	"context"
	"crypto/hmac"
	"errors"
	"log/slog"
	"slices"
	"time"

	"gregor/internal/admin/spec"
	"gregor/internal/auth/sasl"
	"gregor/internal/base/backoff"
	"gregor/internal/cli/apply"
	"gregor/internal/node"
	"gregor/internal/protocol/request"
)

// clusterFileVariable names a file for gregor apply.
const clusterFileVariable = "GREGOR_CLUSTER_FILE"

// applyFile makes the cluster match the file, with the broker's own permissions. It returns after
// one attempt, because other brokers may wait for this one before they start. If the file needs
// them, it is tried again in the background, until ctx ends.
//
// A refusal does not stop the broker. The cluster may have changed since the file was written, and
// a restart must not fail for that.
func applyFile(ctx context.Context, n *node.Node, file *apply.File, log *slog.Logger) {
	if file == nil || !n.Config().Roles().Broker {
		return
	}
	isSettled := func(warns bool) bool {
		cluster, hangUp := n.Connect("apply")
		defer hangUp()
		result, err := file.ApplyAtStart(ctx, cluster, storedPasswords(n))
		mayPass := errors.Is(err, apply.ErrTooFewBrokers) || request.IsTransient(err)
		switch {
		case ctx.Err() != nil:
		case err == nil:
			log.Info("applied "+clusterFileVariable, "result", result)
		case !mayPass:
			log.Error("cannot apply GREGOR_CLUSTER_FILE", "error", err)
		case warns:
			log.Warn("cannot apply GREGOR_CLUSTER_FILE yet, and keeps trying", "error", err)
		}
		return !mayPass
	}
	if isSettled(true) {
		return
	}
	go func() {
		pauses := backoff.Backoff{First: 200 * time.Millisecond, Max: 5 * time.Second}
		for pauses.Wait(ctx) && !isSettled(false) {
		}
	}()
}

// storedPasswords compares passwords with the credentials in the broker's metadata.
func storedPasswords(n *node.Node) apply.PasswordCheck {
	return func(_ context.Context, user, mechanism, password string) (has, isKnown bool) {
		stored := n.Image().ScramCredential(int8(slices.Index(spec.Mechanisms, mechanism)), user)
		if stored == nil {
			return false, true
		}
		made, err := sasl.NewScramCredential(mechanism, password, stored.Salt, stored.Iterations)
		return hmac.Equal(made.StoredKey, stored.StoredKey), err == nil
	}
}
