package settings

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// A leader that deletes records makes all its followers delete them too. So one broker with a short
// default, such as a new one with the sample file, could empty a cluster that keeps records for
// ever. Therefore each broker keeps records as long as any registered broker would. A lower value
// in the files takes effect when all brokers have it.
//
// Brokers that are down count too. Otherwise the records would go while the others restart.

// otherCleanup has the defaults for retention and compaction of another broker.
type otherCleanup struct {
	broker  int32
	cleanup config.Cleanup
}

// otherCleanups returns the defaults of other brokers that differ from those of self, each only
// once. A value that is stored for self replaces theirs, because the operator has asked for it on
// this broker.
func otherCleanups(image *metadata.Image, self int32) (others []otherCleanup) {
	stored := func(broker int32) map[string]string {
		return image.Config(metadata.BrokerConfig, strconv.Itoa(int(broker)))
	}
	of := func(b *metadata.Broker) config.Cleanup {
		ofCluster := image.Config(metadata.BrokerConfig, "")
		return config.InheritedCleanup(stored(self), stored(b.ID), ofCluster, metadata.AnnouncedSettings(b.Features))
	}
	known := map[config.Cleanup]bool{}
	if b := image.Broker(self); b != nil {
		known[of(b)] = true
	}
	for b := range image.Brokers() {
		// Apache Kafka does not announce its settings.
		if cleanup := of(b); b.HonoursProtection() && !known[cleanup] {
			known[cleanup] = true
			others = append(others, otherCleanup{b.ID, cleanup})
		}
	}
	return others
}

// changesBrokers reports whether a delta changes the registration or the settings of any broker.
func changesBrokers(delta *metadata.Delta) bool {
	for range delta.Brokers() {
		return true
	}
	return ChangesConfigs(delta, metadata.BrokerConfig)
}

func changesOtherCleanups(delta *metadata.Delta, image *metadata.Image, self int32) bool {
	return changesBrokers(delta) && !slices.Equal(otherCleanups(delta.Base(), self), otherCleanups(image, self))
}

// keepAsLongAs raises the limits of c that are lower than the given ones. The cleanup policy stays,
// because it also decides whether records need a key.
func keepAsLongAs(c *log.Config, limits map[string]int64) {
	c.RetentionMs = longerRetention(c.RetentionMs, limits["retention.ms"])
	c.RetentionBytes = longerRetention(c.RetentionBytes, limits["retention.bytes"])
	c.MinCompactionLagMs = max(c.MinCompactionLagMs, limits["min.compaction.lag.ms"])
	c.MaxCompactionLagMs = max(c.MaxCompactionLagMs, limits["max.compaction.lag.ms"])
	c.DeleteRetentionMs = max(c.DeleteRetentionMs, limits["delete.retention.ms"])
}

func longerRetention(own, other int64) int64 {
	if own < 0 || other == math.MaxInt64 {
		return -1
	}
	return max(own, other)
}

// ShowLongestRetention puts the limits that are in force into the description of a topic. Mirrors
// and backups copy these values, so a shorter one would delete the records of the copy.
func (p *Dynamic) ShowLongestRetention(entries []config.Entry, overrides map[string]string) {
	others := *p.others.Load()
	if len(others) == 0 {
		return
	}
	longest := p.live.Load().Cleanup().With(overrides).Limits()
	for _, other := range others {
		limits := other.cleanup.With(overrides).Limits()
		for i, e := range entries {
			if limit := limits[e.Name]; limit > longest[e.Name] {
				longest[e.Name] = limit
				if strings.HasPrefix(e.Name, "retention.") {
					limit = longerRetention(0, limit)
				}
				entries[i].Value = new(strconv.FormatInt(limit, 10))
			}
		}
	}
}

// longestOffsetsRetentionMs returns the highest offsets.retention.minutes that a broker has
// announced, in milliseconds, or 0 if there is none.
func longestOffsetsRetentionMs(image *metadata.Image) (longest int64) {
	for b := range image.Brokers() {
		text := config.BrokerOnlyCleanup(config.OffsetsRetentionKey, metadata.AnnouncedSettings(b.Features))
		if minutes, err := strconv.ParseInt(text, 10, 32); err == nil && b.HonoursProtection() {
			longest = max(longest, minutes*60_000)
		}
	}
	return longest
}

// reportLongerRetention tells the operator why this broker keeps more than its own settings say.
func (p *Dynamic) reportLongerRetention(report health.Report) {
	if !p.live.Load().Roles().Broker {
		return
	}
	for _, other := range *p.others.Load() {
		if removal := config.RemovesSooner(other.cleanup, p.live.Load().Cleanup()); removal != nil {
			report(health.Problem{
				Kind:    health.DoubtfulSetting,
				Subject: fmt.Sprintf("%s of broker %d", removal.Key, other.broker),
				Detail: fmt.Sprintf("this broker has %s, and keeps records as long as broker %d does; "+
					"give both the same value, or unregister that broker if it is gone", removal, other.broker),
			})
		}
	}
}
