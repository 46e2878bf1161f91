package follow

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// recordsAtOnce keeps a request below the controller's limit for the records of one change.
	recordsAtOnce = 5000
	// topicsAtOnce is the number of topics whose settings one request describes or changes. A round
	// that is not complete compares no more than that.
	topicsAtOnce = 250
)

// createTopics creates the topics that are new at the source.
func (r *round) createTopics(ctx context.Context) {
	for some := range slices.Chunk(r.added, topicsAtOnce) {
		described := r.describe(ctx, some)
		req := kmsg.NewPtrCreateTopicsRequest()
		records := 0
		for _, t := range some {
			if described[t.Name] == nil {
				continue
			}
			if r.emptySchemas != nil && t.Name == r.emptySchemas.Name {
				r.takeOverSchemas(ctx, t)
				continue
			}
			topic := r.newTopic(t, described[t.Name])
			if records > recordsAtOnce/2 {
				r.create(ctx, req)
				req.Topics, records = nil, 0
			}
			req.Topics = append(req.Topics, topic)
			records += 1 + len(topic.Configs) + int(topic.NumPartitions)
		}
		r.create(ctx, req)
	}
}

// newTopic returns the request for the copy of a topic. addPartitions completes a very large one.
func (r *round) newTopic(t *source.Topic, described []request.Config) kmsg.CreateTopicsRequestTopic {
	settings := map[string]string{}
	replicas := int16(-1)
	if t.Name == r.target.schemasTopic() {
		own := r.target.SchemasTopic(t.Name)
		replicas = own.ReplicationFactor
		for _, c := range own.Configs {
			settings[c.Name] = *c.Value
		}
	}
	// The settings that only some clusters accept come later, and cannot keep the records away.
	maps.Copy(settings, r.wantedSettings(t.Name, described, nil).required)
	change := metadata.MirrorChange{Step: metadata.StepCreate, Mirror: r.mirror.Name, SourceID: t.ID, SourceEpoch: t.Epoch}
	settings[config.MirrorKey] = change.String()
	return request.NewTopic(t.Name, min(t.Partitions, recordsAtOnce), replicas, settings)
}

func (r *round) create(ctx context.Context, req *kmsg.CreateTopicsRequest) {
	if len(req.Topics) == 0 {
		return
	}
	req.TimeoutMillis = int32(requestTimeout.Milliseconds())
	resp, err := req.RequestWith(ctx, r.target.to(mirror.AnyBroker))
	if err != nil {
		r.fail("new topics cannot be created here: %v", err)
		return
	}
	for _, result := range resp.Topics {
		switch err := ownRefusal(result.ErrorCode, result.ErrorMessage); {
		case err == nil:
			r.following = append(r.following, r.view.Topics[result.Topic])
			r.settingsNotes[result.Topic] = "" // Its other settings are due at once.
		case errors.Is(err, kerr.TopicAlreadyExists) && !r.isComplete:
			// The next round finds out whose topic it is.
		default:
			r.fail("topic %s cannot be created here: %v", result.Topic, err)
		}
	}
}

// addPartitions adds the partitions that the source has got.
func (r *round) addPartitions(ctx context.Context) {
	for _, t := range r.following {
		own := r.target.Image().Topic(t.Name)
		if own == nil {
			continue
		}
		for count := int32(len(own.Partitions)); count < t.Partitions; {
			count = min(count+recordsAtOnce, t.Partitions)
			if err := r.grow(ctx, t.Name, count); err != nil {
				r.fail("topic %s has %d partitions at the source, and cannot get them here: %v", t.Name, t.Partitions, err)
				break
			}
		}
	}
}

func (r *round) grow(ctx context.Context, topic string, count int32) error {
	req := metadata.NewMirrorGrowth(r.mirror.Name, topic, count, requestTimeout)
	resp, err := req.RequestWith(ctx, r.target.to(mirror.AnyBroker))
	if err != nil {
		return err
	}
	if len(resp.Topics) != 1 {
		return request.ErrIncomplete
	}
	return ownRefusal(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
}

// noteCaughtUp stores when the compacted topics last had all records of the source. A new leader
// needs that time to tell whether it may have missed tombstones.
func (r *round) noteCaughtUp(ctx context.Context) {
	const shortest, longest = time.Minute, time.Hour
	if time.Since(r.caughtUpLooked) < shortest {
		return
	}
	r.caughtUpLooked = time.Now()
	image := r.target.Image()
	due := map[string]bool{}
	for _, t := range r.following {
		settings := image.Config(metadata.TopicConfig, t.Name)
		own := metadata.MirroredOf(settings)
		keptMs, isCompacted := tombstoneRetention(settings)
		age := time.Since(time.UnixMilli(own.LastCaughtUpMs()))
		if isCompacted && age.Milliseconds() > min(keptMs/4, longest.Milliseconds()) {
			due[t.Name] = true
		}
	}
	if len(due) == 0 {
		return
	}
	status, _ := mirror.Collect(ctx, r.target.to, mirror.Question{Kind: mirror.AskStatus, Mirror: r.mirror.Name})
	edits := request.ConfigEdits{}
	for _, m := range status.Mirrors {
		for _, t := range m.Topics {
			oldest := slices.MinFunc(t.Partitions, func(a, b mirror.Partition) int {
				return cmp.Compare(a.Detail.CaughtUpMs, b.Detail.CaughtUpMs)
			})
			if due[t.Name] && oldest.Detail.CaughtUpMs > image.Mirrored(t.Name).LastCaughtUpMs() {
				edits[t.Name] = []request.ConfigEdit{r.copyStep(metadata.UUID(t.ID), oldest.Detail.CaughtUpMs)}
			}
		}
	}
	// After a failure the stored time stays too early, which is the safe side.
	r.alter(ctx, edits)
}
