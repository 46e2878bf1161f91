package backup

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"

	"gregor/internal/backup/restore"
	"gregor/internal/base/words"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tiered"
	"gregor/internal/cli/tool"
	"gregor/internal/metadata"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/backup"
	tieredrestore "gregor/internal/tiered/restore"
)

// restoreFlags are the options of gregor backup restore.
type restoreFlags struct {
	at, topics, as, replicas, set, expired *tool.Flag
	cluster, withAccess                    *tool.Flag
	noOffsets, noSchemas, noACLs, execute  *tool.Flag
}

func buildRestore(f *tool.Flags) tool.Action {
	f.About = "Fills an empty cluster from a backup, or brings single topics back into a running one. The records keep their offsets. " +
		"The command overwrites nothing. Without --execute it only prints its plan. Clients cannot use a topic until it is complete."
	f.Examples = []string{
		"gregor backup restore --bootstrap-server localhost:9092 --from file:///backup/kafka --execute",
		"gregor backup restore --bootstrap-server localhost:9092 --from s3://backups/kafka --topics orders --as orders-old --execute",
	}
	connection := client.NewConnection(f)
	connection.Bootstrap.Required()
	o := newOptions(f, "from")
	flags := restoreFlags{
		at: f.String("at", "time", "Restore the last generation up to this time, such as 2026-05-17T09:30:00Z. Without this option: "+
			"the newest that has a selected topic which the cluster lacks."),
		cluster: f.String("cluster", "id", "If several clusters have written to the backup: the one to restore."),
		withAccess: f.Switch("with-access", "Add the saved users, ACLs, quotas and defaults also to a cluster that is in use. "+
			"This brings back those that were removed since."),
		topics:   newTopics(f, "Restore only these topics, with their groups, but without users, ACLs and quotas."),
		as:       f.String("as", "name", "Give the only selected topic this name. Its groups get no offsets."),
		replicas: f.Int("replication-factor", "replicas", "Give each partition this many replicas, instead of as many as it had."),
		set:      f.String("set", "key=value", "Give each restored topic this setting. May be given several times.").Repeatable(),
		expired: f.String("expired", "choice", "With delete, each topic gets its saved retention, even if that deletes restored records. "+
			"With keep, or without this option, such a topic gets an unlimited one.").
			OneOf(string(restore.KeepExpired), string(restore.DeleteExpired)),
		noOffsets: f.Switch("no-offsets", "Do not restore the positions of groups."),
		noSchemas: f.Switch("no-schemas", "Do not restore the schemas of the registry."),
		noACLs:    f.Switch("no-acls", "Do not restore the ACLs. A cluster without an authorizer needs this option."),
		execute:   f.Switch("execute", "Carry the plan out. After an interruption, run the same command again."),
	}
	return func(ctx context.Context, streams tool.IO) error {
		settings, err := flags.options()
		if err != nil {
			return err
		}
		return o.run(ctx, streams, func(s *session) error {
			return s.connected(ctx, connection, func(cluster admin.Client) error {
				settings.Client, settings.Archive = cluster, s.archive
				err := s.restore(ctx, settings, flags.execute.Seen())
				return s.orTiered(ctx, err, func(store *tiered.Store) error {
					return flags.restoreTiered(ctx, store, o.url.Value(),
						settings)
				})
			})
		})
	}
}

func (f restoreFlags) options() (o restore.Options, err error) {
	o = restore.Options{
		Cluster: f.cluster.Value(), WithAccess: f.withAccess.Seen(), As: f.as.Value(), Expired: restore.Expired(f.expired.Value()),
		NoOffsets: f.noOffsets.Seen(), NoSchemas: f.noSchemas.Seen(), NoACLs: f.noACLs.Seen(),
	}
	if o.At, err = timeOf(f.at); err != nil {
		return o, err
	}
	if o.Topics, err = expressionOf(f.topics); err != nil {
		return o, err
	}
	if f.as.Seen() && !f.topics.Seen() {
		return o, tool.Usagef("Option as needs --topics with the old name of the topic")
	}
	if err := metadata.ValidateTopicName(o.As); f.as.Seen() && err != nil {
		return o, tool.Usagef("Option as is not a valid name: %v", err)
	}
	o.Replicas, o.Settings, err = tiered.Overrides(f.replicas, f.set)
	return o, err
}

func (f restoreFlags) restoreTiered(ctx context.Context, store *tiered.Store, url string, o restore.Options) error {
	if f.as.Seen() || f.expired.Seen() || f.cluster.Seen() || f.withAccess.Seen() {
		return tool.Usagef("This store does not allow --as, --expired, --cluster or --with-access. See gregor tiered restore --help")
	}
	if err := tiered.CheckSameStore(ctx, o.Client, url); err != nil {
		return err
	}
	return store.Restore(ctx, o.Client, o.Topics, tieredrestore.Options{
		At: o.At, Latest: f.at.Value() == "latest", Replicas: o.Replicas, Settings: o.Settings, NoOffsets: o.NoOffsets,
		NoSchemas: o.NoSchemas,
	}, f.execute.Seen())
}

func (s *session) restore(ctx context.Context, o restore.Options, execute bool) error {
	plan, err := restore.Prepare(ctx, o)
	if err != nil {
		return err
	}
	topics, sizeBytes := s.showPlan(plan)
	switch {
	case len(plan.Obstacles) > 0:
		s.sayAll("Error: ", plan.Obstacles)
		s.say("Nothing was changed.")
		err = tool.Exit(1)
	case !execute:
		s.say("Nothing was changed. Add --execute to restore %s.", words.Count(topics, "topic"))
	default:
		shown := len(plan.Notes)
		var done atomic.Int64
		end := s.showProgress("Restoring", done.Load, sizeBytes)
		err = plan.Execute(ctx, &done)
		end()
		s.sayAll("Warning: ", plan.Notes[shown:])
		if err == nil {
			s.say("Restored %s.", words.Count(topics, "topic"))
		}
	}
	return cmp.Or(err, s.printJSON(plan))
}

// showPlan returns the number and the size of the topics that are still to be restored.
func (s *session) showPlan(plan *restore.Plan) (topics int, sizeBytes int64) {
	s.say("Generation %s of cluster %s:", backup.TimeText(plan.At), tool.Cell(plan.Cluster))
	rows := [][]string{{"TOPIC", "PARTITIONS", "REPLICAS", "OFFSETS", "SIZE", "STATE"}}
	for _, t := range plan.Topics {
		if t.State == backupwire.Open {
			rows = append(rows, []string{t.Name, fmt.Sprint(t.Partitions), "-", fmt.Sprint(t.Offsets), "-", "restored"})
			continue
		}
		state := "begun"
		if t.State == "" {
			state = "new"
		}
		topics++
		sizeBytes += t.SizeBytes
		rows = append(rows, []string{
			t.Name, fmt.Sprint(t.Partitions), fmt.Sprint(t.Replicas), fmt.Sprint(t.Offsets), words.Size(t.SizeBytes), state,
		})
	}
	if len(rows) > 1 {
		s.say("")
		tool.PrintTable(s.text, rows)
	}
	added := plan.Added
	s.say("\nPositions of groups: %d. Passwords and secrets: %d. ACLs: %d. Quotas: %d. Settings of groups: %d, of the cluster: %d.",
		plan.Groups, plan.Secrets, added.ACLs, added.Quotas, added.Groups, added.Settings)
	s.sayAll("Warning: ", plan.Notes)
	return topics, sizeBytes
}
