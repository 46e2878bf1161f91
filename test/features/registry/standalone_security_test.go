package registry

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"gregor/internal/broker/sequencer"
	"gregor/internal/protocol/record"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

func TestStandaloneNeedsOnlyTheACLsOfConfluentsRegistryAndAsksForLogins(t *testing.T) {
	t.Parallel()
	b := startGuarded(t, withPasswords, withAuthorizer)
	dir := filepath.ToSlash(t.TempDir())
	jaas := `KafkaClient { ` + plainLogin + ` username="ann" password="ann-secret"; };
		Props { org.eclipse.jetty.jaas.spi.PropertyFileLoginModule required file="` + dir + `/users" debug="false"; };`
	kit.Must(t, os.WriteFile(dir+"/jaas", []byte(jaas), 0o600))
	kit.Must(t, os.WriteFile(dir+"/users", []byte("fred: secret,admin\n"), 0o600))
	ca := kit.NewAuthority(t)
	keys := filepath.ToSlash(ca.Issue("registry", time.Now().Add(time.Hour)))
	s := launchStandalone(t, "-Djava.security.auth.login.config="+dir+"/jaas",
		"kafkastore.bootstrap.servers=SASL_PLAINTEXT://"+b.Addr(), "kafkastore.sasl.mechanism=PLAIN",
		"authentication.method=BASIC", "authentication.realm=Props", "authentication.roles=admin",
		"listeners=https://127.0.0.1:0", "ssl.protocol=TLS", "ssl.keystore.type=PEM", "ssl.keystore.location="+keys,
		"ssl.client.auth=true", "ssl.truststore.type=PEM", "ssl.truststore.location="+filepath.ToSlash(ca.File))
	kit.AwaitText(t, s.Out.String, "needs the ACLs Read and Write on topic _schemas")
	b.acls("--allow-principal", "User:ann", "--producer", "--consumer", "--topic", "_schemas", "--group", "schema-registry")

	v := s.visitor().overTLS(ca, keys)
	v.expect(registerString, 401)
	v.as("fred", "secret").expect(registerString, 200, `"id":1`)
	b.as("admin", "admin-secret").expect("GET /schemas/ids/1", 200, "string")
	withoutCertificate := http.Client{Transport: &http.Transport{TLSClientConfig: kit.Trusting(t, ca.File)}}
	if resp, err := withoutCertificate.Get(v.url); err == nil {
		t.Errorf("a client without a certificate gets the status %s, want no connection", resp.Status)
	}
}

func TestAppendSchemasOfAClientStoresOnlyWhatProduceWould(t *testing.T) {
	t.Parallel()
	b := startGuarded(t, withPasswords, withAuthorizer)
	admin := kadm.NewClient(b.kafkaAdmin())
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(sequencer.ClientKey, 0)
	ann := kit.Client(t, b.Addr(), kgo.SASL(plain.Auth{User: "ann", Pass: "ann-secret"}.AsMechanism()),
		kgo.MaxVersions(versions), kgo.SoftwareNameAndVersion(sequencer.ClientSoftware, "1"))
	builder := record.NewBuilder(record.BuilderOptions{})
	builder.Append(time.Now().UnixMilli(), []byte("key"), []byte("value"))
	batch := builder.Build()
	denied := kerr.TopicAuthorizationFailed
	for _, c := range []struct {
		topic, allowed string
		step           sequencer.Step
		want           error
	}{
		{"written", "Write", sequencer.Append, nil},
		{"described", "Read", sequencer.Describe, nil},
		{"hidden", "Describe", sequencer.Describe, denied},
		{"read", "Read", sequencer.Append, denied},
		{"turn", "Read", sequencer.AwaitTurn, denied},
		{"ids", "Read", sequencer.SaveIDs, denied},
		{"writer", "Read", sequencer.DescribeAsWriter, denied},
		{"unread", "Write", sequencer.DescribeAsWriter, denied},
		{"validated", "Write", sequencer.Append, kerr.InvalidTopicException},
		{"__transaction_state", "Write", sequencer.Append, kerr.InvalidTopicException},
	} {
		settings := map[string]*string{"confluent.value.schema.validation": new(fmt.Sprint(c.topic == "validated"))}
		topic := kit.MustGet(admin.CreateTopic(kit.Context(t), 1, 1, settings, c.topic))
		b.acls("--allow-principal", "User:ann", "--operation", c.allowed, "--topic", c.topic)
		req := sequencer.Request{Head: sequencer.Head{Step: c.step, BrokerID: -2, TopicID: topic.ID}, Batch: batch}
		var got error
		kit.Until(t, "the broker leads "+c.topic, func() bool {
			resp := kit.MustGet(ann.Broker(1).Request(kit.Context(t), &sequencer.ClientRequest{Request: req}))
			got = kerr.ErrorForCode(resp.(*sequencer.ClientResponse).ErrorCode)
			return !kerr.IsRetriable(got)
		})
		if got != c.want {
			t.Errorf("topic %s: the error is %v, want %v", c.topic, got, c.want)
		}
	}

	b.configs("--user", "ann", "--add-config", "producer_byte_rate=1")
	kit.Until(t, "the quota mutes the connection", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := ann.Broker(1).Request(ctx, &sequencer.ClientRequest{Request: sequencer.Request{Batch: batch}})
		return errors.Is(err, context.DeadlineExceeded)
	})
}
