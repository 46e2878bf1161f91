package container

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"gregor/internal/cli/container/images"
)

const commandTimeout = time.Minute

func (c *Container) bash(ctx context.Context, args ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, "bash", args...)
	command.Env = []string{"KAFKA_HOME=/opt/kafka"}
	for name, value := range c.env {
		command.Env = append(command.Env, name+"="+value)
	}
	command.WaitDelay = time.Second // a command in the background keeps the output open
	return command
}

// runCommands runs the commands in variables such as HOSTNAME_COMMAND, and stores their output in
// the variables that they stand for, unless those are set.
func (c *Container) runCommands(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	for _, image := range images.Of(images.Broker) {
		for _, variable := range sortedNames(image.Commands) {
			target := image.Commands[variable]
			if c.env[variable] == "" || c.env[target] != "" || !c.needsOutput(variable) {
				continue
			}
			var complaints strings.Builder
			command := c.bash(ctx, "-c", c.env[variable])
			command.Stderr = &complaints
			output, err := command.Output()
			c.env[target] = strings.TrimSpace(string(output))
			if err == nil && c.env[target] == "" {
				err = errors.New("no output")
			}
			if err != nil {
				return fmt.Errorf("the command in %s has failed (%w: %.300q); correct it, or write its result into the variables",
					variable, err, strings.TrimSpace(complaints.String()))
			}
			for name, value := range c.env {
				c.env[name] = strings.ReplaceAll(value, "_{"+variable+"}", c.env[target])
			}
		}
	}
	return nil
}

// needsOutput is false for a command that is left over, because nothing refers to its output.
func (c *Container) needsOutput(variable string) bool {
	for _, value := range c.env {
		if strings.Contains(value, "_{"+variable+"}") {
			return true
		}
	}
	if variable == "HOSTNAME_COMMAND" {
		return c.env["KAFKA_ADVERTISED_HOST_NAME"]+c.env["KAFKA_LISTENERS"]+c.env["KAFKA_ADVERTISED_LISTENERS"] == ""
	}
	return variable != "PORT_COMMAND"
}
