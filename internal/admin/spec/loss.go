package spec

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/metadata/trash"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	uncleanKey = "unclean.leader.election.enable"
	trashKey   = metadata.TrashRetentionKey
	trashLoss  = "deleted topics leave the trash sooner"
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
	for _, c := range changes {
		if c.Part == Settings && c.Key == trashKey && c.Loss == "" {
			c.Loss = s.lossInTrash(ctx, c, brokers)
		}
	}
	return ctx.Err()
}

// lossInTrash returns how a change of the trash's default can remove the topics that are in it, or
// "". The running brokers do not tell that: the cluster uses the longest time of all nodes, also of
// controllers and of brokers that are down.
func (s *session) lossInTrash(ctx context.Context, c *Change, brokers []layers) string {
	nextMs := milliseconds(c.To)
	if c.Action == Alter && nextMs >= milliseconds(c.From) {
		return ""
	}
	if c.Action == Remove {
		for _, b := range brokers {
			nextMs = max(nextMs, milliseconds(b.value(trashKey, []*Change{c})))
		}
	}
	var topics []trash.Topic
	err := request.Retry(ctx, patience, func() (err error) {
		if !s.supports(kmsg.DescribeCluster, 0) {
			return trash.ErrUnsupported
		}
		topics, err = trash.List(ctx, s.to(anyBroker))
		return err
	})
	if err != nil {
		return fmt.Sprintf("deleted topics may leave the trash sooner, which cannot be read: %v", err)
	}
	if slices.ContainsFunc(topics, func(t trash.Topic) bool { return t.ExpiresMs-t.DeletedMs > nextMs }) {
		return trashLoss
	}
	return ""
}

// milliseconds returns 0 for a text that is no number.
func milliseconds(text string) int64 {
	ms, _ := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	return ms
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
		if milliseconds(b.value(trashKey, ofCluster)) < milliseconds(b.value(trashKey, nil)) {
			markLoss(ofCluster, []string{trashKey}, trashLoss)
		}
	}
	topics := has.Topics
	// A topic whose settings cannot be read is listed without any, so it inherits everything too.
	if has.HidesTopics() {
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
// is lowered, and one that gives it up must change after a default is raised. The same holds for
// unclean elections. So removalIn also chooses the order, and counts a loss if both have one.
func removalIn(t Topic, changes []*Change, brokers []defaults) *config.Removal {
	next := t.Settings
	if len(changes) > 0 {
		next = changed(t.Settings, changes)
	}
	var atEnd, ifEarly, ifLate *config.Removal
	for _, d := range brokers {
		wasUnclean := config.IsTrue(cmp.Or(t.Settings[uncleanKey], d.wasUnclean))
		removalWith := func(own map[string]string, cleanup config.Cleanup, unclean string) *config.Removal {
			removal := config.RemovesSooner(d.before.With(t.Settings), cleanup.With(own))
			if removal == nil && !wasUnclean && config.IsTrue(cmp.Or(own[uncleanKey], unclean)) {
				return &config.Removal{Key: uncleanKey, Before: "false", After: "true"}
			}
			return removal
		}
		atEnd = cmp.Or(atEnd, removalWith(next, d.after, d.isUnclean))
		ifEarly = cmp.Or(ifEarly, removalWith(next, d.before, d.wasUnclean))
		ifLate = cmp.Or(ifLate, removalWith(t.Settings, d.after, d.isUnclean))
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
