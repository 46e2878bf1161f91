package client

import (
	"cmp"
	"context"
	"io"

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
	t.registry = f.String("registry", "url,...", "The schema registry. Without this option: "+RegistryURLKey+" of --command-config.")
	return t
}

// Destination is the cluster that a command works on.
type Destination struct {
	Bootstrap string
	Props     map[string]string // the client's settings

	registryURLs string
}

// Resolve decides which cluster the command works on. It opens no connection.
func (t *Target) Resolve() (*Destination, error) {
	props, err := t.connection.Properties()
	if err != nil {
		return nil, err
	}
	d := &Destination{
		Bootstrap:    cmp.Or(t.connection.Bootstrap.Value(), props["bootstrap.servers"]),
		Props:        props,
		registryURLs: cmp.Or(t.registry.Value(), props[RegistryURLKey]),
	}
	if d.Bootstrap == "" && !t.connection.Bootstrap.Seen() {
		d.Bootstrap = defaultBootstrap
		d.registryURLs = cmp.Or(d.registryURLs, DefaultRegistryURL)
	}
	return d, nil
}

// Dial creates a client of the cluster, as [Connection.DialForLong] does.
func (d *Destination) Dial(ctx context.Context, io tool.IO) (*kgo.Client, func(), error) {
	return dialForLong(ctx, io, d.Bootstrap, d.Props)
}

// Registry creates a client of the cluster's schema registry. It returns nil if no registry is
// known.
func (d *Destination) Registry(warnings io.Writer) (*registry.Client, error) {
	if d.registryURLs == "" {
		return nil, nil
	}
	props := tool.Merge(d.Props, map[string]string{RegistryURLKey: d.registryURLs})
	if IsHTTPS(d.registryURLs) && IsOnHostsOf(d.Bootstrap, d.registryURLs) {
		props = WithBrokerSecurity(props, d.Props)
	}
	return Registry(props, warnings)
}

// Announce names the profile on standard error, if the command uses one.
func (d *Destination) Announce(tool.IO) {}
