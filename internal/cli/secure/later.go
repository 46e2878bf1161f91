package secure

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"gregor/internal/cli/clusterdir"
	"gregor/internal/config"
)

// Open finds the nodes of a cluster that Create has made.
func Open(dir string) (*Cluster, error) {
	c, err := clusterdir.Open(dir, clusterdir.Secured)
	if err != nil {
		return nil, err
	}
	if len(c.Brokers()) == 0 {
		return nil, fmt.Errorf("%s has no cluster of gregor secure: %w", c.NewNode(1).File, fs.ErrNotExist)
	}
	return &Cluster{Cluster: c}, checkDir(dir)
}

// AddNode writes the certificate and the properties file of a new broker. Its log directory is
// placed under data or, if data is empty, next to the directories of the other brokers.
func (c *Cluster) AddNode(a clusterdir.Addition, data string) (n *clusterdir.Node, notes []string, err error) {
	ca, err := readAuthority(c.Dir)
	if err != nil {
		return nil, nil, err
	}
	c.Names = append(c.Names, c.sharedNames()...)
	for _, other := range c.Nodes {
		if !isRemote(other) {
			// The cluster's directory may have been copied, and its properties may still contain
			// the original's paths. Correct them, in memory only, so that the new broker does not
			// store its data next to the original's data.
			c.Relocate(other)
		}
	}
	n, notes, err = c.Add(a)
	if errors.Is(err, clusterdir.ErrBrokersDiffer) {
		err = fmt.Errorf("%w. Nothing was changed. Make them agree, or say whose settings the new broker gets with --like ID", err)
	}
	if err != nil {
		return nil, nil, err
	}
	if data != "" {
		n.Set("log.dirs", config.JoinDirs(filepath.ToSlash(filepath.Join(data, n.Name))))
	}
	if filepath.Base(n.Get(clusterdir.KeyStoreKey)) != n.Name+".pem" {
		notes = append(notes,
			"The other brokers have key stores that this command has not made. If they do not trust ca.pem, give this one such a key store too.")
	}
	n.Remove("ssl.keystore.password", "ssl.key.password", "ssl.keystore.key", "ssl.keystore.certificate.chain")
	n.Set("ssl.keystore.type", "PEM")
	n.Set(clusterdir.KeyStoreKey, filepath.ToSlash(c.keyStore(n)))
	n.AllowOwnPaths()
	if err := c.writeKeyStore(c.keyStore(n), a.Host, ca); err != nil {
		return nil, nil, err
	}
	if err := n.Save(); err != nil {
		return nil, nil, errors.Join(err, os.Remove(c.keyStore(n)))
	}
	return n, notes, nil
}

// sharedNames recovers the --names with which the cluster was created. They are the names in the
// first node's certificate, minus that node's own host names.
func (c *Cluster) sharedNames() []string {
	first := c.Nodes[0]
	cert, err := readCertificate(c.keyStore(first))
	// Give up if the key store exists only on the node's machine, or if the node's own name cannot
	// be identified in the certificate.
	if err != nil || cert.VerifyHostname(first.Host()) != nil {
		return nil
	}
	return slices.DeleteFunc(namesOf(cert), func(name string) bool { return slices.Contains(c.namesFor(first.Host()), name) })
}

// userName matches user names that are valid file names and need no quoting in a properties file.
var userName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._@-]*$`)

// UserFile returns the path of the file that creates a user's SCRAM credential with kafka-configs
// --add-config-file.
func (c *Cluster) UserFile(user string) string { return filepath.Join(c.Dir, "clients", user+".user") }

// AddClient generates a password for a user, and writes two files: the properties for the user's
// client, and the credentials with which the user can be added to the cluster.
func (c *Cluster) AddClient(user string) error {
	if !userName.MatchString(user) {
		return fmt.Errorf("--add-client %q: use letters, digits, dots, dashes, underscores and @", user)
	}
	ca, err := os.ReadFile(filepath.Join(c.Dir, "ca.pem"))
	if err != nil {
		return err
	}
	password := rand.Text()
	if err := clusterdir.WriteNew(c.Client(user), c.clientProperties(user, password, ca), clusterdir.Secret); err != nil {
		return err
	}
	return clusterdir.WriteNew(c.UserFile(user), []byte(mechanism+"=password="+password+"\n"), clusterdir.Secret)
}

// Renew replaces the keys and certificates of all nodes. They are for the same hosts as before.
func (c *Cluster) Renew() error {
	ca, err := readAuthority(c.Dir)
	if err != nil {
		return err
	}
	for _, n := range c.Nodes {
		file := c.keyStore(n)
		old, err := readCertificate(file)
		if errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s does not exist; renew certificates where all files of the cluster are", file)
		}
		if err != nil {
			return err
		}
		store, err := ca.issue(namesOf(old), c.Days, time.Now())
		if err != nil {
			return err
		}
		if err := clusterdir.Replace(file, store); err != nil {
			return err
		}
	}
	return nil
}
