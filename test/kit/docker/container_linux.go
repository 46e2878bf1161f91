package docker

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/test/kit"
)

// Container is a container of an engine. Its methods fail the test that has asked for it.
type Container struct {
	ID string

	t      testing.TB
	engine *Engine
}

// Run starts a container that the others reach by its name, and removes it when the test ends. The
// arguments are those of `docker run`: flags, the image, and a command.
func (e *Engine) Run(t testing.TB, name string, args ...string) *Container {
	t.Helper()
	run := []string{"run", "--detach", "--pull", "never", "--network", Network, "--name", name, "--hostname", name}
	out := e.Docker(t, slices.Concat(run, args)...)
	c := &Container{ID: regexp.MustCompile(`(?m)^[0-9a-f]{64}$`).FindString(out), t: t, engine: e}
	t.Cleanup(c.Remove)
	kit.KeepIfFailed(t, name, c.Log)
	return c
}

// Env turns words of the form NAME=VALUE into flags of `docker run`, and appends more arguments.
func Env(variables string, more ...string) (args []string) {
	for variable := range strings.FieldsSeq(variables) {
		args = append(args, "--env", variable)
	}
	return append(args, more...)
}

// Log returns what the container has printed, or the engine's reason why there is no log.
func (c *Container) Log() string {
	out, _ := c.engine.Command("docker", "logs", c.ID)
	return out
}

// AwaitLog waits until a regular expression matches in the log. It fails at once if the container
// has ended without a match.
func (c *Container) AwaitLog(pattern string) *Container {
	c.t.Helper()
	follower, err := kit.TryStartProcess(c.engine.Client(c.t.Context(), "docker", "logs", "--follow", c.ID))
	kit.Must(c.t, err)
	defer follower.Kill()
	kit.AwaitMatch(c.t, func() string {
		c.t.Helper()
		select {
		case <-follower.Done():
			log := c.Log()
			c.mustMatch("the log of the ended container", log, pattern)
			return log
		default:
			return follower.Out.String()
		}
	}, pattern)
	return c
}

// Exec runs a program in the container, and returns its output.
func (c *Container) Exec(command ...string) (string, error) {
	return c.engine.Command("docker", append([]string{"exec", c.ID}, command...)...)
}

// Sh runs a script in the container. It must succeed, and its output must match each pattern.
func (c *Container) Sh(script string, patterns ...string) string {
	c.t.Helper()
	out, err := c.Exec("sh", "-ec", script)
	kit.Must(c.t, err)
	for _, pattern := range patterns {
		c.mustMatch("the output of "+script, out, pattern)
	}
	return out
}

func (c *Container) mustMatch(what, text, pattern string) {
	c.t.Helper()
	if !regexp.MustCompile(pattern).MatchString(text) {
		c.t.Fatalf("nothing matches %#q in %s:\n%s", pattern, what, text)
	}
}

// AwaitExit waits until the container has ended, which it must do with this exit code.
func (c *Container) AwaitExit(code int) *Container {
	c.t.Helper()
	if got := c.engine.Docker(c.t, "wait", c.ID); got != strconv.Itoa(code) {
		c.t.Fatalf("the container has ended with code %s, want %d:\n%s", got, code, c.Log())
	}
	return c
}

// Stop sends SIGTERM, and waits until the container has ended with this exit code.
func (c *Container) Stop(code int) *Container {
	c.t.Helper()
	c.engine.Docker(c.t, "stop", "-t", strconv.Itoa(int(kit.Patience.Seconds())), c.ID)
	return c.AwaitExit(code)
}

// Remove kills and removes the container with its anonymous volumes, if it still exists.
func (c *Container) Remove() {
	c.t.Helper()
	c.engine.Docker(c.t, "rm", "--force", "--volumes", c.ID)
}
