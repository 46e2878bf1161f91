package spec

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	uncleanKey = "unclean.leader.election.enable"
	trashKey   = metadata.TrashRetentionKey
)

// layers has the settings of one broker by their source.
type layers map[kmsg.ConfigSource]map[string]string

// brokerSettings returns some settings of each broker that runs, or nil if the user may not read
// them.
func (s *session) brokerSettings(ctx context.Context, brokers []int32, keys ...string) (all []layers, _ error) {
	for _, id := range brokers {
		req := request.NewDescribeBrokerConfigs(id, keys...)
		req.IncludeSynonyms = true
		var described []request.Config
		err := request.Retry(ctx, patience, func() (err error) {
			described, err = request.DescribeConfigs(ctx, s.to(id), req, request.Answer)
			return err
		})
		if request.IsDenial(err) {
			return nil, nil
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read the settings of broker %d: %w", id, err)
		}
		l := layers{}
		for _, c := range described {
			for _, synonym := range c.ConfigSynonyms {
				if l[synonym.Source] == nil {
					l[synonym.Source] = map[string]string{}
				}
				if synonym.Value != nil {
					l[synonym.Source][synonym.Name] = *synonym.Value
				}
			}
		}
		all = append(all, l)
	}
	return all, nil
}

// with returns the layers in order of precedence, after changes of the cluster's settings.
func (l layers) with(changes []*Change) []map[string]string {
	return []map[string]string{
		l[kmsg.ConfigSourceDynamicBrokerConfig], changed(l[kmsg.ConfigSourceDynamicDefaultBrokerConfig], changes),
		l[kmsg.ConfigSourceStaticBrokerConfig],
	}
}

// value returns the effective value of a setting after the changes.
func (l layers) value(key string, changes []*Change) string {
	for _, layer := range l.with(changes) {
		if value, isSet := layer[key]; isSet {
			return value
		}
	}
	return *cmp.Or(config.Lookup(config.ScopeBroker, key).Default, new(""))
}

func changed(settings map[string]string, changes []*Change) map[string]string {
	next := map[string]string{}
	maps.Copy(next, settings)
	for _, c := range changes {
		if c.Action == Remove {
			delete(next, c.Key)
		} else {
			next[c.Key] = c.To
		}
	}
	return next
}

// lossKeys returns the settings of brokers that decide when records go.
func lossKeys() []string { return append(config.BrokerCleanupKeys(), uncleanKey, trashKey) }

// concernsRecords reports whether a change is about a setting that decides when records go.
func (c *Change) concernsRecords() bool {
	if c.Part == Settings {
		return slices.Contains(lossKeys(), c.Key)
	}
	return c.Part == Topics && (config.IsCleanupKey(c.Key) || c.Key == uncleanKey || c.Key == config.RecoveryTimeoutKey)
}

// findLosses sets the Loss of the changes that can remove records.
func (s *session) findLosses(ctx context.Context, has *Reading, changes []*Change) error {
	var brokers []layers
	if slices.ContainsFunc(changes, (*Change).concernsRecords) {
		var err error
		if brokers, err = s.brokerSettings(ctx, has.brokers, lossKeys()...); err != nil {
			return err
		}
	}
	markLosses(has, changes, brokers)
	return nil
}

// defaults is what topics inherit on one broker, before and after the cluster's settings change.
type defaults struct {
	before, after         config.Cleanup
	wasUnclean, isUnclean string
}

// markLosses is the pure part of findLosses. Without brokers it assumes the worst defaults.
func markLosses(has *Reading, changes []*Change, brokers []layers) {
	var ofCluster []*Change
	ofTopics := map[string][]*Change{}
	for _, c := range changes {
		switch {
		case c.Part == Settings:
			ofCluster = append(ofCluster, c)
		case c.Part == Topics && c.Key != "":
			ofTopics[c.Name] = append(ofTopics[c.Name], c)
		case c.Part == Topics && c.Action == Remove:
			c.Loss = "it deletes the records of the topic"
		}
	}
	var known []defaults
	for _, b := range brokers {
		d := defaults{
			config.InheritedCleanup(b.with(nil)...), config.InheritedCleanup(b.with(ofCluster)...),
			b.value(uncleanKey, nil), b.value(uncleanKey, ofCluster),
		}
		if !slices.Contains(known, d) {
			known = append(known, d)
		}
		was, _ := strconv.ParseInt(b.value(trashKey, nil), 10, 64)
		if is, _ := strconv.ParseInt(b.value(trashKey, ofCluster), 10, 64); is < was {
			markLoss(ofCluster, []string{trashKey}, "deleted topics leave the trash sooner")
		}
	}
	topics := has.Topics
	if len(has.Missing) > 0 {
		topics = append(slices.Clone(topics), Topic{Name: "(hidden)"})
	}
	inheriting := map[config.Removal][]string{}
	for _, t := range topics {
		all := known
		if len(all) == 0 {
			// Only a setting that the topic gives up falls through to the unknown default.
			inherited := has.Inherited[t.Name]
			worst, unclean := config.ShortestCleanup().With(inherited), cmp.Or(inherited[uncleanKey], "true")
			all = []defaults{{worst, worst, unclean, unclean}}
		}
		removal := removalIn(t, ofTopics[t.Name], all)
		if removal != nil && !markLoss(ofTopics[t.Name], []string{removal.Key}, removal.String()) {
			inheriting[*removal] = append(inheriting[*removal], t.Name)
		}
	}
	byText := func(a, b config.Removal) int { return cmp.Compare(a.String(), b.String()) }
	for _, removal := range slices.SortedFunc(maps.Keys(inheriting), byText) {
		var keys []string
		for _, inherited := range config.Lookup(config.ScopeTopic, removal.Key).Inherits {
			keys = append(keys, inherited.Name)
		}
		markLoss(ofCluster, keys, removal.String()+" for "+words.SomeNamed("topic", inheriting[removal], 5))
	}
}

// markLoss sets the Loss of the changes with one of the keys, and reports whether there is any.
func markLoss(changes []*Change, keys []string, loss string) (isMarked bool) {
	for _, c := range changes {
		if slices.Contains(keys, c.Key) {
			c.Loss, isMarked = loss, true
		}
	}
	return isMarked
}

// removalIn returns how a topic would lose records on some broker, or nil.
//
// The topic's settings and the cluster's change in two requests, and retention also runs between
// them, or after an interruption. A topic that gets its own retention must change before a default
// is lowered, and one that gives it up must change after a default is raised. So removalIn also
// chooses the order, and counts a loss if both orders have one.
func removalIn(t Topic, changes []*Change, brokers []defaults) *config.Removal {
	next := t.Settings
	if len(changes) > 0 {
		next = changed(t.Settings, changes)
	}
	var atEnd, ifEarly, ifLate *config.Removal
	for _, d := range brokers {
		before := d.before.With(t.Settings)
		atEnd = cmp.Or(atEnd, config.RemovesSooner(before, d.after.With(next)))
		ifEarly = cmp.Or(ifEarly, config.RemovesSooner(before, d.before.With(next)))
		ifLate = cmp.Or(ifLate, config.RemovesSooner(before, d.after.With(t.Settings)))
		if config.IsTrue(cmp.Or(next[uncleanKey], d.isUnclean)) && !config.IsTrue(cmp.Or(t.Settings[uncleanKey], d.wasUnclean)) {
			atEnd = cmp.Or(atEnd, &config.Removal{Key: uncleanKey, Before: "false", After: "true"})
		}
	}
	for _, c := range changes {
		c.isLate = ifEarly != nil && ifLate == nil
	}
	if config.GivesUpSooner(t.Settings, next) {
		key := config.RecoveryTimeoutKey
		atEnd = cmp.Or(atEnd, &config.Removal{Key: key, Before: cmp.Or(t.Settings[key], "-1"), After: next[key]})
	}
	if atEnd == nil && ifLate != nil {
		return ifEarly
	}
	return atEnd
}
