package up

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/cli/secure"
	"gregor/internal/cli/storage"
	"gregor/internal/cli/tool"
	"gregor/internal/storage/log/logfile"
)

// secureDir is the subdirectory of --data that holds the certificates and users of a secured
// cluster.
const secureDir = "secure"

// certificateDays is the lifetime of the node certificates that `gregor up` creates.
const certificateDays = 3650

// securedLayout returns the layout of a cluster with TLS, SCRAM and ACLs. The first start chooses
// the brokers and ports, and later starts reuse them.
func (s *start) securedLayout() (*layout, error) {
	c, err := secure.Open(filepath.Join(s.dir, secureDir))
	isNew := errors.Is(err, fs.ErrNotExist)
	if isNew {
		c, err = s.newSecured()
	} else if err == nil {
		err = s.reuseSecured(c)
	}
	if err != nil {
		return nil, err
	}
	return &layout{Cluster: c.Cluster, secured: c, isNew: isNew, forStart: make([][]string, len(c.Nodes))}, nil
}

func (s *start) newSecured() (*secure.Cluster, error) {
	if exists(s.dir, logfile.MetaPropertiesFile) || exists(s.dir, "broker-1.properties") {
		return nil, fmt.Errorf("%s holds data without security; use another directory (%s)", s.dir, s.commandWith("data", "DIR"))
	}
	if highest := 65536 - 3*s.brokers.Int(); s.port.Int() > highest {
		return nil, tool.Usagef("--port %d: a secured broker has three ports, so it must be at most %d", s.port.Int(), highest)
	}
	places := secure.Places(slices.Repeat([]string{"localhost"}, s.brokers.Int()), s.port.Int())
	for i := range places {
		p := &places[i]
		if err := s.chooseFree(&p.Clients, &p.Brokers, &p.Controllers); err != nil {
			return nil, err
		}
	}
	c := secure.New(filepath.Join(s.dir, secureDir), s.dir, places)
	c.Days = certificateDays
	return c, nil
}

// reuseSecured prepares an existing secured cluster for another start. It fails if the command line
// asks for a different number of brokers or a different port.
func (s *start) reuseSecured(c *secure.Cluster) error {
	elsewhere := s.commandWith("secure", "", "data", "DIR")
	if s.brokers.Seen() && s.brokers.Int() != len(c.Nodes) {
		return fmt.Errorf("%s holds the data of a secured cluster of %d; start as many again, or use another directory (%s)",
			s.dir, len(c.Nodes), elsewhere)
	}
	if port := c.Nodes[0].ForClients().Port; s.port.Seen() && s.port.Int() != 0 && s.port.Int() != port {
		return fmt.Errorf("%s holds the data of a secured cluster that listens at port %d; leave out --port, or use another directory (%s)",
			s.dir, port, elsewhere)
	}
	return relocate(c.Cluster)
}

// prepareSecured writes the files of a secured cluster, and formats any new log directories with
// the admin user's credential.
func (l *layout) prepareSecured(ctx context.Context, io tool.IO) error {
	write := l.Save
	if l.isNew {
		write = l.secured.Create
	}
	if err := write(); err != nil {
		return err
	}
	formatArgs, isKept := l.secured.FormatArgs()
	if !isKept {
		return nil
	}
	for _, n := range l.Nodes {
		var out bytes.Buffer
		args := []string{"format", "--ignore-formatted", "--config", n.File, "@" + formatArgs}
		if code := storage.Command().Exec(ctx, args, tool.IO{In: io.In, Out: &out, Err: &out}); code != 0 {
			return fmt.Errorf("cannot format the directory of broker %d: %s", n.ID, strings.TrimSpace(out.String()))
		}
	}
	return nil
}
