package tls

import (
	"crypto/x509"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/test/kit"
)

// The TLS settings of an inter-node listener are changed. The change must be refused unless nodes
// with the old and the new settings can connect to each other, in both directions.
func TestChangeBetweenNodesMustWorkWithOldSettings(t *testing.T) {
	old, next := newAuthority(nil, "old"), newAuthority(nil, "next")
	trustBoth := []string{"ssl.truststore.certificates", certificatesPEM(old, next)}
	ofOld, ofNext := newIdentity(old, "node"), newIdentity(next, "node")
	forServers := newIdentity(old, "node", func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} })
	for _, c := range []struct {
		name     string
		from, to map[string]string
		want     string
	}{
		{"a renewal", settingsOf(ofOld, old), settingsOf(newIdentity(old, "NODE"), old), ""},
		{"a key of another authority", settingsOf(ofOld, old), settingsOf(ofNext, old), "does not have"},
		{"trust in another authority", settingsOf(ofOld, old), settingsOf(ofOld, next), "does not have"},
		{"a key that clients cannot use", settingsOf(ofOld, old), settingsOf(forServers, old), "the server refuses the client"},
		{"first step", settingsOf(ofOld, old), settingsOf(ofOld, old, trustBoth...), ""},
		{"second step", settingsOf(ofOld, old, trustBoth...), settingsOf(ofNext, old, trustBoth...), ""},
		{"third step", settingsOf(ofNext, old, trustBoth...), settingsOf(ofNext, next), ""},
		{"the first two at once", settingsOf(ofOld, old), settingsOf(ofNext, old, trustBoth...), "the old settings could not connect"},
		{"the last two at once", settingsOf(ofOld, old, trustBoth...), settingsOf(ofNext, next), "could not connect"},
		{"the last two, without client.auth", settingsOf(ofOld, old, append(trustBoth, "ssl.client.auth", "none")...),
			settingsOf(ofNext, next, "ssl.client.auth", "none"), "the new settings could not connect"},
		{"a renewal that comes too late", settingsOf(newIdentity(old, "node", expired), old), settingsOf(ofOld, old), ""},
		{"too late, and of another authority",
			settingsOf(newIdentity(old, "node", expired), old), settingsOf(ofNext, old), "does not have"},
		{"a node that trusts only the others", settingsOf(ofOld, next), settingsOf(newIdentity(old, "node"), next), ""},
	} {
		server := kit.MustGet(NewNodeServer(Properties(c.from), slog.New(slog.DiscardHandler)))
		wantError(t, c.name, server.Check(Properties(c.to)), c.want)
	}
}

// A starting node first uses the TLS settings of its properties file, and then receives the dynamic
// settings. It must accept them even if both the certificate and the CA were replaced in the
// meantime.
func TestNodeCatchesUpWithDynamicSettings(t *testing.T) {
	old, next := newAuthority(nil, "old"), newAuthority(nil, "next")
	settings := settingsOf(newIdentity(old, "node"), old)
	server := kit.MustGet(NewNodeServer(func(key string) (string, bool) {
		return Properties(settings)(key)
	}, slog.New(slog.DiscardHandler)))
	settings = settingsOf(newIdentity(next, "node"), next)
	server.Reload()
	_, err := visit(t, server, showing(newIdentity(next, "node")))
	wantError(t, "a node of the new authority", err, "")
}

// A node's keystore is replaced by one that the other nodes would reject. The node must keep its
// old certificate, both as a server and as a client. If the new certificate is just not valid yet,
// the node switches to it once it becomes valid.
func TestFileThatWouldCutTheNodeOffIsNotUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := newAuthority(nil, "root")
		first := newIdentity(root, "node")
		path := filepath.Join(t.TempDir(), "node.pem")
		writeStore(t, path, first.storePEM())
		var log kit.Buffer
		settings := settingsOf(nil, root, "ssl.keystore.type", "PEM", "ssl.keystore.location", path)
		server := kit.MustGet(NewNodeServer(Properties(settings), slog.New(slog.NewTextHandler(&log, nil))))
		other := showing(first)
		other.ClientAuth = server.current.Load().config.ClientAuth
		shows := func(what string, want *identity) {
			t.Helper()
			asClient := kit.MustGet(call(t, server.Client(), other, "localhost")).PeerCertificates[0]
			asServer := kit.MustGet(visit(t, server, other)).PeerCertificates[0]
			if !asClient.Equal(want.cert) || !asServer.Equal(want.cert) {
				t.Errorf("%s: the right certificate is shown as a client: %v, as a server: %v",
					what, asClient.Equal(want.cert), asServer.Equal(want.cert))
			}
		}
		writeStore(t, path, newIdentity(newAuthority(nil, "other"), "node").storePEM())
		shows("another authority", first)
		early := newIdentity(root, "node", func(c *x509.Certificate) { c.NotBefore = time.Now().Add(time.Minute) })
		writeStore(t, path, early.storePEM())
		shows("not valid yet", first)
		time.Sleep(retryEvery)
		shows("still not valid", first)
		time.Sleep(time.Minute)
		shows("valid", early)
		if got := strings.Count(log.String(), "stay in force"); got != 2 {
			t.Errorf("%d warnings, want one for each file:\n%s", got, log.String())
		}
	})
}

// A node's keystore and truststore are replaced by ones that match each other, but not the old
// ones. The node must load them, as it would after a restart. Otherwise it would keep trusting a
// removed CA, and present its old certificate until that expires.
func TestFilesThatWorkWithEachOtherAreUsed(t *testing.T) {
	old, next := newIdentity(nil, "node"), newIdentity(nil, "node")
	path := filepath.Join(t.TempDir(), "node.pem")
	writeStore(t, path, old.storePEM())
	var log kit.Buffer
	settings := props("ssl.client.auth", "required",
		"ssl.keystore.type", "PEM", "ssl.keystore.location", path, "ssl.truststore.type", "PEM", "ssl.truststore.location", path)
	server := kit.MustGet(NewNodeServer(Properties(settings), slog.New(slog.NewTextHandler(&log, nil))))
	writeStore(t, path, next.storePEM())
	server.Reload()
	_, err := visit(t, server, showing(next))
	wantError(t, "a node with the new file", err, "")
	_, err = visit(t, server, showing(old))
	wantError(t, "a node with the old file", err, "not trusted")
	if !strings.Contains(log.String(), "until all nodes have them") {
		t.Errorf("the log has no warning:\n%s", log.String())
	}
}

func TestStoreThatIsReplacedWithTheSameSizeAndTimeIsReloaded(t *testing.T) {
	old, next := newIdentity(nil, "node"), newIdentity(nil, "node")
	path := filepath.Join(t.TempDir(), "node.pem")
	deploy := func(text string) {
		writeStore(t, path+".new", text+strings.Repeat("\n", 8192-len(text)))
		kit.Must(t, os.Chtimes(path+".new", time.Unix(1, 0), time.Unix(1, 0)))
		kit.Must(t, os.Rename(path+".new", path))
	}
	deploy(old.storePEM())
	server := mustServer(t, &kit.Buffer{}, props("ssl.client.auth", "required",
		"ssl.keystore.type", "PEM", "ssl.keystore.location", path, "ssl.truststore.type", "PEM", "ssl.truststore.location", path))
	deploy(next.storePEM())
	server.Reload()
	_, err := visit(t, server, showing(old))
	wantError(t, "a client whose certificate was removed", err, "not trusted")
}
