package secure

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"
	"unicode/utf8"

	"gregor/internal/cli/clusterdir"
	"gregor/internal/config"
	"gregor/internal/protocol/ident"
)

// Cluster represents the directory of a secured cluster, with its nodes' files, certificates and
// user credentials.
type Cluster struct {
	*clusterdir.Cluster
	// Names lists extra host names and IP addresses to put into new certificates.
	Names []string
	Days  int // how long new certificates of nodes are valid
}

func (c *Cluster) keyStore(n *clusterdir.Node) string { return filepath.Join(c.Dir, n.Name+".pem") }

// FormatArgs returns the path of the argument file for kafka-storage, and whether it still exists.
// The operator deletes it after formatting the initial nodes.
func (c *Cluster) FormatArgs() (file string, exists bool) {
	file = filepath.Join(c.Dir, "format.args")
	_, err := os.Stat(file)
	return file, !errors.Is(err, fs.ErrNotExist)
}

// Client returns the path of a user's client properties file.
func (c *Cluster) Client(user string) string {
	return filepath.Join(c.Dir, "clients", user+".properties")
}

// Admin returns the path of the super user's client properties file.
func (c *Cluster) Admin() string { return c.Client(adminUser) }

// Create writes the files of a new cluster. Either all of them are there afterwards, or none.
func (c *Cluster) Create() error {
	if files, err := os.ReadDir(c.Dir); err == nil && len(files) > 0 {
		return fmt.Errorf(
			"%s is not empty, and nothing in it was changed. Use another directory with --dir, add to this cluster with --add-node or --add-client, "+
				"or renew its certificates with --renew", c.Dir)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := checkDir(c.Dir); err != nil {
		return err
	}
	err := clusterdir.CreateWhole(c.Dir, c.writeAll)
	if err != nil {
		return err
	}
	written, err := clusterdir.Open(c.Dir, c.Kind)
	if err == nil {
		c.Nodes = written.Nodes
	}
	return err
}

func checkDir(dir string) error {
	if !utf8.ValidString(dir) {
		return fmt.Errorf("the path %q is not UTF-8, so no properties file can name the certificates in it; use another directory", dir)
	}
	return nil
}

func (c *Cluster) writeAll(dir string) error {
	ca, err := newAuthority(c.Days, time.Now())
	if err != nil {
		return err
	}
	key, err := ca.KeyPEM()
	if err != nil {
		return err
	}
	password := rand.Text()
	files := []struct {
		name string
		text []byte
		mode fs.FileMode
	}{
		{"ca.key", key, clusterdir.Secret},
		{"ca.pem", ca.CertPEM(), clusterdir.Public},
		{"format.args", fmt.Appendf(nil, "--cluster-id\n%s\n--add-scram\n%s=[name=%s,password=%s]\n",
			ident.NewUUID(), mechanism, adminUser, password), clusterdir.Secret},
		{filepath.Join("clients", adminUser+".properties"), c.clientProperties(adminUser, password, ca.CertPEM()), clusterdir.Secret},
	}
	if err := os.Mkdir(filepath.Join(dir, "clients"), 0o700); err != nil {
		return err
	}
	for _, f := range files {
		if err := clusterdir.WriteNew(filepath.Join(dir, f.name), f.text, f.mode); err != nil {
			return err
		}
	}
	for _, n := range c.Nodes {
		if err := c.writeKeyStore(filepath.Join(dir, n.Name+".pem"), n.Host(), ca); err != nil {
			return err
		}
		if err := clusterdir.WriteNew(filepath.Join(dir, filepath.Base(n.File)), n.Text(), clusterdir.Public); err != nil {
			return err
		}
	}
	return nil
}

func (c *Cluster) writeKeyStore(file, host string, ca *authority) error {
	store, err := ca.issue(c.namesFor(host), c.Days, time.Now())
	if err != nil {
		return err
	}
	return clusterdir.WriteNew(file, store, clusterdir.Secret)
}

// namesFor returns the DNS names and IP addresses for the certificate of a node on host.
func (c *Cluster) namesFor(host string) []string {
	names := []string{host}
	if config.IsLoopback(host) {
		names = append(names, "localhost", "127.0.0.1", "::1")
	}
	names = append(names, c.Names...)
	slices.Sort(names)
	return slices.Compact(names)
}
