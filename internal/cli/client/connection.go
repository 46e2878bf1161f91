package client

import (
	"context"
	"sync"

	"gregor/internal/cli/tool"
)

// Connection holds the options that say how a tool reaches a cluster. Before the tool runs,
// [Connection.Fill] completes them from the user's environment.
type Connection struct {
	Bootstrap   *tool.Flag
	Controllers *tool.Flag // --bootstrap-controller, nil if the tool does not have it
	Config      *tool.Flag
	Profile     *tool.Flag
	// Find, if set, gives Dial the addresses in place of --bootstrap-server.
	Find func(ctx context.Context, io tool.IO, props map[string]string) (string, error)
	// Overrides returns the key=value settings on the command line. By default these are the values
	// of --command-property.
	Overrides func() []string
	// IsComplete reports whether the command line names its cluster, or needs none. Such a
	// line takes nothing from there unless it has --profile, because it may be part of a script.
	// By default a line is complete if it has --bootstrap-server.
	IsComplete func() bool
	// AllowsEmptyConfig makes an empty value of --command-config mean that there is no file.
	AllowsEmptyConfig bool

	flags        *tool.Flags
	oldConfig    *tool.Flag
	alternatives []*tool.Flag
	// file returns the settings of --command-config. It reads them once, because they may come from
	// a pipe.
	file func() (map[string]string, error)
	// isTarget is set for the commands of [Target], which have a default cluster.
	isTarget bool
	// isOnlyForRegistry is set for the commands of [RegistryTarget], which reach no broker.
	isOnlyForRegistry bool

	isSupplied bool           // whether the address is not from --bootstrap-server
	profile    *activeProfile // nil unless the address is that of a profile
}

// NewConnection declares --bootstrap-server, --command-config and --profile. configAliases are
// other names for --command-config, which some of Kafka's tools accept.
func NewConnection(f *tool.Flags, configAliases ...string) *Connection {
	c := newConnection(f, f.String("bootstrap-server", "host:port,...",
		"The brokers to connect to first. Without this option: "+BootstrapKey+" in the client's settings, "+BootstrapVariable+
			", or those of the profile."))
	f.Alias(c.Config, configAliases...)
	return c
}

func newConnection(f *tool.Flags, bootstrap *tool.Flag) *Connection {
	c := &Connection{flags: f, Bootstrap: bootstrap, IsComplete: bootstrap.Seen}
	c.Config = f.String("command-config", "file", "A properties file with the client's settings: "+
		"security.protocol, sasl.*, ssl.*, request.timeout.ms, default.api.timeout.ms, client.id, ...")
	c.Profile = f.String("profile", "name", "Take the address and the login from this profile. See gregor profile.")
	c.file = sync.OnceValues(c.readFile)
	c.Overrides = func() []string {
		if property := f.Lookup("command-property"); property != nil {
			return property.Values()
		}
		return nil
	}
	f.Defaults = c
	return c
}

// DeprecatedConfig declares a former name of --command-config, about which the tool wants to warn.
func (c *Connection) DeprecatedConfig(name string) *tool.Flag {
	c.oldConfig = c.flags.String(name, "file", "(DEPRECATED) The same as --command-config.")
	return c.oldConfig
}

// NotWith declares options that take the place of --bootstrap-server, such as --zookeeper. No
// profile applies to a command line that has one of them.
func (c *Connection) NotWith(alternatives ...*tool.Flag) {
	c.alternatives = append(c.alternatives, alternatives...)
}

func (c *Connection) readFile() (map[string]string, error) {
	for _, flag := range []*tool.Flag{c.Config, c.oldConfig} {
		if flag != nil && flag.Seen() && (flag.Value() != "" || !c.AllowsEmptyConfig) {
			return LoadClient(flag.Value())
		}
	}
	return nil, nil
}

// ownSettings returns the client's settings that the command line gives, without a profile's.
func (c *Connection) ownSettings() (map[string]string, error) {
	props, err := c.file()
	if err != nil {
		return nil, err
	}
	return WithOverrides(props, c.Overrides())
}

// Sets reports whether --command-config or an override has a value for the key. If the file cannot
// be read, [Connection.Properties] returns the error.
func (c *Connection) Sets(key string) bool {
	own, _ := c.ownSettings()
	return own[key] != ""
}

// UsesProfile reports whether a profile applies.
func (c *Connection) UsesProfile() bool { return c.profile != nil }

// Properties returns the settings for the connections to the brokers: those of the profile, and
// over them those of --command-config. They must not be used for a registry, which may not be the
// profile's; see [Connection.ForRegistry].
func (c *Connection) Properties() (map[string]string, error) {
	props, err := c.file()
	if c.profile == nil {
		return tool.Merge(props), err
	}
	return tool.Merge(c.profile.Settings, props), err
}
