package gregor

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"time"

	"gregor/internal/auth/tls/issue"
)

// TLSConfig returns a new configuration for a client that trusts this cluster; nil without
// [ClusterConfig.TLS].
func (c *Cluster) TLSConfig() *tls.Config {
	if c.certs == nil {
		return nil
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(c.CACert())
	return &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
}

// CACert returns the certificate that clients must trust, in PEM; nil without [ClusterConfig.TLS].
func (c *Cluster) CACert() []byte {
	if c.certs == nil {
		return nil
	}
	return []byte(c.certs.authority)
}

// nodeName is the name in the certificate that all nodes of a cluster share.
const nodeName = "kafka-node"

// certificates contains the certificates and the key of one cluster in PEM format. They are never
// written to disk.
type certificates struct{ authority, node, nodeKey string }

func newCertificates() (*certificates, error) {
	from, until := time.Now().Add(-time.Hour), time.Now().AddDate(1, 0, 0)
	ca, err := issue.Authority("gregor test CA", from, until)
	if err != nil {
		return nil, err
	}
	node, err := issue.Host(ca, pkix.Name{CommonName: nodeName}, []string{"localhost", "127.0.0.1"}, from, until)
	if err != nil {
		return nil, err
	}
	key, err := node.KeyPEM()
	return &certificates{string(ca.CertPEM()), string(node.CertPEM()), string(key)}, err
}

// addTo adds the key store and the trust store to the settings of a node.
func (c *certificates) addTo(p map[string]string, prefix string) {
	p[prefix+"ssl.keystore.type"] = "PEM"
	p[prefix+"ssl.keystore.certificate.chain"] = c.node
	p[prefix+"ssl.keystore.key"] = c.nodeKey
	p[prefix+"ssl.truststore.type"] = "PEM"
	p[prefix+"ssl.truststore.certificates"] = c.authority
}
