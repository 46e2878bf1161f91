package tls

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/auth/revocation"
	"gregor/internal/base/userfile"
	"gregor/internal/base/vfs"
)

// retryEvery is how often a reload is retried if the cause of its failure may pass by itself.
const retryEvery = 10 * time.Second

// A change of these settings triggers a reload. Java's properties are omitted, because they cannot
// change at run time.
var (
	identityKeys = []string{
		"ssl.allow.dn.changes", "ssl.allow.san.changes", "ssl.endpoint.identification.algorithm", "ssl.key.password",
		"ssl.keystore.certificate.chain", "ssl.keystore.key", "ssl.keystore.location", "ssl.keystore.password", "ssl.keystore.type",
	}
	admissionKeys = []string{
		allowSHA1, "ssl.cipher.suites", "ssl.client.auth", "ssl.enabled.protocols", "ssl.principal.mapping.rules", "ssl.protocol",
		"ssl.truststore.certificates", "ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.type",
	}
)

// values is a snapshot of the settings.
type values struct {
	identity  string
	admission string // the settings that decide which clients a server admits
}

func (s Settings) values() values {
	return values{identity: s.snapshot(identityKeys), admission: s.snapshot(admissionKeys) + s.snapshot(revocation.Keys())}
}

func (s Settings) snapshot(keys []string) string {
	var text strings.Builder
	for _, key := range keys {
		if value, ok := s(key); ok {
			fmt.Fprintf(&text, "%s=%d:%s", key, len(value), value)
		}
	}
	return text.String()
}

// frozen returns the settings as they are now. Otherwise a slow load could pick up a change that is
// taken back before the load ends, and nothing would correct the result.
func (s Settings) frozen() Settings {
	changeable := slices.Concat(identityKeys, admissionKeys, revocation.Keys())
	now := map[string]string{}
	for _, key := range changeable {
		if value, ok := s(key); ok {
			now[key] = value
		}
	}
	return func(key string) (string, bool) {
		if slices.Contains(changeable, key) {
			return Properties(now)(key)
		}
		return s(key)
	}
}

// attempt records the settings and the store files at one attempt to load them.
type attempt struct {
	values values
	stamps []vfs.Stamp
	retry  time.Time // when to try again even if nothing has changed; zero means never
}

func newAttempt(s Settings) attempt {
	return attempt{values: s.values(), stamps: []vfs.Stamp{
		s.keyStore().stamp(), s.trustStore().stamp(), s.javaStore(javaKeyStore).stamp(), s.javaStore(javaTrustStore).stamp(),
	}}
}

// repeatIfDue calls load if the settings or the files have changed, or if a retry is due.
func (a *attempt) repeatIfDue(s Settings, load func(s Settings, isRetry bool) error) {
	s = s.frozen()
	next := newAttempt(s)
	changed := next.values != a.values || !slices.EqualFunc(next.stamps, a.stamps, vfs.Stamp.Equal)
	if !changed && (a.retry.IsZero() || time.Now().Before(a.retry)) {
		return
	}
	*a = next
	err := load(s, !changed)
	// A certificate that is refused for its dates becomes valid soon, if the CA's clock is ahead.
	if errors.Is(err, errDates) || userfile.IsUnreadable(err) {
		a.retry = time.Now().Add(retryEvery)
	}
}
