package security

import (
	"os"
	"testing"

	"gregor/test/kit"
)

func TestStartDoesNotFallBackToTheTrustStoreOfThePropertiesFile(t *testing.T) {
	t.Parallel()
	withdrawn, authority := issue(t, nil, "withdrawn"), issue(t, nil, "company")
	own, renamed := issue(t, authority, "kafka"), issue(t, authority, "renamed")
	former, client := issue(t, withdrawn, "app").client(), issue(t, authority, "app").client()
	b := setup{listeners: []listener{{"TLS", "SSL", mutualTLS(t, own, withdrawn)}}}.start(t)
	keys := writeFile(t, "keys.pem", own.keyPEM()+own.certPEM())
	kit.Must(t, b.alter("listener.name.tls.ssl.keystore.location="+keys,
		"listener.name.tls.ssl.truststore.location="+writeFile(t, "trust.pem", authority.certPEM())))

	kit.Must(t, os.WriteFile(keys, []byte(renamed.keyPEM()+renamed.certPEM()), 0o600))
	b.restart()
	getsIn(t, "a client of the renamed broker", b.enter("TLS", client, nil))
	staysOut(t, "a former client of the renamed broker", b.enter("TLS", former, nil))

	kit.Must(t, os.Remove(keys))
	b.restart()
	staysOut(t, "a former client of the broker without its store", b.enter("TLS", former, nil))
	kit.Must(t, os.WriteFile(keys, []byte(own.keyPEM()+own.certPEM()), 0o600))
	kit.Eventually(t, func() error { return b.enter("TLS", client, nil) })
}
