package server

import (
	"context"
	"fmt"
	"os"
	"strings"

	"gregor/internal/base/logging"
	"gregor/internal/cli/container"
	"gregor/internal/cli/container/images"
	"gregor/internal/cli/tool"
)

const containerCommand = "gregor container"

// ContainerCommand returns the command `gregor container`, which the container image runs. The
// serve function is called before the server starts, to apply process-wide settings.
func ContainerCommand(serve func()) tool.Command {
	return tool.Command{
		Name: "container", Summary: "Start a server from the variables of a container image.", NoArgs: true, Raw: true,
		Build: func(f *tool.Flags) tool.Action {
			f.About = "Starts a broker, ZooKeeper or a schema registry, as the images of Apache, Confluent, Bitnami and wurstmeister do. " +
				"A variable such as KAFKA_NODE_ID sets the property node.id. An argument NAME=VALUE sets a variable."
			f.Examples = []string{"gregor container", "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092 gregor container"}
			f.TakesWords()
			f.Arguments = "[NAME=VALUE...]"
			role := f.String("role", "broker|zookeeper|registry", "The server to start. By default the container's variables tell.")
			configure := f.Switch("configure", "Only write the settings of a broker to "+images.ConfluentFile+".")
			return func(ctx context.Context, io tool.IO) error {
				if role.Value() != "" {
					f.Rest = append(f.Rest, container.RoleVariable+"="+role.Value())
				}
				if err := setVariables(f.Rest); err != nil {
					return err
				}
				return runContainer(ctx, configure.Seen(), io, serve)
			}
		},
	}
}

func setVariables(args []string) error {
	for i, arg := range args {
		name, value, ok := strings.Cut(arg, "=")
		if !ok || strings.ContainsAny(name, "-. ") || os.Setenv(name, value) != nil {
			// Do not print the argument, which may have a password.
			return tool.Usagef("Argument %d is not a variable. Write each setting as one, such as KAFKA_NODE_ID=1", i+1)
		}
	}
	return nil
}

func runContainer(ctx context.Context, onlyConfigure bool, io tool.IO, serve func()) error {
	c := container.Open(os.Environ(), "/")
	role, err := c.Role(func() images.Role { return c.RoleOfName(ctx) })
	if err != nil {
		return err
	}
	log := defaultLogOptions()
	if err := log.readEnvironment(); err != nil {
		return err
	}
	level, variable := c.LogLevel(role)
	if log.level, err = logging.ParseLevel(level); err != nil {
		return fmt.Errorf("%s: %w", variable, err)
	}
	switch {
	case onlyConfigure && role == images.Broker:
		return c.Configure(ctx)
	case onlyConfigure:
		return nil
	case role == images.ZooKeeper:
		return runContainerZookeeper(ctx, c, log, io, serve)
	case role == images.Registry:
		s, err := c.Registry()
		if err != nil {
			return err
		}
		return tool.Exit(runRegistry(ctx, containerCommand, s.Properties, s.Warnings, log, io, serve))
	}
	return runContainerBroker(ctx, c, log, io, serve)
}

// logReady logs the lines that Testcontainers and scripts wait for, whatever the log level.
func logReady(logs *logging.Logs, role images.Role, idOrPort int) {
	log := logs.Part("container")
	logs.Set("container", "INFO")
	for _, line := range container.ReadyLines(role, fmt.Sprint(idOrPort)) {
		log.Info(line)
	}
}
