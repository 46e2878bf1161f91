package docker

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/test/kit"
	"gregor/test/kit/namespace"
)

// Network is the network of the containers that [Engine.Run] starts.
const Network = "test"

// patience is the timeout of one command, which may start a whole stack.
const patience = 5 * kit.Patience

// Engine is a running Docker engine. Its published ports are on localhost of its namespaces.
type Engine struct {
	*namespace.Set
}

var install = sync.OnceValues(func() (string, error) {
	cmd := exec.Command(filepath.Join(kit.Root(), "test", "kit", "docker", "install"))
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", cmd, err)
	}
	return strings.TrimSpace(string(out)), nil
})

// Start starts an engine without images. The engine and its containers end with the test.
func Start(t testing.TB) *Engine {
	t.Helper()
	programs, err := install()
	kit.Must(t, err)
	e := &Engine{namespace.NewRootless(t)}
	// The engine's user cannot read the cache, which is in root's home.
	e.MustCommand(t, "sh", "-c", `cp -alT "$0" "$1" || cp -aT "$0" "$1"`, programs, e.bin())
	env := []string{"XDG_RUNTIME_DIR=/run", "PATH=" + e.bin() + ":" + namespace.SystemPath}
	daemon := e.StartServer(t, env, e.bin()+"/dockerd", "--rootless", "--config-file", e.writeSettings(t))
	kit.AwaitText(t, daemon.Out.String, "API listen on")
	e.Docker(t, "network", "create", Network)
	return e
}

func (e *Engine) bin() string  { return e.Dir + "/bin" }
func (e *Engine) host() string { return "unix://" + e.Dir + "/docker.sock" }

func (e *Engine) writeSettings(t testing.TB) (path string) {
	settings := map[string]any{
		"hosts":               []string{e.host()},
		"data-root":           e.Dir + "/engine",
		"exec-root":           "/run/docker",
		"pidfile":             "/run/docker.pid",
		"userland-proxy-path": e.bin() + "/docker-proxy",
		"dns":                 []string{"127.0.0.1"}, // the default is a public name server
	}
	if strings.Contains(e.MustCommand(t, "dockerd", "--version"), "version 20.") {
		settings["deprecated-key-path"] = e.Dir + "/key.json" // the default is in /etc/docker
	}
	return e.WriteFile(t, "daemon.json", string(kit.MustGet(json.Marshal(settings))))
}

// Client returns a command that reaches the engine and its published ports, and no other engine.
// The programs docker and docker-compose are on its path.
func (e *Engine) Client(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := e.Set.Client(ctx, program, args...)
	cmd.Env = slices.DeleteFunc(cmd.Env, func(variable string) bool { return strings.HasPrefix(variable, "DOCKER_") })
	cmd.Env = append(cmd.Env, "DOCKER_HOST="+e.host(), "DOCKER_CONFIG="+e.Dir+"/client", "PATH="+e.bin()+":"+os.Getenv("PATH"))
	return cmd
}

// Command runs a client to its end, and returns its standard output and standard error together.
func (e *Engine) Command(program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	cmd := e.Client(ctx, program, args...)
	cmd.WaitDelay = 5 * time.Second // a child may keep the output open
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, out)
	}
	return string(out), err
}

// MustCommand is like Command, but fails the test unless the client succeeds.
func (e *Engine) MustCommand(t testing.TB, program string, args ...string) string {
	t.Helper()
	out, err := e.Command(program, args...)
	kit.Must(t, err)
	return out
}

// Docker runs a command of docker that must succeed, and returns its trimmed output.
func (e *Engine) Docker(t testing.TB, args ...string) string {
	t.Helper()
	return strings.TrimSpace(e.MustCommand(t, "docker", args...))
}

// Load loads the image in an archive, and gives it more names.
func (e *Engine) Load(t testing.TB, archive string, names ...string) {
	t.Helper()
	words := strings.Fields(e.Docker(t, "load", "--quiet", "--input", archive))
	for _, name := range names {
		e.Docker(t, "tag", words[len(words)-1], name)
	}
}
