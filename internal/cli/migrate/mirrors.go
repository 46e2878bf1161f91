package migrate

import (
	"context"
	"errors"

	"gregor/internal/base/words"
	"gregor/internal/mirror"
)

// judgeMirrors refuses a move to Apache Kafka while a topic is the read-only copy of a mirror.
func (g goal) judgeMirrors(ctx context.Context, r *report, n *nodes, c *cluster) {
	if g.to != apache {
		return
	}
	var failure error
	for _, m := range c.nodes {
		if !m.serves || m.Program != gregor {
			continue
		}
		answer, err := mirror.Ask(ctx, n.member(m), mirror.Question{Kind: mirror.AskStatus})
		if err != nil {
			if !errors.Is(err, mirror.ErrUnsupported) {
				failure = err
			}
			continue
		}
		for _, one := range answer.Mirrors {
			var closed []string
			for _, t := range one.Topics {
				if !t.IsOpen() {
					closed = append(closed, t.Name)
				}
			}
			if len(closed) > 0 {
				r.problem("Apache Kafka would accept writes to %s of mirror %s. "+
					"Open the copies first, with gregor mirror promote or failover.", words.SomeNamed("topic", closed, 5), one.Name)
			}
		}
		return
	}
	if failure != nil {
		r.warn("No broker says whether the cluster has mirrors, whose topics must be opened first: %v.", failure)
	}
}
