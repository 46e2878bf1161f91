package restore

import (
	"context"
	"fmt"
	"gregor/internal/tiered/admin"
	"maps"
	"slices"
)

// planGroupSettings adds to the plan the group configs that are in the backup but not in the
// cluster. A restore of selected topics includes only the groups that have committed offsets. A
// full restore includes all groups, because configs also matter to a group that has not consumed
// anything yet.
func (r *restorer) planGroupSettings(ctx context.Context, plan *Plan, due []*candidate) error {
	saved := map[string]map[string]string{}
	for _, c := range due {
		if c.saved == nil || r.NoGroupSettings {
			continue
		}
		if r.Topics.HasAll() {
			maps.Copy(saved, c.saved.GroupSettings)
		}
		for _, g := range c.saved.Groups {
			if settings := c.saved.GroupSettings[g.ID]; len(settings) > 0 {
				saved[g.ID] = settings
			}
		}
	}
	plan.GroupSettings = map[string]map[string]string{}
	for _, id := range slices.Sorted(maps.Keys(saved)) {
		lacking, err := r.lackingSettings(ctx, plan, id, saved[id])
		switch {
		case admin.IsRefusal(err):
			plan.obstacle("The cluster does not accept the settings of group %q: %v. Correct that, or give the group another value first. "+
				"--no-group-settings goes on without the settings of groups.", id, err)
		case err != nil:
			return fmt.Errorf("the settings of group %q: %w", id, err)
		case len(lacking) > 0:
			plan.GroupSettings[id] = lacking
		}
	}
	return nil
}

// lackingSettings returns the configs of a group that are in the backup but not set in this
// cluster. It returns an error if the cluster would reject them.
func (r *restorer) lackingSettings(ctx context.Context, plan *Plan, group string, saved map[string]string) (map[string]string, error) {
	present, err := r.client.GroupSettings(ctx, group)
	if err != nil {
		return nil, err
	}
	lacking := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(saved)) {
		value, isSet := present[key]
		if !isSet {
			lacking[key] = saved[key]
		} else if value != saved[key] {
			plan.note("Group %q keeps %s=%s, although it had %s.", group, key, value, saved[key])
		}
	}
	if len(lacking) == 0 {
		return nil, nil
	}
	return lacking, r.client.ValidateGroup(ctx, group, lacking)
}

func (r *restorer) restoreGroupSettings(ctx context.Context, byGroup map[string]map[string]string) error {
	for _, id := range slices.Sorted(maps.Keys(byGroup)) {
		err := r.client.AlterGroup(ctx, id, byGroup[id])
		if err != nil {
			return fmt.Errorf("cannot restore the settings of group %q: %w", id, err)
		}
	}
	return nil
}
