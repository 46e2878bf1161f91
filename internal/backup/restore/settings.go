package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/admin/spec"
	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/inventory"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// changesAtOnce is the number of topics or groups that are changed side by side.
const changesAtOnce = 8

// planSettings chooses the replication factor and the settings of each topic, and asks the cluster
// whether it would accept them.
func (p *Plan) planSettings(ctx context.Context, target *targetCluster) error {
	topics := p.unfinished()
	var thinner, unknown []string
	for _, t := range topics {
		t.Replicas = p.o.Replicas
		if t.Replicas == 0 {
			t.Replicas = min(t.saved.Replicas, int16(len(target.Brokers)))
		}
		if p.o.Replicas == 0 && t.Replicas < t.saved.Replicas {
			thinner = append(thinner, t.Name)
		}
		unknown = append(unknown, p.chooseSettings(t)...)
		p.liftRetention(t)
	}
	if len(thinner) > 0 {
		p.note("There are fewer replicas than before for %s, because the cluster has %s running.",
			words.SomeNamed("topic", thinner, shownNames), words.Count(len(target.Brokers), "broker"))
	}
	if len(unknown) > 0 {
		slices.Sort(unknown)
		p.note("These settings of topics are not valid here, and are left out: %s.", words.Some(slices.Compact(unknown), shownNames))
	}
	if int(p.o.Replicas) > len(target.Brokers) {
		p.obstacle("The replication factor %d needs more brokers than the %d that run.", p.o.Replicas, len(target.Brokers))
		return nil
	}
	return p.validate(ctx, topics)
}

// chooseSettings fills in the settings of a topic, and returns those of its own that it leaves out.
func (p *Plan) chooseSettings(t *Topic) (unknown []string) {
	isValid := func(key, value string) bool {
		return spec.CheckKey(spec.Topics, key) == nil && spec.CheckSetting(spec.Topics, key, value) == nil
	}
	t.own = map[string]string{}
	for key, value := range t.saved.Settings {
		if isValid(key, value) {
			t.own[key] = value
		} else {
			unknown = append(unknown, words.Printable(key+"="+value, 100))
		}
	}
	t.effective = p.generation.InheritedBy(t.saved)
	maps.DeleteFunc(t.effective, func(key, value string) bool { return !isValid(key, value) })
	maps.Copy(t.effective, t.own)
	if minISR, _ := strconv.Atoi(t.effective[config.MinISRKey]); minISR > int(t.Replicas) && t.Replicas < t.saved.Replicas {
		t.set(config.MinISRKey, strconv.Itoa(int(t.Replicas)))
	}
	for key, value := range p.o.Settings {
		if !t.isSchemas {
			t.set(key, value)
		}
	}
	return unknown
}

func (t *Topic) set(key, value string) {
	t.own[key] = value
	t.effective[key] = value
}

// validate asks the cluster whether it would create the topics.
func (p *Plan) validate(ctx context.Context, topics []*Topic) error {
	refusals := make([]error, len(topics))
	wereTiered := make([]bool, len(topics))
	err := inventory.InParallel(ctx, len(topics), changesAtOnce, func(ctx context.Context, i int) error {
		wereTiered[i] = config.IsTiered(topics[i].effective)
		err := p.fit(ctx, topics[i])
		if admin.IsRefusal(err) {
			refusals[i] = err
			return nil
		}
		return err
	})
	var local []string
	for i, t := range topics {
		if refusals[i] != nil {
			p.obstacle("The cluster does not accept topic %s: %v", t.Name, refusals[i])
		} else if wereTiered[i] && !config.IsTiered(t.effective) {
			local = append(local, t.Name)
		}
	}
	if len(local) > 0 {
		p.note("The cluster has no tiered storage, so its disks need space for all records of %s.",
			words.SomeNamed("topic", local, shownNames))
	}
	return err
}

// fit changes the settings of a topic until the cluster accepts them. The cluster's defaults may
// contradict the topic's own settings, and the cluster may have no tiered storage.
func (p *Plan) fit(ctx context.Context, t *Topic) error {
	if t.State != "" {
		return p.keepTiering(ctx, t)
	}
	if !t.id.IsZero() {
		return nil
	}
	err := p.try(ctx, t, t.own)
	if !admin.IsRefusal(err) || request.IsDenial(err) {
		return err
	}
	if p.try(ctx, t, t.effective) == nil {
		t.own = maps.Clone(t.effective)
		return nil
	}
	if !config.IsTiered(t.effective) {
		return err
	}
	t.dropTiering()
	return p.fit(ctx, t)
}

// keepTiering repeats what fit has decided for a topic that an earlier run has created.
func (p *Plan) keepTiering(ctx context.Context, t *Topic) error {
	if !config.IsTiered(t.effective) {
		return nil
	}
	settings, err := p.o.Client.TopicSettings(ctx, []string{t.Name}, config.TieredKey)
	if err == nil && !config.IsTiered(settings[t.Name]) {
		t.dropTiering()
	}
	return err
}

func (t *Topic) dropTiering() {
	isForTiering := func(key, _ string) bool {
		return strings.HasPrefix(key, "remote.") || strings.HasPrefix(key, "local.retention.")
	}
	maps.DeleteFunc(t.own, isForTiering)
	maps.DeleteFunc(t.effective, isForTiering)
}

func (p *Plan) try(ctx context.Context, t *Topic, settings map[string]string) error {
	trial := t.newTopic(settings)
	if p.Topics[0].isSchemas {
		// A cluster refuses these while it has neither a schema registry nor its topic.
		delete(trial.Settings, metadata.KeyValidationKey)
		delete(trial.Settings, metadata.ValueValidationKey)
	}
	_, _, err := p.o.Client.Validate(ctx, trial)
	return err
}

// newTopic returns what creates the topic. Deletion protection comes last, so that an unfinished
// restore can be undone.
func (t *Topic) newTopic(settings map[string]string) admin.NewTopic {
	settings = maps.Clone(settings)
	delete(settings, config.DeletionProtectionKey)
	settings[config.MirrorKey] = backupwire.NewTopicSetting(t.label, t.lastEpoch())
	return admin.NewTopic{Name: t.Name, Partitions: min(t.Partitions, partitionsAtOnce), Replicas: t.Replicas, Settings: settings}
}

func (t *Topic) lastEpoch() (epoch int32) {
	for _, log := range t.saved.Logs {
		epoch = max(epoch, log.LeaderEpoch)
	}
	return epoch
}

// alignSettings gives the topics each effective setting for which any broker has another value. So
// a topic inherits what it inherited before, unless that would change it.
func (p *Plan) alignSettings(ctx context.Context, topics []*Topic, isLast bool) error {
	names := namesOf(topics)
	return request.Retry(ctx, admin.RetryTimeout, func() error {
		cluster, err := p.o.Client.Describe(ctx)
		if err != nil {
			return err
		}
		changes := make([]map[string]string, len(topics))
		for _, broker := range cluster.Brokers {
			only := admin.Client(func(int32) kmsg.Requestor { return p.o.Client(broker) })
			present, err := only.TopicSettings(ctx, names)
			if err != nil {
				return err
			}
			if len(present) < len(names) {
				return request.Transient(errors.New("a broker does not know all restored topics"))
			}
			for i, t := range topics {
				changes[i] = t.addDifferences(changes[i], present[t.Name], isLast)
			}
		}
		return inventory.InParallel(ctx, len(topics), changesAtOnce, func(ctx context.Context, i int) error {
			if len(changes[i]) == 0 {
				return nil
			}
			if err := p.o.Client.AlterTopic(ctx, names[i], changes[i]); err != nil {
				return fmt.Errorf("cannot give topic %s its settings: %w. Change them with --set", names[i], err)
			}
			return nil
		})
	})
}

func (t *Topic) addDifferences(changes, present map[string]string, withProtection bool) map[string]string {
	for key, value := range t.effective {
		now, isKnown := present[key]
		_, isOwn := t.own[key]
		if now == value || !isKnown && !isOwn || key == config.DeletionProtectionKey && !withProtection {
			continue
		}
		if changes == nil {
			changes = map[string]string{}
		}
		changes[key] = value
	}
	return changes
}

func namesOf(topics []*Topic) []string {
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.Name
	}
	return names
}
