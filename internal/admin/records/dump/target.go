package dump

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
)

// target is the plan for the topic that gets the records.
type target struct {
	clusterID string
	effective settings // own and inherited settings, as far as they are known

	// The other fields are for a topic that has to be created.
	isNew    bool
	replicas int16
	own      settings
	relaxed  settings // replaces some settings until all records are written
}

// plan decides how the records get into the topic, or why they cannot. It changes nothing.
func (l *loader) plan(ctx context.Context) (*target, error) {
	var t *target
	found, err := l.layout(ctx)
	switch {
	case found.IsInternal:
		err = fmt.Errorf("only brokers write to topic %s; load the file under another name", l.Name)
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		t, err = l.planNew(ctx, found.brokers)
	case err == nil:
		t, err = l.planExisting(ctx, len(found.Partitions))
	}
	if err != nil {
		return nil, err
	}
	t.clusterID = found.clusterID
	largest, err := l.file.measure(ctx, t.effective, l.Reporter)
	if err != nil {
		return nil, err
	}
	return t, l.settle(t, l.file.conflicts(t.effective, largest, time.Now().UnixMilli()))
}

func (l *loader) planExisting(ctx context.Context, partitions int) (*target, error) {
	if len(l.Settings) > 0 || l.ReplicationFactor > 0 {
		return nil, fmt.Errorf("topic %s exists, and --config and --replication-factor are only for a new topic", l.Name)
	}
	original := len(l.file.records)
	if partitions < original && slices.Max(l.file.records[partitions:]) > 0 {
		return nil, fmt.Errorf("topic %s has %s, but the dump has %d. Load under another name, or run: %s",
			l.Name, words.Count(partitions, "partition"), original,
			words.Command("gregor", "topics", "--bootstrap-server", "HOST:PORT", "--alter", "--topic", l.Name,
				"--partitions", fmt.Sprint(original)))
	}
	starts, err := l.offsets(ctx, partitions, request.Earliest)
	if err != nil {
		return nil, err
	}
	ends, err := l.offsets(ctx, partitions, request.Latest)
	if err != nil {
		return nil, err
	}
	if !l.Append && !slices.Equal(starts, ends) {
		return nil, fmt.Errorf("topic %s already has records. Load under another name, or give --append to add the dump after them", l.Name)
	}
	if partitions != original {
		l.warnf("Topic %s has %s, and the original had %d. "+
			"The records keep their partitions, but producers will send the same keys to others.",
			l.Name, words.Count(partitions, "partition"), original)
	}
	own, inherited, err := l.settings(ctx)
	if err == nil && own == nil {
		l.warnUnknownSettings()
	}
	return &target{effective: inherited.with(own)}, err
}

func (l *loader) warnUnknownSettings() {
	l.warnf("The settings of topic %s cannot be read, which needs the permission DescribeConfigs. "+
		"They may refuse or delete loaded records.", l.Name)
}

func (l *loader) offsets(ctx context.Context, count int, timestamp int64) ([]int64, error) {
	partitions := make([]ident.TopicPartition, count)
	for i := range partitions {
		partitions[i] = ident.TopicPartition{Topic: l.Name, Partition: int32(i)}
	}
	offsets := make([]int64, count)
	return offsets, request.Retry(ctx, l.Patience, func() error {
		found, err := request.ListOffsets(ctx, l.anyBroker(), request.NewListOffsets(timestamp, partitions...))
		for i := 0; i < count && err == nil; i++ {
			offsets[i], err = found.Of(partitions[i])
		}
		return err
	})
}

// settle relaxes a setting, warns, or refuses, for each conflict. The settings of an existing topic
// are never changed, because its other producers rely on them.
func (l *loader) settle(t *target, conflicts []conflict) error {
	var refusals []string
	for _, c := range conflicts {
		_, isChosen := l.Settings[c.key]
		isLoss := c.effect == removes || c.effect == restamps
		fact := fmt.Sprintf("With %s=%s, topic %s %s.", c.key, t.effective[c.key], l.Name, c.consequence)
		remedy := "To prevent that, run: " + l.alterCommand(settings{c.key: c.remedy})
		switch {
		case t.isNew && (c.effect == refuses || c.effect == mayRefuse || c.effect == restamps):
			t.relaxed[c.key] = c.remedy
		case c.effect == mayRefuse:
		case isLoss && (l.AllowLoss || isChosen):
			l.Reporter.Warn(fact)
		case c.effect == removesLikeOld:
			l.Reporter.Warn(fact + " " + remedy)
		default:
			if isLoss {
				fact += " To accept that, give --allow-loss."
			}
			if t.isNew {
				remedy = "To prevent that, give " + words.Command("--config", c.key+"="+c.remedy)
			}
			refusals = append(refusals, fact+" "+remedy)
		}
	}
	if len(refusals) > 0 {
		return fmt.Errorf("the settings do not suit the records.\n%s", strings.Join(refusals, "\n"))
	}
	return nil
}
