package tls

import (
	"fmt"
	"strings"
)

// javaStore contains the property names of one of Java's process-wide stores.
type javaStore struct{ path, kind, password string }

var (
	javaTrustStore = javaStore{"javax.net.ssl.trustStore", "javax.net.ssl.trustStoreType", "javax.net.ssl.trustStorePassword"}
	javaKeyStore   = javaStore{"javax.net.ssl.keyStore", "javax.net.ssl.keyStoreType", "javax.net.ssl.keyStorePassword"}
)

// javaStore returns the key store or trust store that the Java system properties in j describe. If
// they name no file, the result has an empty path.
func (s Settings) javaStore(j javaStore) *store {
	path := s.text(j.path)
	if path == "" || path == "NONE" {
		return &store{setting: j.path}
	}
	return &store{setting: j.path, path: path, kind: s.text(j.kind), password: s.secret(j.password)}
}

// checkJavaStoreType refuses store types that are not files, such as hardware tokens.
func (s Settings) checkJavaStoreType(j javaStore) error {
	kind := s.text(j.kind)
	switch strings.ToUpper(kind) {
	case "", "JKS", "PKCS12", "JCEKS", "PEM":
		return nil
	}
	return fmt.Errorf("%s=%s is not supported: stores are read only from JKS, PKCS12 and PEM files; export the store to one", j.kind, kind)
}
