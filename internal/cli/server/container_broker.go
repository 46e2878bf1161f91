package server

import (
	"context"
	"fmt"
	"os"

	"gregor/internal/base/logging"
	"gregor/internal/cli/apply"
	"gregor/internal/cli/container"
	"gregor/internal/cli/container/images"
	"gregor/internal/cli/storage"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/node"
	"gregor/internal/node/controlplane"
)

// runContainerBroker configures a broker from its container, formats its log directories if they
// are empty, and runs it.
func runContainerBroker(ctx context.Context, c *container.Container, log logOptions, io tool.IO, serve func()) error {
	failedScripts := c.RunScripts(ctx, os.Stderr)
	s, err := c.Broker(ctx)
	if err != nil {
		return err
	}
	var file *apply.File
	if path := os.Getenv(clusterFileVariable); path != "" {
		if file, err = apply.ReadForStart(path, os.Getenv); err != nil {
			return fmt.Errorf("%s: %w", clusterFileVariable, err)
		}
	}
	b := &broker{command: containerCommand, log: log}
	b.options = node.Options{InContainer: true, TemporaryData: s.TemporaryData, FitCoordinatorTopics: s.FitCoordinatorTopics}
	b.started = func(ctx context.Context, n *node.Node, logs *logging.Logs) {
		applyFile(ctx, n, file, logs.Part("container"))
		createTopics(ctx, n, s.Topics, logs.Part("container"))
		logReady(logs, images.Broker, int(n.NodeID()))
	}
	if err := c.LinkMounted(); err != nil {
		b.warning = "name mounted files by their mounted path: " + err.Error()
	}
	if b.values, b.warnings, err = config.ParseBroker(s.Properties); err != nil {
		return s.Explain(err)
	}
	b.warnings = append(s.WithVariables(b.warnings), failedScripts...)
	if err := b.prepareCluster(ctx, s, io); err != nil {
		return err
	}
	return tool.Exit(b.run(ctx, io, serve))
}

// prepareCluster formats empty log directories, and creates the SCRAM users that the environment
// variables define.
func (b *broker) prepareCluster(ctx context.Context, s *container.Broker, io tool.IO) error {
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
