package restore

import (
	"context"
	"slices"

	"gregor/internal/backup/archive"
	"gregor/internal/tiered"
)

const withoutSchemas = "--no-schemas goes on without them. " +
	"The schema ids in the restored records then mean no schema, or one of this cluster."

// planSchemas adds the topic of the schemas, unless the cluster has them already.
func (p *Plan) planSchemas(ctx context.Context, target *targetCluster) error {
	g := p.generation
	at := slices.IndexFunc(g.Topics, func(t *archive.Topic) bool { return t.Name == g.SchemasTopic })
	if at < 0 || p.o.NoSchemas || g.Topics[at].Offsets() == 0 {
		return nil
	}
	saved := g.Topics[at]
	t := p.newTopic(saved, target)
	existing := target.Topics[t.Name]
	switch own := target.schemasTopic; {
	case t.State != "":
	case target.isOriginal(saved):
		return nil
	case target.hasRestored(g, saved):
		p.note("The cluster keeps the schemas that it has from another generation. If that one is older, later schemas are missing.")
		return nil
	case own != t.Name:
		p.obstacle("The schemas are in topic %s, but the brokers look for them in %s. Restart them with schema.registry.topic=%s. %s",
			t.Name, own, t.Name, withoutSchemas)
	case target.restores[t.Name].State != "":
		p.obstacle("Topic %s comes from another backup, and two registries cannot be merged. If that restore is unfinished, finish it, "+
			"or delete the topic. %s", t.Name, withoutSchemas)
	case existing != nil:
		t.id = existing.ID // The restore will set its records aside.
		hasSchemas, err := p.o.Client.HasSchemas(ctx, tiered.Partition{Topic: t.Name, TopicID: t.id})
		if err != nil {
			return err
		}
		if hasSchemas {
			p.obstacle("The cluster has other schemas in topic %s, and two registries cannot be merged. %s", t.Name, withoutSchemas)
		}
	}
	p.Topics = append(p.Topics, t)
	return nil
}
