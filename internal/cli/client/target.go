package client

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"gregor/internal/admin/records/scan"
	"gregor/internal/admin/records/stored"
	"gregor/internal/cli/tool"
	registry "gregor/internal/registry/client"

	"github.com/twmb/franz-go/pkg/kgo"
)

// defaultBootstrap is the address of the broker that gregor up starts without options.
const defaultBootstrap = "localhost:9092"

// Target holds the options of a command that uses a cluster together with its schema registry.
type Target struct {
	connection *Connection
	registry   *tool.Flag
}

// NewTarget declares the options of [NewConnection], and --registry.
func NewTarget(f *tool.Flags) *Target {
	t := &Target{connection: NewConnection(f)}
	t.connection.isTarget = true
	t.connection.Bootstrap.Help += " With nothing set: " + defaultBootstrap + "."
	t.registry = f.String("registry", "url,...", "The schema registry. Without this option: "+RegistryURLKey+
		" of --command-config, or that of the profile. Otherwise the schemas are read from their topic in the cluster. "+
		"With nothing set, also: "+DefaultRegistryURL+".")
	return t
}

// Destination is the cluster that a command works on.
type Destination struct {
	Bootstrap string
	Props     map[string]string // the settings for the connections to the brokers
	// IsDefault means that nothing is set. The cluster and the registry are then those of a plain
	// gregor up, and the registry may not exist.
	IsDefault bool

	target *Target
}

// Resolve returns the cluster that the command works on. It opens no connection.
func (t *Target) Resolve() (*Destination, error) {
	c := t.connection
	props, err := c.Properties()
	isDefault := !c.Bootstrap.Seen() && !c.Config.Seen() && !t.registry.Seen()
	return &Destination{Bootstrap: c.address(), Props: props, IsDefault: isDefault, target: t}, err
}

// address returns the addresses of the brokers, or "" if the tool has none.
func (c *Connection) address() string {
	if c.isTarget && !c.Bootstrap.Seen() {
		return defaultBootstrap
	}
	return c.Bootstrap.Value()
}

// Dial creates a client of the cluster, as [Connection.DialForLong] does. The client id names the
// command, unless the user has set one, so that quotas and the table of refusals can tell it.
func (d *Destination) Dial(ctx context.Context, io tool.IO, command string) (*kgo.Client, func(), error) {
	return dialForLong(ctx, io, d.Bootstrap, tool.Merge(map[string]string{"client.id": "gregor-" + command}, d.Props))
}

// Registry creates a client of the cluster's schema registry. It returns nil if no registry is
// known.
func (d *Destination) Registry(warnings io.Writer) (*registry.Client, error) {
	props, err := d.registrySettings(warnings)
	if props == nil {
		return nil, err
	}
	return Registry(props, warnings)
}

// OrStored returns the result of [Destination.Registry] if the user has named that registry. If
// not, it prefers the schemas that are stored in the cluster, which can only be read. After an
// error it returns the given registry.
func (d *Destination) OrStored(ctx context.Context, given *registry.Client, kafka *kgo.Client, topic string, patience time.Duration,
) (*registry.Client, error) {
	if given != nil && !d.IsDefault {
		return given, nil
	}
	own, err := stored.Registry(ctx, scan.Through(kafka), topic, patience)
	return cmp.Or(own, given), err
}

func (d *Destination) registrySettings(warnings io.Writer) (map[string]string, error) {
	if d.IsDefault {
		return map[string]string{RegistryURLKey: DefaultRegistryURL, "max.retries": "0"}, nil
	}
	props, err := d.target.connection.ForRegistry(d.target.registry.Value(), nil, warnings)
	if err != nil && !errors.Is(err, ErrNoRegistry) {
		return nil, err
	}
	urls := cmp.Or(d.target.registry.Value(), props[RegistryURLKey])
	if urls == "" {
		return nil, nil
	}
	return inheritSecurity(props, d.Bootstrap, urls, warnings), nil
}

// Announce names the profile on standard error, if the command uses one.
func (d *Destination) Announce(io tool.IO) { io.AnnounceOrigin() }
