package container

import (
	"cmp"
	"path/filepath"
	"regexp"
	"strings"

	"gregor/internal/cli/container/images"
)

// Container is what a process can see of the container that it runs in.
type Container struct {
	env    map[string]string
	root   string // "/", except in tests
	mounts mounts
}

// Open reads a container from environ, a list of NAME=VALUE pairs, and from the files below root.
func Open(environ []string, root string) *Container {
	c := &Container{env: map[string]string{}, root: root}
	for _, pair := range environ {
		name, value, _ := strings.Cut(pair, "=")
		c.env[name] = value
	}
	c.mounts = readMounts(root)
	return c
}

func (c *Container) getenv(name string) string { return c.env[name] }

// path resolves an absolute path of the container. It returns a relative path unchanged.
func (c *Container) path(path string) string {
	if !strings.HasPrefix(path, "/") {
		return path
	}
	return filepath.Join(c.root, path)
}

// signOf returns a variable which shows that the container was written for an image, or "".
func (c *Container) signOf(image *images.Image) string {
	for _, name := range sortedNames(c.env) {
		if c.env[name] != "" && image.Signs.Match(name) && !c.isServiceLink(name) {
			return name
		}
	}
	return ""
}

// isServiceLink reports whether Kubernetes has set a variable to tell the address of a Service.
// With a Service named zookeeper-client, for example, every pod has ZOOKEEPER_CLIENT_PORT.
func (c *Container) isServiceLink(variable string) bool {
	if strings.HasSuffix(variable, "_PORT") && strings.HasPrefix(c.env[variable], "tcp://") {
		return true
	}
	return regexp.MustCompile(`_SERVICE_(HOST$|PORT)|_PORT_\d+_(TCP|UDP)`).MatchString(variable)
}

// renamed looks a variable up in the tables of a role. The key is "" if it is not a setting.
func renamed(role images.Role, variable string) (key string, isListed bool) {
	for _, image := range images.Of(role) {
		if key, ok := image.Renamed[variable]; ok {
			return key, true
		}
	}
	return "", false
}

// LogLevel returns the log level of a role, and the variable that sets it.
func (c *Container) LogLevel(role images.Role) (level, variable string) {
	variable = map[images.Role]string{
		images.Broker:    "KAFKA_LOG4J_ROOT_LOGLEVEL",
		images.ZooKeeper: "ZOOKEEPER_LOG4J_ROOT_LOGLEVEL",
		images.Registry:  "SCHEMA_REGISTRY_LOG4J_ROOT_LOGLEVEL",
	}[role]
	if role == images.ZooKeeper && c.env[variable] == "" {
		variable = "ZOO_LOG_LEVEL"
	}
	level, _, _ = strings.Cut(c.env[variable], ",") // the names of log4j's appenders may follow
	special := map[string]string{"": "INFO", "OFF": "FATAL", "ALL": "TRACE"}
	return cmp.Or(special[strings.ToUpper(level)], level), variable
}

// ReadyLines returns the lines that other programs wait for in the log of a server. The value
// replaces the id or the port in them.
func ReadyLines(role images.Role, value string) (lines []string) {
	for _, image := range images.Of(role) {
		if image.Ready != "" {
			lines = append(lines, strings.NewReplacer("{id}", value, "{port}", value).Replace(image.Ready))
		}
	}
	return lines
}
