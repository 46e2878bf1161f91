package tiered

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/when"
	"gregor/internal/base/words"
	"gregor/internal/cli/tool"
	"gregor/internal/tiered/check"
)

func buildCheck(f *tool.Flags) tool.Action {
	f.About = "Compares the remote store with the segments that the running cluster knows. It lists the objects that are missing, the\n" +
		"offsets that no segment has, and the orphans, which are objects that belong to no partition.\n" +
		"The exit code is 1 if records cannot be read, or if the check fails. Orphans only cost space, and do not change the code."
	f.Examples = []string{
		"gregor tiered check --bootstrap-server localhost:9092",
		"gregor tiered check --bootstrap-server localhost:9092 --config config/server.properties --topic orders --verify",
		"gregor tiered check --bootstrap-server localhost:9092 --delete-orphans --execute",
	}
	o := newOptions(f, "With --delete-orphans: delete them.")
	topics := f.Topics("Check only these topics.")
	verify := f.Switch("verify", "Download every segment, and check its bytes.")
	deletes := f.Switch("delete-orphans", "Show which orphans can be deleted, and delete them with --execute.")
	minAge := f.String("older-than", "time",
		"With --delete-orphans: keep the orphans that are younger than this, such as 30m or 48h.").Default("1h")
	unknown := f.Switch("unknown-topics",
		"With --delete-orphans: also delete the objects of topics that the cluster does not know. Those topics can then "+
			"never be restored.")
	earlier := f.Switch("earlier-generations",
		"With --delete-orphans: also delete the orphans that gregor tiered restore --at would need.")
	return func(ctx context.Context, io tool.IO) error {
		settings := check.Options{
			Verify: verify.Seen(), MayDelete: deletes.Seen(), UnknownTopics: unknown.Seen(), EarlierGenerations: earlier.Seen(),
		}
		var err error
		settings.Topics, err = topics.Selection()
		if err != nil {
			return err
		}
		settings.MinAge, err = when.ParseDuration(minAge.Value())
		if err != nil || settings.MinAge < 0 {
			return tool.Usagef("Option older-than is %q, but must be a time such as 30m or 48h", minAge.Value())
		}
		if o.execute.Seen() && !deletes.Seen() {
			return tool.Usagef("Option execute needs --delete-orphans: the check changes nothing else")
		}
		return o.run(ctx, io, func(s *session) error { return s.check(ctx, settings, o.execute.Seen()) })
	}
}

func (s *session) check(ctx context.Context, o check.Options, deletes bool) error {
	c, err := check.Run(ctx, s.cluster, s.bucket, o)
	if err != nil {
		return err
	}
	if deletes {
		err = c.DeleteOrphans(ctx)
	}
	s.showReport(&c.Report)
	err = errors.Join(err, s.printJSON(c.Report))
	if err == nil && !c.IsSound() {
		return tool.Exit(1)
	}
	return err
}

func (s *session) showReport(r *check.Report) {
	s.say("Store: %s", place(r.Store, r.Prefix))
	if r.NotOwner != "" {
		s.say("This cluster does not write there: %s.", r.NotOwner)
	}
	if r.BackupAt.IsZero() {
		s.say("It has no backup of settings and offsets yet.")
	} else {
		s.say("Settings and offsets were last saved at %s.", r.BackupAt.UTC().Format(time.RFC3339))
	}
	s.say("The cluster has %s there, with %s.", words.Count(r.Segments, "segment"), words.Size(r.Bytes))
	if r.Verified > 0 {
		s.say("%s read and found intact.", words.Count(r.Verified, "segment"))
	}
	if s.json == nil {
		s.sayAll(faultLines(r))
		s.sayAll(orphanLines(r.Orphans))
	}
	s.sayAll(r.Notes)
	s.say("\nMissing segments: %d. Damaged: %d. Gaps: %d. Orphans: %d.", len(r.Missing), len(r.Damaged), len(r.Gaps), len(r.Orphans))
	switch {
	case r.OrphansMayFillAGap():
		s.say("Consumers wait at those offsets. The orphans may have their records, so delete none. " +
			"Keep this cluster, and read them in a second one after gregor tiered restore --read-only.")
	case !r.IsSound():
		s.say("Consumers wait at those offsets. Put the objects back, or give the records up with kafka-delete-records.")
	}
	s.concludeOrphans(r.Orphans)
}

func faultLines(r *check.Report) []string {
	var lines []string
	for _, f := range r.Missing {
		for _, key := range f.Keys {
			lines = append(lines, fmt.Sprintf("missing  %s-%d, offsets %d to %d: %s", f.Topic, f.Partition, f.First, f.Last, key))
		}
	}
	for _, f := range r.Damaged {
		lines = append(lines, fmt.Sprintf("damaged  %s-%d, offsets %d to %d: %s", f.Topic, f.Partition, f.First, f.Last, f.Error))
	}
	for _, g := range r.Gaps {
		lines = append(lines, fmt.Sprintf("gap      %s-%d, offsets %d to %d: the cluster knows no segment with them",
			g.Topic, g.Partition, g.First, g.Last))
	}
	return lines
}

func orphanLines(orphans []check.Orphan) []string {
	var lines []string
	for _, o := range orphans {
		label := "orphan "
		reason := ""
		if o.Deleted {
			label = "deleted"
		} else if o.Kept != "" {
			reason = " (kept: " + o.Kept + ")"
		}
		for _, key := range o.Keys {
			lines = append(lines, fmt.Sprintf("%s  %s%s", label, key, reason))
		}
	}
	return lines
}

func (s *session) concludeOrphans(orphans []check.Orphan) {
	var deleted, due int
	var deletedBytes, dueBytes int64
	for _, o := range orphans {
		if o.Deleted {
			deleted++
			deletedBytes += o.Bytes
		} else if o.Kept == "" {
			due++
			dueBytes += o.Bytes
		}
	}
	if deleted > 0 {
		s.say("Deleted %s with %s.", words.Count(deleted, "orphan"), words.Size(deletedBytes))
	}
	if due > 0 {
		s.say("--delete-orphans --execute deletes %s with %s.", words.Count(due, "orphan"), words.Size(dueBytes))
	}
	if slices.ContainsFunc(orphans, func(o check.Orphan) bool { return o.Kept == check.KeptForGeneration }) {
		s.say(
			"gregor tiered restore --at brings back the records of earlier generations in a new cluster. --earlier-generations gives them up.")
	}
	if slices.ContainsFunc(orphans, func(o check.Orphan) bool { return o.Kept == check.KeptUnknownTopic }) {
		s.say("gregor tiered restore brings back the topics that the cluster does not know. --unknown-topics gives them up.")
	}
}
