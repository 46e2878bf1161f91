package up

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/cli/secure"
	"gregor/internal/cli/storage"
	"gregor/internal/cli/tool"
)

// secureDir has the certificates and users of a secured cluster, below its data.
const secureDir = "secure"

// certificateDays is how long the certificates of a cluster to try things out are valid.
const certificateDays = 3650

// runSecure starts a cluster with TLS, SCRAM and ACLs. The first start makes its certificates; later ones have the same brokers and ports.
func runSecure(ctx context.Context, f *options, dir string, s store, registry registryChoice, io tool.IO) int {
	l, err := securedLayout(f, dir)
	if err != nil {
		return tool.Report(err, f.Flags, io)
	}
	l.store, l.registry = s, registry
	return runCluster(ctx, l, f.data.Value(), f.level.Value(), io)
}

func securedLayout(f *options, dir string) (l layout, err error) {
	l = layout{dir: dir, anyPorts: f.port.Int() == 0}
	switch l.secured, err = secure.Open(filepath.Join(dir, secureDir)); {
	case errors.Is(err, fs.ErrNotExist):
		if l.secured, err = newSecured(f, dir); err != nil {
			return l, err
		}
	case err != nil:
		return l, err
	case f.brokers.Seen() && f.brokers.Int() != len(l.secured.Nodes):
		return l, fmt.Errorf("%s holds the data of a secured cluster of %d; start as many again, or use another directory (gregor up --data DIR)", dir, len(l.secured.Nodes))
	case f.port.Seen() && f.port.Int() != l.secured.Nodes[0].Clients:
		return l, fmt.Errorf("%s holds the data of a secured cluster that listens at port %d; leave out --port, or use another directory (gregor up --data DIR)", dir, l.secured.Nodes[0].Clients)
	}
	l.brokers = len(l.secured.Nodes)
	for _, n := range l.secured.Nodes {
		l.clientPorts = append(l.clientPorts, n.Clients)
		l.quorumPorts = append(l.quorumPorts, n.Brokers)
		if n.Controller {
			l.quorumPorts = append(l.quorumPorts, n.Controllers)
		}
	}
	return l, nil
}

// newSecured makes the certificates and settings of a new cluster.
func newSecured(f *options, dir string) (*secure.Cluster, error) {
	for _, file := range []string{"meta.properties", "broker-1.properties"} {
		if _, err := os.Stat(filepath.Join(dir, file)); err == nil {
			return nil, fmt.Errorf("%s holds data without security; use another directory (gregor up --secure --data DIR)", dir)
		}
	}
	hosts := slices.Repeat([]string{"localhost"}, f.brokers.Int())
	c := &secure.Cluster{Dir: filepath.Join(dir, secureDir), Data: dir, Days: certificateDays, Nodes: secure.NewNodes(hosts, f.port.Int())}
	if f.port.Int() == 0 {
		for i := range c.Nodes {
			n := &c.Nodes[i]
			if err := chooseFree(&n.Clients, &n.Brokers, &n.Controllers); err != nil {
				return nil, err
			}
		}
	} else if last := c.Nodes[len(c.Nodes)-1].Controllers; last > 65535 {
		return nil, tool.Usagef("--port %d: a secured broker has three ports, so it must be at most %d", f.port.Int(), 65536-3*len(hosts))
	}
	return c, c.Create()
}

// format prepares the directories of brokers that have not run yet, with the first user.
func (l layout) format(ctx context.Context, io tool.IO) error {
	for _, n := range l.secured.Nodes {
		var out bytes.Buffer
		args := []string{"format", "--ignore-formatted", "--config", l.secured.File(n.ID), "@" + l.secured.FormatArgs()}
		if code := storage.Command().Exec(ctx, args, tool.IO{In: io.In, Out: &out, Err: &out}); code != 0 {
			return fmt.Errorf("cannot format the directory of broker %d: %s", n.ID, strings.TrimSpace(out.String()))
		}
	}
	return nil
}
