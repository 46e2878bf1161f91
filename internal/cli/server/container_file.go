package server

import (
	"context"
	"crypto/hmac"
	"log/slog"
	"slices"

	"gregor/internal/admin/spec"
	"gregor/internal/auth/sasl"
	"gregor/internal/cli/apply"
	"gregor/internal/node"
	"gregor/internal/protocol/request"
)

// clusterFileVariable names a file for gregor apply.
const clusterFileVariable = "GREGOR_CLUSTER_FILE"

// applyFile makes the cluster match the file, with the broker's own permissions. It returns after
// one attempt, because other brokers may wait for this one before they start. Topics that need
// them are tried again in the background, until ctx ends.
//
// A refusal does not stop the broker. The cluster may have changed since the file was written, and
// a restart must not fail for that.
func applyFile(ctx context.Context, n *node.Node, file *apply.File, log *slog.Logger) {
	if file == nil || !n.Config().Roles().Broker {
		return
	}
	keepTrying(ctx, func(isFirstAttempt bool) (isSettled bool) {
		cluster, hangUp := n.Connect("apply")
		defer hangUp()
		outcome, err := file.ApplyAtStart(ctx, cluster, storedPasswords(n), n.Config().LogDirs()[0])
		for _, line := range outcome.Made {
			log.Info("made a change of "+clusterFileVariable, "change", line)
		}
		if ctx.Err() != nil {
			return true
		}
		var refused, passing error
		switch {
		case request.IsTransient(err):
			passing = err
		case err != nil:
			refused = err
		default:
			// The rest of the file is not applied again, which would undo what operators change.
			refused, passing, file = outcome.Refused, outcome.Waiting, outcome.Rest
			if isFirstAttempt || passing == nil {
				log.Info("applied "+clusterFileVariable, "result", outcome.Summary)
			}
		}
		if refused != nil {
			log.Error("cannot apply GREGOR_CLUSTER_FILE", "error", refused)
		}
		if passing != nil && isFirstAttempt {
			log.Warn("cannot apply GREGOR_CLUSTER_FILE yet, and keeps trying", "error", passing)
		}
		return passing == nil
	})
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
