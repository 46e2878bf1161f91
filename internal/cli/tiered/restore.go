package tiered

import (
	"cmp"
	"context"
	"errors"
	"math"
	"strings"
	"time"

	"gregor/internal/base/when"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/tiered/restore"
)

// restoreFlags are the options of gregor tiered restore.
type restoreFlags struct {
	topics, localTopics, replicas, set *tool.Flag
	withGaps, afterGaps, noOffsets     *tool.Flag
	noSchemas, readOnly, force         *tool.Flag
	at, noGroupSettings                *tool.Flag
}

func buildRestore(f *tool.Flags) tool.Action {
	f.About = "Recreates the topics of a remote store in a new cluster whose brokers are set up with that store. Each partition gets its\n" +
		"records up to the last copied segment, under their old offsets; later records are lost. Groups get their settings and\n" +
		"committed offsets. The records stay in the store, and only those of the schema registry are copied.\n" +
		"Without --execute it says what would be restored and what is missing, and changes nothing. Start the clients afterwards."
	f.Examples = []string{
		"gregor tiered restore --bootstrap-server localhost:9092",
		"gregor tiered restore --bootstrap-server localhost:9092 --config config/server.properties --execute",
		"gregor tiered restore --bootstrap-server localhost:9092 --topic orders --read-only --replication-factor 1 --execute",
	}
	o := newOptions(f,
		"Restore, and return when clients can use the topics. After Ctrl-C or a crash, run the same command again to finish.")
	flags := restoreFlags{
		topics: f.Topics("Restore only these topics. A name also restores a deleted topic whose segments are still in the store. " +
			"If several topics had the same name, give the topic id."),
		at: f.String("at", "time",
			"Go back to the backup of this time, such as 2026-05-17T09:30:00Z: its topics, settings and offsets. Each "+
				"partition gets the records that it had then, and the later segments that continue them. gregor tiered "+
				"generations lists the times. If the old cluster has lost data and gone on, the restore refuses until you give a "+
				"time before the loss, or the word latest for the newest state."),
		noGroupSettings: f.Switch("no-group-settings", "Do not restore the settings of groups."),
		localTopics: f.Switch("local-topics",
			"Also create the topics that had no tiered storage, with their settings and without records."),
		replicas: f.Int("replication-factor", "replicas",
			"Give each partition this many replicas, instead of as many as it had. Use this if the new cluster has fewer brokers."),
		set: f.String("set", "key=value",
			"Give each restored topic this setting. A retention that you give here applies even if it deletes restored "+
				"records. Otherwise such a topic gets an unlimited one. May be given several times.").Repeatable(),
		withGaps: f.Switch("with-gaps",
			"The restore refuses if segments are missing in the middle of a partition. With this option it restores all "+
				"segments that are left, and you must move consumers past each gap. Missing segments cannot be added later."),
		afterGaps: f.Switch("after-gaps",
			"If segments are missing, start each partition after its last gap. The records before the gap are given up for "+
				"good. Not with --with-gaps."),
		noOffsets: f.Switch("no-offsets", "Do not restore the committed offsets of groups."),
		noSchemas: f.Switch("no-schemas",
			"Do not restore the schemas of the registry. The schema ids in restored records then name no schema, or one that "+
				"the new cluster already has. New schemas still skip the ids that restored records may use."),
		readOnly: f.Switch("read-only",
			"Only read the store, for example to rehearse a restore beside the running cluster. That cluster stays the owner "+
				"of the store's prefix, and this cluster never copies or deletes there. Not with --force."),
		force: f.Switch("force", forceHelp),
	}
	return func(ctx context.Context, io tool.IO) error {
		settings, err := flags.options()
		if err != nil {
			return err
		}
		return o.run(ctx, io, func(s *session) error { return s.restore(ctx, settings, o.execute.Seen()) })
	}
}

func (f restoreFlags) options() (restore.Options, error) {
	o := restore.Options{
		LocalTopics: f.localTopics.Seen(),
		WithGaps:    f.withGaps.Seen(),
		AfterGaps:   f.afterGaps.Seen(),
		NoOffsets:   f.noOffsets.Seen(),
		NoSchemas:   f.noSchemas.Seen(),
		ReadOnly:    f.readOnly.Seen(),
		Force:       f.force.Seen(),

		NoGroupSettings: f.noGroupSettings.Seen(),
		Latest:          f.at.Value() == "latest",
	}
	err := cmp.Or(tool.Exclude(f.readOnly, f.force), tool.Exclude(f.withGaps, f.afterGaps))
	if err != nil {
		return o, err
	}
	if f.at.Seen() && !o.Latest {
		o.At, err = when.Parse(f.at.Value(), time.Now())
		if err != nil {
			return o, tool.Usagef("Option at must be latest, or a time. %v", err)
		}
	}
	o.Topics, err = f.topics.Selection()
	if err != nil {
		return o, err
	}
	o.Replicas, o.Settings, err = Overrides(f.replicas, f.set)
	if err == nil {
		err = checkStaysTiered(o)
	}
	return o, err
}

func checkStaysTiered(o restore.Options) error {
	if _, isSet := o.Settings[config.TieredKey]; isSet {
		return tool.Usagef("Option set cannot change %s", config.TieredKey)
	}
	return nil
}

// Overrides reads the options --replication-factor and --set of a restore.
func Overrides(replicas, set *tool.Flag) (factor int16, settings map[string]string, _ error) {
	if replicas.Seen() && (replicas.Int() < 1 || replicas.Int() > math.MaxInt16) {
		return 0, nil, tool.Usagef("Option replication-factor is %d, but must be from 1 to the number of brokers", replicas.Int())
	}
	settings = map[string]string{}
	for _, pair := range set.Values() {
		key, value, isPair := strings.Cut(pair, "=")
		if !isPair || key == "" {
			return 0, nil, tool.Usagef("Option set is %q, but must be key=value", pair)
		}
		if key == metadata.RestoreKey || key == config.MirrorKey {
			return 0, nil, tool.Usagef("Option set cannot change %s", key)
		}
		settings[key] = value
	}
	return int16(replicas.Int()), settings, nil
}

func (s *session) restore(ctx context.Context, o restore.Options, execute bool) error {
	o.Say = s.sayLine
	do := restore.Prepare
	if execute {
		do = restore.Execute
	}
	plan, err := do(ctx, s.cluster, s.bucket, o)
	isRefused := errors.Is(err, restore.ErrObstacles)
	if err != nil && !isRefused {
		return err
	}
	if plan.Executed {
		s.say("")
	}
	s.showPlan(plan)
	err = s.printJSON(plan)
	if err == nil && len(plan.Obstacles) > 0 {
		return tool.Exit(1)
	}
	return err
}
