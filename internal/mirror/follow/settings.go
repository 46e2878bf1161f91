package follow

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// treatment says how a topic's setting is copied.
type treatment int8

const (
	// followed is the usual case: the copy has the setting if the source's topic has it.
	followed treatment = iota
	// effective copies the value even if it is a default of the source's brokers. The defaults of
	// this cluster could remove records sooner, or refuse those of the clients that move here.
	effective
	// offered copies a value that the source's topic has, unless the copy has one. It stays when
	// the source removes it, because an operator may have set it here.
	offered
	// tiering is followed while the source's topic is tiered, if this cluster has a store.
	tiering
	// local belongs to one cluster.
	local
)

func treatmentOf(name string) treatment {
	switch name {
	case "cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms",
		"min.cleanable.dirty.ratio", "message.timestamp.type", "message.timestamp.before.max.ms", "message.timestamp.after.max.ms",
		"max.message.bytes":
		return effective
	case "flush.messages", "flush.ms", config.DeletionProtectionKey:
		return offered
	case config.TieredKey, "local.retention.ms", "local.retention.bytes":
		return tiering
	case "min.insync.replicas", "unclean.leader.election.enable", "preallocate", "file.delete.delay.ms":
		return local
	}
	k := config.Lookup(config.ScopeTopic, name)
	switch {
	case k == nil, k.Internal, strings.HasPrefix(name, "remote."), strings.HasSuffix(name, ".throttled.replicas"):
		return local
	case strings.HasPrefix(name, "confluent."): // schema validation
		return offered
	}
	return followed
}

// wanted has the changes that the settings of a copy need. An empty value deletes a setting.
type wanted struct {
	required, optional map[string]string
	note               string // note says what is not copied.
}

// wantedSettings compares the settings that the source describes with those of the copy.
func (r *round) wantedSettings(topic string, described []request.Config, own map[string]string) wanted {
	w := wanted{required: map[string]string{}, optional: map[string]string{}}
	isTiered := slices.ContainsFunc(described, func(c request.Config) bool {
		return c.Name == config.TieredKey && c.Value != nil && config.IsTrue(*c.Value)
	})
	if isTiered && !r.target.HasStore {
		w.note = "The source keeps the topic in tiered storage, which this cluster lacks, so all its records need space on the disks here"
	}
	for _, c := range described {
		how := treatmentOf(c.Name)
		if how == local || c.Value == nil || how == tiering && !(isTiered && r.target.HasStore) {
			continue
		}
		value, isSet := *c.Value, c.Source == kmsg.ConfigSourceDynamicTopicConfig || how == effective || how == tiering
		if c.Name == "cleanup.policy" && value == "" {
			value = " " // An empty policy keeps all records, and must not look like a deletion.
		}
		current, has := own[c.Name]
		if _, err := config.Lookup(config.ScopeTopic, c.Name).Parse(value); isSet && err != nil {
			w.note = fmt.Sprintf("The source's %s=%s is not valid here, and is not copied", c.Name, words.Printable(value, 100))
			continue
		}
		switch {
		case how == offered && isSet && !has:
			w.optional[c.Name] = value
		case how == offered:
		case isSet && current != value:
			w.required[c.Name] = value
		case !isSet && has && topic != r.target.schemasTopic():
			w.required[c.Name] = ""
		}
	}
	return w
}

// describe returns the settings of the source's topics. It reports the topics that it leaves out.
func (r *round) describe(ctx context.Context, topics []*source.Topic) map[string][]request.Config {
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.Name
	}
	resp, err := request.NewDescribeConfigs(kmsg.ConfigResourceTypeTopic, names).RequestWith(ctx, r.atSource(mirror.AnyBroker))
	if err != nil {
		r.fail("the settings of the source's topics cannot be read: %v", err)
		return nil
	}
	described := map[string][]request.Config{}
	for _, result := range resp.Resources {
		if err := source.Refusal(result.ErrorCode, result.ErrorMessage, "DescribeConfigs on topic "+result.ResourceName); err != nil {
			r.fail("the settings of topic %s cannot be read: %v", words.Printable(result.ResourceName, 250), err)
		} else if slices.ContainsFunc(result.Configs, func(c request.Config) bool { return c.Name == "retention.ms" }) {
			described[result.ResourceName] = result.Configs
		} else {
			r.fail("the source does not tell the retention of topic %s, so a copy could remove records too soon", result.ResourceName)
		}
	}
	return described
}

// copySettings brings the settings of the copies up to date.
func (r *round) copySettings(ctx context.Context) {
	for some := range slices.Chunk(r.dueForSettings(), topicsAtOnce) {
		described := r.describe(ctx, some)
		image := r.target.Image()
		required, optional := request.ConfigEdits{}, request.ConfigEdits{}
		for name, configs := range described {
			own := image.Topic(name)
			if own == nil {
				continue
			}
			w := r.wantedSettings(name, configs, image.Config(metadata.TopicConfig, name))
			delete(r.settingsNotes, name)
			if w.note != "" {
				r.settingsNotes[name] = w.note
			}
			r.addEdits(required, own, w.required)
			r.addEdits(optional, own, w.optional)
		}
		for _, edits := range []request.ConfigEdits{required, optional} {
			for name, err := range r.alter(ctx, edits) {
				r.settingsNotes[name] = fmt.Sprintf("This cluster refuses settings of the source (%v)", err)
			}
		}
	}
	byNote := map[string][]string{}
	for _, t := range r.following {
		if note := r.settingsNotes[t.Name]; note != "" {
			byNote[note] = append(byNote[note], t.Name)
		}
	}
	for _, note := range slices.Sorted(maps.Keys(byNote)) {
		r.leaveOut("%s: %s", note, words.SomeNamed("topic", byNote[note], namesShown))
	}
}

// dueForSettings returns the topics whose settings this round compares. Many topics take turns, so
// that an idle mirror stays cheap.
func (r *round) dueForSettings() (due []*source.Topic) {
	if r.isComplete || len(r.following) <= topicsAtOnce {
		return r.following
	}
	next, turns := "", 0
	for _, t := range r.following {
		note, hasNote := r.settingsNotes[t.Name]
		switch {
		case hasNote && note == "":
			due = append(due, t)
		case t.Name < r.nextSettings:
		case turns < topicsAtOnce:
			due = append(due, t)
			turns++
		case next == "":
			next = t.Name
		}
	}
	r.nextSettings = next
	return due
}

func (r *round) addEdits(edits request.ConfigEdits, topic *metadata.Topic, changes map[string]string) {
	if len(changes) == 0 {
		return
	}
	list := []request.ConfigEdit{r.copyStep(topic.ID, 0)}
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		if changes[name] == "" {
			list = append(list, request.DeleteConfig(name))
		} else {
			list = append(list, request.SetConfig(name, changes[name]))
		}
	}
	edits[topic.Name] = list
}

// copyStep returns the edit that makes the controller refuse a change of a topic that has stopped.
func (r *round) copyStep(topic metadata.UUID, caughtUpMs int64) request.ConfigEdit {
	change := metadata.MirrorChange{
		Step: metadata.StepCopy, Mirror: r.mirror.Name, TopicID: metadata.TextUUID(topic), CaughtUpMs: caughtUpMs,
	}
	return request.SetConfig(config.MirrorKey, change.String())
}

// alter changes the settings of topics, and returns the errors of those that the controller
// refuses.
func (r *round) alter(ctx context.Context, edits request.ConfigEdits) map[string]error {
	refused := map[string]error{}
	for resources := range slices.Chunk(request.NewAlterConfigs(kmsg.ConfigResourceTypeTopic, edits).Resources, topicsAtOnce) {
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		req.Resources = resources
		resp, err := req.RequestWith(ctx, r.target.to(mirror.AnyBroker))
		if err != nil {
			r.fail("settings cannot be changed here: %v", err)
			continue
		}
		for _, result := range resp.Resources {
			if err := ownRefusal(result.ErrorCode, result.ErrorMessage); request.IsTransient(err) {
				r.fail("settings cannot be changed here: %v", err)
			} else if err != nil {
				refused[result.ResourceName] = err
			}
		}
	}
	return refused
}

// tombstoneRetention returns the delete.retention.ms of a copy, and whether the copy is compacted.
func tombstoneRetention(settings map[string]string) (ms int64, isCompacted bool) {
	ms, _ = strconv.ParseInt(settings["delete.retention.ms"], 10, 64)
	return ms, strings.Contains(settings["cleanup.policy"], "compact")
}
