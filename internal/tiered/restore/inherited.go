package restore

import (
	"context"
	"errors"
	"maps"
	"slices"

	"gregor/internal/base/words"
	"gregor/internal/tiered/backup"

	"github.com/twmb/franz-go/pkg/kerr"
)

// validate asks the cluster whether the topic t could be created, and returns the topic's effective
// settings. If a default differs from the default in the backed-up cluster, validate adds the
// backed-up value to t.Settings.
//
// The cleanup policy and the retention limits are added even if the defaults seem equal. The
// response shows only the controller's defaults, and a broker with other defaults could delete
// records.
func (r *restorer) validate(ctx context.Context, plan *Plan, t *Topic, saved *backup.Saved) (map[string]string, error) {
	inherited := inheritedBy(t, saved)
	for _, key := range []string{cleanupPolicyKey, retentionKey, retentionBytesKey} {
		if old, has := inherited[key]; has && !t.Local {
			t.Settings[key] = old
		}
	}
	replicas, effective, err := r.client.Validate(ctx, plan.trialOf(t))
	if saved == nil || err != nil && !errors.Is(err, kerr.InvalidConfig) {
		t.Replicas = replicas
		return effective, err
	}
	var kept []string
	for _, key := range slices.Sorted(maps.Keys(inherited)) {
		// If the backed-up cluster had a different default than this cluster, set the old default
		// explicitly on the topic. If the trial creation of the topic has failed, set every old
		// default. This cluster's defaults are then unknown, and might have caused the failure.
		if now, isKnown := effective[key]; isKnown && now != inherited[key] || err != nil && inherited[key] != "" {
			t.Settings[key] = inherited[key]
			kept = append(kept, key+"="+inherited[key])
		}
	}
	if len(kept) == 0 {
		return effective, err
	}
	_, effective, err = r.client.Validate(ctx, plan.trialOf(t))
	if err == nil {
		plan.note("Topic %s gets %s, because the old cluster had other defaults.", t.Name, words.Some(kept, len(kept)))
	}
	return effective, err
}

// inheritedBy returns the settings that a topic inherited from the old cluster's defaults. It omits
// those that t overrides or conflicts with.
func inheritedBy(t *Topic, saved *backup.Saved) map[string]string {
	if saved == nil {
		return nil
	}
	inherited := map[string]string{}
	maps.Copy(inherited, saved.Inherited)
	maps.Copy(inherited, saved.Defaults)
	for key := range t.Settings {
		delete(inherited, key)
	}
	if t.Replicas < saved.Replicas {
		delete(inherited, minISRKey)
	}
	// Local retention must not exceed total retention. So if the user has chosen a new total
	// retention, drop the old cluster's default for the local retention.
	for _, key := range []string{retentionKey, retentionBytesKey} {
		if chosen := t.Settings[key]; chosen != saved.Settings[key] && chosen != "-1" {
			delete(inherited, "local."+key)
		}
	}
	return inherited
}
