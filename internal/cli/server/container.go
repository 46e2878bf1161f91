package server

import (
	"context"
	"fmt"
	"os"

	"gregor/internal/base/logging"
	"gregor/internal/cli/container"
	"gregor/internal/cli/storage"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/node/controlplane"
)

// containerStarted contains the phrases from Apache Kafka's log that Testcontainers and scripts
// wait for.
const containerStarted = "Transitioning from RECOVERY to RUNNING. Kafka Server started"

// ContainerCommand returns the command `gregor container`, which the container image runs. The
// serve function is called before the broker starts, to apply process-wide settings.
func ContainerCommand(serve func()) tool.Command {
	return tool.Command{
		Name: "container", Summary: "Start a broker from the variables of Apache Kafka's container image.", NoArgs: true, Raw: true,
		Build: func(f *tool.Flags) tool.Action {
			f.About = "Starts a broker as Apache Kafka's container image does. A variable such as KAFKA_NODE_ID sets the property node.id."
			f.Examples = []string{"gregor container", "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092 gregor container"}
			return func(ctx context.Context, io tool.IO) error {
				b, err := containerBroker(ctx, io)
				if err != nil {
					return err
				}
				return tool.Exit(b.run(ctx, io, serve))
			}
		},
	}
}

// containerBroker configures a broker from the container's environment, and formats its log
// directories if they are empty.
func containerBroker(ctx context.Context, io tool.IO) (*broker, error) {
	s, err := container.Read(os.Environ(), "/")
	if err != nil {
		return nil, err
	}
	b := &broker{command: "gregor container", started: containerStarted, log: defaultLogOptions()}
	if err := b.log.readEnvironment(); err != nil {
		return nil, err
	}
	if b.log.level, err = logging.ParseLevel(s.LogLevel); err != nil {
		return nil, fmt.Errorf("KAFKA_LOG4J_ROOT_LOGLEVEL: %w", err)
	}
	if err := container.LinkMounted("/"); err != nil {
		b.warning = "name mounted files by their mounted path: " + err.Error()
	}
	if b.values, b.warnings, err = config.ParseBroker(s.Properties); err != nil {
		return nil, s.Explain(err)
	}
	b.warnings = s.WithVariables(b.warnings)
	return b, b.prepareCluster(ctx, s, io)
}

// prepareCluster formats empty log directories, and creates the SCRAM users that the environment
// variables define.
func (b *broker) prepareCluster(ctx context.Context, s *container.Settings, io tool.IO) error {
	var users []*metadata.UserScramCredentialRecord
	for _, u := range s.ScramUsers {
		record, err := storage.NewScramUser(u.Mechanism, u.Name, u.Password)
		if err != nil {
			return fmt.Errorf("the password of user %s: %w", u.Name, err)
		}
		users = append(users, record)
	}
	switch {
	case s.ClusterID != "":
		c := storage.NewCluster{ID: s.ClusterID, InitialControllers: s.InitialControllers, Standalone: s.Standalone, Users: users}
		if err := storage.FormatEmpty(b.values, c, io); err != nil {
			return fmt.Errorf("user %d cannot prepare the data directories for CLUSTER_ID=%s: %w", os.Getuid(), s.ClusterID, err)
		}
	case len(users) > 0 && b.values.OnZooKeeper():
		if err := controlplane.AddScramUsers(ctx, b.values, users); err != nil {
			return fmt.Errorf("KAFKA_CLIENT_USERS: %w", err)
		}
	case len(users) > 0:
		b.warnings = append(b.warnings, config.Warning{Key: "KAFKA_CLIENT_USERS",
			Message: "the SCRAM users are not created, because this container formats no directory; create them with kafka-configs"})
	}
	return nil
}
