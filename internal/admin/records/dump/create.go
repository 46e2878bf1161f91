package dump

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"gregor/internal/admin/records/write"
	"gregor/internal/base/clock"
	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// neverCopied lists the settings that name the brokers or the remote objects of the original.
var neverCopied = []string{
	"leader.replication.throttled.replicas", "follower.replication.throttled.replicas", "remote.log.topic.name", "remote.log.restore",
}

// shapesRecords reports whether a setting decides which records a topic has. A copy gets the value
// of such a setting even if the original has only inherited it.
func shapesRecords(key string) bool {
	return config.IsCleanupKey(key) && key != config.TieredKey || key == "message.timestamp.type" || key == "max.message.bytes"
}

// planNew plans a topic that is as much like the original as the cluster allows.
func (l *loader) planNew(ctx context.Context, brokers int) (*target, error) {
	h := l.file.header
	t := &target{isNew: true, replicas: l.ReplicationFactor, relaxed: settings{}}
	if t.replicas == 0 {
		t.replicas = int16(min(int(h.ReplicationFactor), brokers))
		if t.replicas < h.ReplicationFactor {
			l.warnf("The replication factor is %d instead of %d, because the cluster has %s.",
				t.replicas, h.ReplicationFactor, words.Count(brokers, "running broker"))
		}
	}
	if len(l.file.sourceSettings()) == 0 {
		l.warnf("The dump lacks the settings of the original, so topic %s gets the defaults of the cluster.", l.Name)
	}
	if err := l.propose(ctx, t, l.Settings); err != nil {
		return nil, err
	}
	if len(t.effective) == len(t.own) {
		l.warnUnknownSettings()
	}
	wanted := l.likeOriginal(t)
	err := l.propose(ctx, t, wanted)
	if isRefusedSetting(err) {
		err = l.proposeEach(ctx, t, wanted)
	}
	return t, err
}

// likeOriginal returns the settings for the new topic. t.effective must have the cluster's
// defaults.
func (l *loader) likeOriginal(t *target) settings {
	wanted := settings{}
	for key, value := range l.file.header.Defaults {
		if shapesRecords(key) && t.effective[key] != value {
			wanted[key] = value
		}
	}
	for key, value := range l.file.header.Settings {
		if slices.Contains(neverCopied, key) {
			l.warnf("The setting %s is left out, because it has a meaning only for the original.", key)
		} else {
			wanted[key] = value
		}
	}
	const minISR = "min.insync.replicas"
	if needed := t.effective.with(wanted).limit(minISR); needed != unlimited && needed > int64(t.replicas) && l.Settings[minISR] == "" {
		wanted[minISR] = strconv.Itoa(int(t.replicas))
		l.warnf("The setting %s is %d instead of %d, because the topic has no more replicas.", minISR, t.replicas, needed)
	}
	return wanted.with(l.Settings)
}

// proposeEach adds the settings that the cluster accepts, and warns about the others. It makes two
// rounds, because a setting may be valid only together with another.
func (l *loader) proposeEach(ctx context.Context, t *target, wanted settings) error {
	for _, isLastRound := range []bool{false, true} {
		for _, key := range wanted.keys() {
			if _, isAccepted := t.own[key]; isAccepted {
				continue
			}
			err := l.propose(ctx, t, t.own.with(settings{key: wanted[key]}))
			if err != nil && !isRefusedSetting(err) {
				return err
			}
			if err != nil && isLastRound {
				l.warnf("The setting %s=%s is left out, because the cluster refuses it: %v", key, wanted[key], errors.Unwrap(err))
			}
		}
	}
	return nil
}

func isRefusedSetting(err error) bool {
	return errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.PolicyViolation)
}

// propose asks whether the cluster would create the topic with these settings. If so, the settings
// become those of t.
func (l *loader) propose(ctx context.Context, t *target, own settings) error {
	result, err := l.requestTopic(ctx, t, own, true)
	if err != nil {
		return err
	}
	t.own = own
	t.effective = own.with(nil)
	for _, c := range result.Configs {
		if c.Value != nil {
			t.effective[c.Name] = *c.Value
		}
	}
	return nil
}

func (l *loader) create(ctx context.Context, t *target) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx, cancel := clock.WithGrace(ctx, write.AnswerGrace)
	defer cancel()
	_, err := l.requestTopic(ctx, t, t.own.with(t.relaxed), false)
	_, isAnswer := errors.AsType[*kerr.Error](err)
	l.result.Created = err == nil
	l.result.MayBeCreated = err != nil && (!isAnswer || request.IsTransient(err) || errors.Is(err, kerr.TopicAlreadyExists))
	if len(t.relaxed) > 0 && (l.result.Created || l.result.MayBeCreated) {
		final := settings{}
		for key := range t.relaxed {
			final[key] = t.effective[key]
		}
		l.result.FinishCommand = l.alterCommand(final)
	}
	return err
}

func (l *loader) requestTopic(ctx context.Context, t *target, own settings, validateOnly bool) (kmsg.CreateTopicsResponseTopic, error) {
	var result kmsg.CreateTopicsResponseTopic
	err := request.Retry(ctx, l.Patience, func() (err error) {
		req := request.NewCreateTopic(request.NewTopic(l.Name, l.file.header.Partitions, t.replicas, own), l.Patience)
		req.ValidateOnly = validateOnly
		result, err = request.CreateTopic(ctx, l.anyBroker(), req, request.Answer)
		return err
	})
	if err != nil {
		return result, fmt.Errorf("topic %s cannot be created: %w", l.Name, l.denied(err, "Create"))
	}
	return result, nil
}

// finish gives a new topic the settings that were relaxed for the load.
func (l *loader) finish(ctx context.Context, t *target) error {
	var edits []request.ConfigEdit
	for key := range t.relaxed {
		if value, isOwn := t.own[key]; isOwn {
			edits = append(edits, request.SetConfig(key, value))
		} else {
			edits = append(edits, request.DeleteConfig(key))
		}
	}
	if len(edits) == 0 {
		return nil
	}
	err := request.Retry(ctx, l.Patience, func() error {
		req := request.NewAlterConfigs(kmsg.ConfigResourceTypeTopic, request.ConfigEdits{l.Name: edits})
		return request.AlterConfigs(ctx, l.anyBroker(), req, request.Answer)
	})
	if err != nil {
		return fmt.Errorf("the last settings cannot be set: %w", l.denied(err, "AlterConfigs"))
	}
	l.result.FinishCommand = ""
	return nil
}
