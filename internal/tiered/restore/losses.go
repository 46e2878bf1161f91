package restore

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/tiered/backup"
)

// settledAfter is how long a cluster must keep running after a data loss for the loss to count as
// accepted. A restore then uses the state from after the loss. Otherwise the user must choose
// between the states before and after it.
const settledAfter = 30 * 24 * time.Hour

// damage summarizes the data that the old cluster lost in one incident.
type damage struct {
	// These fields list the topics that lost records, and the topics for which groups lost
	// committed offsets.
	records, offsets              []string
	schemas, shareState, settings bool
}

// damages has an entry for each incident in which the old cluster lost data. The key is the last
// known time before the incident, in Unix milliseconds.
type damages map[int64]*damage

func (all damages) after(t time.Time) *damage {
	if all[t.UnixMilli()] == nil {
		all[t.UnixMilli()] = &damage{}
	}
	return all[t.UnixMilli()]
}

func (d *damage) String() string {
	var parts []string
	if len(d.records) > 0 {
		parts = append(parts, "records of "+words.SomeNamed("topic", slices.Compact(slices.Clone(d.records)), shownTopics))
	}
	if len(d.offsets) > 0 {
		parts = append(parts, "offsets of groups in "+words.SomeNamed("topic", slices.Compact(slices.Clone(d.offsets)), shownTopics))
	}
	if d.shareState {
		parts = append(parts, "positions of share groups")
	}
	if d.settings {
		parts = append(parts, "settings of topics or groups")
	}
	if d.schemas {
		parts = append(parts, "schemas")
	}
	return strings.Join(parts, " and ")
}

// checkLosses handles the restore of a cluster that once lost data and then kept running. The
// remote store then has two states, from before and from after the loss. checkLosses makes the user
// choose, because only the user knows which state the applications need.
func (r *restorer) checkLosses(plan *Plan, due []*candidate) {
	all := damages{}
	for i, c := range due {
		r.addDamage(all, plan.Topics[i], c)
	}
	if plan.Schemas != nil {
		for _, loss := range plan.Schemas.losses {
			if loss.Schemas || loss.Unknown {
				all.after(loss.Before).schemas = true
			}
		}
	}
	mustChoose := false
	for _, ms := range slices.Sorted(maps.Keys(all)) {
		before := time.UnixMilli(ms)
		sentence := fmt.Sprintf("The old cluster had lost %s, and went on without them. %s restores what it had before.",
			all[ms], words.Command("--at", backup.TimeText(before)))
		if r.Latest || !r.At.IsZero() || plan.BackupAt.Sub(before) > settledAfter {
			plan.note("%s", sentence)
		} else {
			plan.obstacle("%s", sentence)
			mustChoose = true
		}
	}
	if mustChoose {
		plan.obstacle(
			"Choose such a time, or the state at the end with --at latest. With a time, groups read again what they have processed since, " +
				"and newer topics, newer settings and the segments that do not continue its history are left out. Without --execute the command shows that. " +
				"With --topic, each topic can have a time of its own.")
	}
}

func (r *restorer) addDamage(all damages, t *Topic, c *candidate) {
	if t.Local {
		return
	}
	// The remote store may contain segments from a diverged branch of the log, which the partition
	// later abandoned. They show that records were lost, even if no broker has recorded that loss.
	var forked time.Time
	for _, p := range t.Partitions {
		if p.otherHistory.After(forked) {
			forked = p.otherHistory
		}
	}
	for _, loss := range c.losses() {
		if loss.HasRecordsOf(backup.ID(c.id)) {
			d := all.after(loss.Before)
			d.records = append(d.records, t.Name)
			if forked.Sub(loss.Before) < clockSlack {
				forked = time.Time{}
			}
		}
		if loss.Settings {
			all.after(loss.Before).settings = true
		}
		if !r.NoOffsets && loss.ShareState {
			all.after(loss.Before).shareState = true
		}
		if !r.NoOffsets && slices.Contains(loss.Offsets, backup.ID(c.id)) {
			d := all.after(loss.Before)
			d.offsets = append(d.offsets, t.Name)
		}
	}
	if !forked.IsZero() {
		d := all.after(forked)
		d.records = append(d.records, t.Name)
	}
}

func (c *candidate) losses() []*backup.Loss {
	if c.saved == nil {
		return nil
	}
	return c.saved.Losses
}
