package tiered

import (
	"context"

	"gregor/internal/cli/tool"
	"gregor/internal/tiered/restore"
)

const forceHelp = "Take the prefix over even if its owner still runs. That cluster can then no longer copy or delete."

func buildClaim(f *tool.Flags) tool.Action {
	f.About = "Shows which cluster may write below the prefix, and gives that right to this cluster with --execute. It restores nothing.\n" +
		"Brokers claim an unused prefix by themselves. This command is for one that another cluster has used, or whose objects are lost,\n" +
		"and for a cluster that runs on copies of its directories, because it has moved or a backup was put back."
	f.Examples = []string{
		"gregor tiered claim --bootstrap-server localhost:9092",
		"gregor tiered claim --bootstrap-server localhost:9092 --execute",
	}
	o := newOptions(f, "Take the prefix over.")
	force := f.Switch("force", forceHelp)
	ownTopics := f.Switch("own-topics", "Go on with the topics of the store that this cluster has. "+
		"Their retention and their deletions then take effect there.")
	giveUp := f.Switch("give-up-segments", "Lose the segments that another cluster has added to this cluster's topics, "+
		"and those of the topics that this cluster has deleted.")
	return func(ctx context.Context, io tool.IO) error {
		options := restore.ClaimOptions{
			Execute:        o.execute.Seen(),
			Force:          force.Seen(),
			OwnTopics:      ownTopics.Seen(),
			GiveUpSegments: giveUp.Seen(),
		}
		return o.run(ctx, io, func(s *session) error { return s.claim(ctx, options) })
	}
}

func (s *session) claim(ctx context.Context, o restore.ClaimOptions) error {
	o.Say = s.sayLine
	s.say("Store: %s", place(s.bucket.Store().String(), s.bucket.Prefix()))
	before, err := restore.Claim(ctx, s.cluster, s.bucket, o)
	if err != nil {
		return err
	}
	if before.Ours || !o.Execute {
		s.sayLine(before.Sentence())
	}
	if !before.Ours && !o.Execute {
		s.say("Nothing was changed. Add --execute to take the prefix over.")
	}
	return s.printJSON(struct {
		OwnerBefore string `json:"ownerBefore"`
		Owns        bool   `json:"owns"`
	}{before.Claim.Cluster.ID, before.Ours || o.Execute})
}
