package tiered

import (
	"context"

	"gregor/internal/cli/tool"
	"gregor/internal/tiered/restore"
)

const forceHelp = "Become the owner of the store's prefix even if the cluster that owns it still runs. That cluster can then no " +
	"longer copy or delete segments."

func buildClaim(f *tool.Flags) tool.Action {
	f.About = "Shows which cluster owns the prefix in the remote store. Only the owner copies and deletes segments there. With\n" +
		"--execute this cluster becomes the owner. It restores nothing.\n" +
		"Brokers claim an unused prefix by themselves. You need this command if another cluster has used the prefix, if its\n" +
		"objects are lost, or if this cluster runs on copies of its directories, because it has moved or a backup was put back.\n" +
		"If the takeover would delete records, the command refuses, and names the option that accepts that."
	f.Examples = []string{
		"gregor tiered claim --bootstrap-server localhost:9092",
		"gregor tiered claim --bootstrap-server localhost:9092 --execute",
	}
	o := newOptions(f, "Make this cluster the owner of the prefix. Without this option nothing is changed.")
	force := f.Switch("force", forceHelp)
	ownTopics := f.Switch("own-topics",
		"Needed if this cluster already has topics of the store, as after a move or a restore with --read-only. It "+
			"accepts that this cluster then deletes from the store all that has expired or was deleted in those topics.")
	giveUp := f.Switch("give-up-segments",
		"Needed if another cluster has added segments to this cluster's topics, or if this cluster has deleted a topic "+
			"whose segments are still in the store. It accepts that the records of those segments are lost to this cluster, "+
			"and that new records reuse their offsets.")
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
