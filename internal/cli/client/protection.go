package client

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/auth/clientconfig"
)

// warnUnused warns about security settings that have no effect, without printing their values. The
// warning about TLS settings is postponed until a broker has answered in plaintext. The returned
// hook prints it, so the caller must install the hook in the Kafka client.
func warnUnused(log io.Writer, props map[string]string) *unencrypted {
	later := &unencrypted{log: log}
	useTLS, _, err := clientconfig.Protocol(props)
	if err != nil || log == nil {
		return later
	}
	location, set := props["ssl.truststore.location"]
	if useTLS && set && location == "" && props["ssl.truststore.certificates"] == "" {
		fmt.Fprintln(log, "WARN ssl.truststore.location is empty, so the default authorities are trusted.")
	}
	unknown, withoutTLS, withoutSASL := clientconfig.Unused(props)
	later.unused = withoutTLS
	for i, name := range unknown {
		unknown[i] = fmt.Sprintf("%q", name)
	}
	if len(unknown) > 0 {
		fmt.Fprintf(log, "WARN Kafka's clients do not know these settings, so they have no effect: %s\n", strings.Join(unknown, ", "))
	}
	if len(withoutSASL) > 0 {
		fmt.Fprintf(log, "WARN The tool does not log in in spite of %s. Set security.protocol to SASL_SSL or SASL_PLAINTEXT.\n",
			strings.Join(withoutSASL, ", "))
	}
	return later
}

// unencrypted is a client hook that warns if the tool has TLS settings but connects in plaintext.
// It warns only after a broker has answered. If the broker requires TLS, the tool fails instead,
// with an error that explains the problem.
type unencrypted struct {
	log    io.Writer
	unused []string
	once   sync.Once
}

// OnBrokerRead implements [kgo.HookBrokerRead].
func (u *unencrypted) OnBrokerRead(_ kgo.BrokerMetadata, _ int16, _ int, _, _ time.Duration, err error) {
	if err != nil || len(u.unused) == 0 {
		return
	}
	u.once.Do(func() {
		fmt.Fprintf(u.log, "WARN The connections to Kafka are not encrypted in spite of %s. Set security.protocol to SSL or SASL_SSL.\n",
			strings.Join(u.unused, ", "))
	})
}

// observers lists the Java packages whose interceptors only collect metrics or traces, and can
// safely be ignored.
var observers = []string{
	"io.confluent.monitoring.", "com.hortonworks.smm.", "io.opentelemetry.", "io.opentracing.", "brave.kafka.", "io.micrometer.",
}

// checkInterceptors rejects each class in interceptor.classes, unless it is known to collect only
// metrics or traces. The tools cannot run Java classes, and an interceptor may be meant to encrypt,
// sign or verify records.
func checkInterceptors(props map[string]string) error {
	for class := range strings.SplitSeq(props["interceptor.classes"], ",") {
		class = strings.TrimSpace(class)
		if class != "" && !slices.ContainsFunc(observers, func(p string) bool { return strings.HasPrefix(class, p) }) {
			return fmt.Errorf(
				"interceptor.classes has %s, which may encrypt or check records, but this program cannot load Java classes; remove it to go on without it",
				class)
		}
	}
	return nil
}

// checkSerializers rejects serializer classes that encrypt. Like Kafka's tools, these tools ignore
// the configured serializers, so the records would be sent unencrypted.
func checkSerializers(props map[string]string) error {
	for _, key := range []string{"key.serializer", "value.serializer"} {
		class := strings.TrimSpace(props[key])
		if class == "" || strings.HasPrefix(class, "org.apache.kafka.") {
			continue
		}
		lower := strings.ToLower(class)
		hasWord := func(word string) bool { return strings.Contains(lower, word) }
		if slices.ContainsFunc([]string{"crypt", "cipher", "secur", "signing", "signed", "kms", "vault"}, hasWord) ||
			props["rule.executors"] != "" {
			return fmt.Errorf(
				"%s=%s seems to protect records, but this program cannot load Java classes; remove it to write them as they are",
				key, class)
		}
	}
	return nil
}
