package docker

import (
	"testing"

	"gregor/test/kit"
)

// Project is a Compose file on an engine.
type Project struct {
	t      testing.TB
	engine *Engine
	file   string
}

// Compose writes a Compose file, and removes its containers and volumes when the test ends. The
// file's relative paths start in the directory of this name below the engine's Dir.
func (e *Engine) Compose(t testing.TB, name, text string) *Project {
	t.Helper()
	p := &Project{t: t, engine: e, file: e.WriteFile(t, name+"/compose.yaml", text)}
	t.Cleanup(func() { p.Do("down", "--volumes", "--timeout", "0") })
	kit.KeepIfFailed(t, name, p.Log)
	return p
}

// Do runs a command of Compose, such as "down", which must succeed.
func (p *Project) Do(args ...string) string {
	p.t.Helper()
	return p.engine.MustCommand(p.t, "docker-compose", append([]string{"--file", p.file}, args...)...)
}

// Up starts all services, and waits until they run and pass their health checks.
func (p *Project) Up() *Project {
	p.t.Helper()
	p.Do("up", "--detach", "--wait", "--pull", "never")
	return p
}

// Log returns what all services have printed, or the reason why there is no log.
func (p *Project) Log() string {
	out, _ := p.engine.Command("docker-compose", "--file", p.file, "logs", "--no-color")
	return out
}

// Service returns the present container of a service.
func (p *Project) Service(name string) *Container {
	p.t.Helper()
	id := p.engine.Docker(p.t, "ps", "--all", "--quiet", "--filter", "label=com.docker.compose.project.config_files="+p.file,
		"--filter", "label=com.docker.compose.service="+name)
	if id == "" {
		p.t.Fatalf("the service %s has no container", name)
	}
	return &Container{ID: id, t: p.t, engine: p.engine}
}
