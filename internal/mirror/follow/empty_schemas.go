package follow

import (
	"context"
	"errors"
	"slices"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered"
	"gregor/internal/tiered/admin"
)

// The topic of the schemas cannot be deleted while a registry uses it. So the mirror takes over one
// that has no schemas, with the step of a reverse and a cut at offset 0. That step deletes nothing:
// a schema that is registered at the same moment is set aside, which the broker reports.

// isEmptySchemasTopic reports whether a topic of this cluster is the registry's, and is empty.
func (r *round) isEmptySchemasTopic(ctx context.Context, t *metadata.Topic) bool {
	if t.Name != r.target.schemasTopic() || len(t.Partitions) != 1 || t.ID == r.usedSchemasTopic {
		return false
	}
	hasSchemas, err := admin.Client(r.target.Client).HasSchemas(ctx, tiered.Partition{Topic: t.Name, TopicID: t.ID})
	if err != nil {
		r.fail("topic %s of this cluster cannot be read: %v", t.Name, err)
		return false
	}
	if hasSchemas {
		r.usedSchemasTopic = t.ID
	}
	return !hasSchemas
}

// takeOverSchemas lets the empty topic of this cluster follow that of the source.
func (r *round) takeOverSchemas(ctx context.Context, t *source.Topic) {
	change := metadata.MirrorChange{
		Step: metadata.StepReverse, TopicID: metadata.TextUUID(r.emptySchemas.ID), SourceID: t.ID, SourceEpoch: t.Epoch, Cuts: []int64{0},
	}
	r.changeSchemasTopic(ctx, change)
	if r.target.Image().Mirrored(t.Name).Follows() {
		r.following = append(r.following, t)
		r.settingsNotes[t.Name] = "" // Its settings are due at once.
	}
}

// finishTakingSchemas waits until the leader has obeyed the cut, and stores that. It finds its work
// in the metadata, so a later round or another broker finishes what this round could not.
func (r *round) finishTakingSchemas(ctx context.Context) {
	image, name := r.target.Image(), r.target.schemasTopic()
	own := image.Mirrored(name)
	if !own.Follows() || own.Mirror != r.mirror.Name || own.Aligned || !slices.Equal(own.Cuts, []int64{0}) {
		return
	}
	err := request.Retry(ctx, requestTimeout, func() error {
		partitions := r.ownPartitions(ctx, mirror.AskStatus, []string{name})[name]
		if len(partitions) == 0 || !partitions[0].Detail.Obeys || partitions[0].Detail.IsBlocked {
			return request.Transient(errors.New("its leader here has not confirmed the change"))
		}
		return nil
	})
	if err != nil {
		r.fail("topic %s does not follow yet: %v", name, err)
		return
	}
	r.changeSchemasTopic(ctx, metadata.MirrorChange{Step: metadata.StepAlign, TopicID: metadata.TextUUID(image.Topic(name).ID)})
}

func (r *round) changeSchemasTopic(ctx context.Context, change metadata.MirrorChange) {
	name := r.target.schemasTopic()
	change.Mirror = r.mirror.Name
	if err := r.alter(ctx, request.ConfigEdits{name: {request.SetConfig(config.MirrorKey, change.String())}})[name]; err != nil {
		r.fail("topic %s cannot follow the source: %v", name, err)
	}
}
