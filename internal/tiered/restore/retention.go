package restore

import (
	"fmt"
	"maps"
	"math"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/config"
)

// Contents describes the records with which a topic is restored, from the remote store or from a
// complete backup.
type Contents struct {
	Topic   string
	SavedAt time.Time
	// OldestMs is the lowest timestamp by which retention judges the start of a partition.
	OldestMs int64
	// LargestBytes is the size of the largest partition.
	LargestBytes int64
}

// LiftRetention returns the settings that keep a topic's retention from deleting restored records,
// and a sentence for the user. Both are empty if no record is in danger. It takes the effective
// settings of the topic, and leaves alone those that the user has chosen.
//
// Records go on aging in a backup, where nobody can read them. So they are in danger if they expire
// before that time has passed once more. A pause of the retention, as after the trash, would not be
// enough: the saved limit may itself be the mistake, or may have been raised since.
func (c Contents) LiftRetention(effective, chosen map[string]string) (changes map[string]string, note string) {
	if policy, isKnown := effective[cleanupPolicyKey]; isKnown && !strings.Contains(policy, "delete") {
		return nil, ""
	}
	needed := map[string]int64{"ms": time.Now().Add(max(time.Since(c.SavedAt), 0)).UnixMilli() - c.OldestMs, "bytes": c.LargestBytes}
	changes = map[string]string{}
	var lifted, former []string
	for _, unit := range []string{"ms", "bytes"} {
		key := "retention." + unit
		limit, err := strconv.ParseInt(effective[key], 10, 64)
		if _, isChosen := chosen[key]; isChosen || err != nil || limit < 0 || limit >= needed[unit] {
			continue
		}
		changes[key] = "-1"
		if config.IsTrue(effective[copyDisabledKey]) {
			changes["local."+key] = "-2" // Such a topic must keep as much on its disks as in all.
		}
		lifted = append(lifted, key+"=-1")
		former = append(former, key+"="+effective[key])
	}
	if len(changes) == 0 {
		return nil, ""
	}
	return changes, fmt.Sprintf("Topic %s gets %s, because its retention would delete restored records. It grows until you run: %s",
		c.Topic, strings.Join(lifted, " and "), words.Command("gregor", "configs", "--bootstrap-server", "HOST:PORT", "--alter",
			"--topic", c.Topic, "--add-config", strings.Join(former, ",")))
}

// planRetention decides which limits a topic loses when its restore ends. Until then it applies no
// retention.
func (r *restorer) planRetention(plan *Plan, t *Topic, effective map[string]string) {
	c := Contents{Topic: t.Name, SavedAt: plan.BackupAt, OldestMs: math.MaxInt64}
	for _, p := range t.Partitions {
		c.LargestBytes = max(c.LargestBytes, p.Bytes)
		if len(p.segments) > 0 {
			c.OldestMs = min(c.OldestMs, p.segments[0].MaxTimestamp)
		}
	}
	// A topic that an earlier run has created gets the chosen settings only at the end.
	final := map[string]string{}
	maps.Copy(final, effective)
	maps.Copy(final, r.Settings)
	changes, note := c.LiftRetention(final, r.Settings)
	r.lifted[t.Name] = changes
	if note != "" {
		plan.note("%s", note)
	}
}
