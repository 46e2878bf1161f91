package backup

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"gregor/internal/backup/create"
	"gregor/internal/backup/upkeep"
	"gregor/internal/base/words"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/backup"
)

// piecesAtOnce keeps a distant store busy.
const piecesAtOnce = 6

func buildCreate(f *tool.Flags) tool.Action {
	f.About = "Saves a running cluster of gregor or Apache Kafka: the records with their offsets, the settings, the positions of groups, " +
		"schemas, ACLs and quotas. With a key it encrypts the records, and saves the users too. It copies only what the backup lacks, " +
		"also after an interruption, and deletes nothing."
	f.Examples = []string{
		"gregor backup create --bootstrap-server localhost:9092 --to file:///backup/kafka",
		"gregor backup create --bootstrap-server localhost:9092 --to s3://backups/kafka --key backup.key --topics 'orders.*'",
	}
	connection := client.NewConnection(f)
	connection.Bootstrap.Required()
	o := newOptions(f, "to")
	topics := newTopics(f, "Save only these topics.")
	return func(ctx context.Context, streams tool.IO) error {
		expression, err := expressionOf(topics)
		if err != nil {
			return err
		}
		return o.run(ctx, streams, func(s *session) error {
			return s.connected(ctx, connection, func(cluster admin.Client) error { return s.create(ctx, cluster, expression) })
		})
	}
}

func (s *session) create(ctx context.Context, cluster admin.Client, topics string) error {
	if err := s.makeDirectory(); err != nil {
		return err
	}
	copier := create.NewCopier(cluster, s.archive, piecesAtOnce)
	end := s.showProgress("Copied", copier.WrittenBytes, -1)
	g, err := create.Run(ctx, create.Options{
		Client: cluster, Archive: s.archive, Topics: topics, Copy: copier.Copy,
		Secrets: func(ctx context.Context) (*backupwire.Secrets, error) {
			return backupwire.ReadSecrets(ctx, cluster.To(admin.AnyBroker))
		},
	})
	end()
	if err != nil {
		return err
	}
	saved := upkeep.Summarize(s.archive, g)
	s.say("Saved generation %s in %s.", backup.TimeText(saved.At), s.archive)
	s.say("It has %s with %s, %s, %s, %s and %s.",
		words.Count(saved.Topics, "topic"), words.Count(saved.Offsets, "offset"), words.Count(saved.Groups, "group"),
		words.Count(saved.ACLs, "ACL"), words.Count(saved.Quotas, "quota"), words.Count(saved.Users, "user"))
	s.say("New records: %s.", words.Size(saved.WrittenBytes))
	s.sayAll("Warning: ", saved.Missing)
	err = s.printJSON(saved)
	if err == nil && g.IsIncomplete {
		return errors.New("the generation is saved, but is not complete. Correct what the warnings name, or choose topics with --topics")
	}
	return err
}

// makeDirectory creates the directory of a first backup, for its owner alone. It says so, because
// the directory is also missing if its file system is not mounted.
func (s *session) makeDirectory() error {
	root := s.storage.Directory
	if _, err := os.Stat(root); root == "" || !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := os.MkdirAll(root, 0o700); err != nil {
		return err
	}
	s.say("Created the directory %s.", root)
	return nil
}
