package container

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/auth/sasl"
	"gregor/internal/cli/tooltest"
	"gregor/internal/config"
)

type pairs = map[string]string

const certs = "opt/bitnami/kafka/config/certs/"

// compose returns the environment variables for a single node. Its CLIENT listener uses the given
// security protocol.
func compose(protocol string, more ...string) []string {
	return append([]string{
		"KAFKA_CFG_NODE_ID=0", "KAFKA_CFG_PROCESS_ROLES=controller,broker", "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@kafka:9093",
		"KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER", "KAFKA_CFG_LISTENERS=CLIENT://:9092,CONTROLLER://:9093,INTERNAL://:9094",
		"KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,CLIENT:" + protocol,
	}, more...)
}

func read(t *testing.T, env []string, files pairs) (s *Broker, root string) {
	t.Helper()
	root = tooltest.WriteFiles(t, files)
	s, err := Open(env, root).Broker(t.Context())
	if err != nil {
		t.Fatalf("%q: %v", env, err)
	}
	return s, root
}

func TestBitnamiVariablesBecomeProperties(t *testing.T) {
	jks := pairs{certs + "kafka.keystore.jks": "", certs + "kafka.truststore.jks": ""}
	for name, c := range map[string]struct {
		env         []string
		files, want pairs
	}{
		"defaults": {env: compose("PLAINTEXT"), want: pairs{
			"node.id": "0", "log.dirs": "ROOT/bitnami/kafka/data", "inter.broker.listener.name": "INTERNAL",
			"offsets.topic.replication.factor": "1", "cfg.node.id": "",
		}},
		"names": {
			env:  compose("PLAINTEXT", "KAFKA_CFG_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH=none", "KAFKA_CFG_ZOOKEEPER_CLIENTCNXNSOCKET=x"),
			want: pairs{"listener.name.sasl_ssl.ssl.client.auth": "none", "zookeeper.clientCnxnSocket": "x"},
		},
		"the variable without CFG wins": {
			env: compose("PLAINTEXT", "KAFKA_LOG_DIRS=/a", "KAFKA_CFG_LOG_DIRS=/b"), want: pairs{"log.dirs": "/a"},
		},
		"but not an open listener": {
			env:  compose("SASL_PLAINTEXT", "KAFKA_LISTENERS=PLAINTEXT://:9092"),
			want: pairs{"listeners": "CLIENT://:9092,CONTROLLER://:9093,INTERNAL://:9094"},
		},
		"data decides": {files: pairs{"bitnami/kafka/data/meta.properties": ""}, want: pairs{"log.dirs": "ROOT/bitnami/kafka/data"}},
		"certificates are required by default": {
			env: compose("SSL", "KAFKA_CERTIFICATE_PASSWORD_FILE=/run/p"), files: with(jks, "run/p", "pw\n"), want: pairs{
				"ssl.client.auth": "required", "ssl.keystore.location": "ROOT/" + certs + "kafka.keystore.jks",
				"ssl.truststore.location": "ROOT/" + certs + "kafka.truststore.jks",
				"ssl.key.password":        "pw", "ssl.keystore.password": "pw", "ssl.truststore.password": "pw",
			},
		},
		"PEM, and one listener": {
			env: compose("SASL_SSL", "KAFKA_TLS_TYPE=PEM", "KAFKA_TLS_CLIENT_CLIENT_AUTH=required",
				"KAFKA_TLS_TRUSTSTORE_FILE=/ca.pem", "KAFKA_CERTIFICATE_PASSWORD=pw"),
			files: pairs{"bitnami/kafka/config/certs/kafka.keystore.pem": "chain", "bitnami/kafka/config/certs/kafka.keystore.key": "key"},
			want: pairs{
				"listener.name.client.ssl.client.auth": "required", "ssl.keystore.key": "key", "ssl.keystore.certificate.chain": "chain",
				"ssl.truststore.location": "ROOT/ca.pem", "ssl.truststore.type": "PEM",
				"ssl.key.password": "pw", "ssl.keystore.password": "",
			},
		},
		"a path where the image copies to": {
			env:   compose("SSL", "KAFKA_TLS_CLIENT_AUTH=none", "KAFKA_CFG_SSL_KEYSTORE_LOCATION=/opt/bitnami/kafka/config/k.p12"),
			files: pairs{"bitnami/kafka/config/k.p12": ""}, want: pairs{
				"ssl.keystore.location": "ROOT/bitnami/kafka/config/k.p12", "ssl.client.auth": "none",
			},
		},
		"two variables that agree": {
			env:   compose("SSL", "KAFKA_TLS_CLIENT_AUTH=required", "KAFKA_CFG_SSL_CLIENT_AUTH=REQUIRED "),
			files: jks, want: pairs{"ssl.client.auth": "REQUIRED "},
		},
		"a mounted file": {
			env: []string{"KAFKA_CFG_NUM_PARTITIONS=2"}, files: pairs{
				"bitnami/kafka/config/server.properties": "num.partitions=3\nlisteners=SASL_PLAINTEXT://:1",
			},
			want: pairs{"num.partitions": "3", "listeners": "SASL_PLAINTEXT://:1", "offsets.topic.replication.factor": ""},
		},
		"a mounted login configuration": {
			env: compose("SASL_PLAINTEXT", "KAFKA_CLIENT_PASSWORDS=x"), files: pairs{"bitnami/kafka/config/kafka_jaas.conf": ""},
			want: pairs{
				"java.security.auth.login.config":             "ROOT/bitnami/kafka/config/kafka_jaas.conf",
				"listener.name.client.plain.sasl.jaas.config": "",
			},
		},
		"Java's options in a file": {
			env: []string{"KAFKA_OPTS_FILE=/o"}, files: pairs{"o": "-Docsp.enable=true"}, want: pairs{"ocsp.enable": "true"},
		},
		"ZooKeeper": {
			env: []string{
				"KAFKA_CFG_ZOOKEEPER_CONNECT=z:2182", "KAFKA_ZOOKEEPER_PROTOCOL=SASL_SSL",
				"KAFKA_ZOOKEEPER_USER=u", "KAFKA_ZOOKEEPER_PASSWORD=p",
				"KAFKA_ZOOKEEPER_TLS_TRUSTSTORE_PASSWORD=t",
			},
			files: pairs{certs + "zookeeper.truststore.jks": "", certs + "zookeeper.keystore.jks": ""},
			want: pairs{
				"zookeeper.ssl.client.enable": "true", "zookeeper.ssl.truststore.password": "t",
				"zookeeper.ssl.keystore.location": "ROOT/" + certs + "zookeeper.keystore.jks",
				"zookeeper.sasl.jaas.config":      `org.apache.kafka.common.security.plain.PlainLoginModule required username="u" password="p";`,
			},
		},
		"Confluent's stores of one listener": {
			env: []string{"KAFKA_LISTENER_NAME_A_SSL_TRUSTSTORE_FILENAME=t", "KAFKA_LISTENER_NAME_A_SSL_TRUSTSTORE_CREDENTIALS=t",
				"KAFKA_LISTENER_NAME_B_SSL_KEYSTORE_FILENAME=missing", "KAFKA_LISTENER_NAME_B_SSL_KEYSTORE_LOCATION=/k"},
			files: pairs{"etc/kafka/secrets/t": "pw"},
			want: pairs{
				"listener.name.a.ssl.truststore.location": "ROOT/etc/kafka/secrets/t",
				"listener.name.a.ssl.truststore.password": "pw", "listener.name.b.ssl.keystore.location": "/k",
			},
		},
		"too few underscores": {
			env:  []string{"KAFKA_LISTENERS=SASL_SSL://:1", "KAFKA_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH=required"},
			want: pairs{"listener.name.sasl_ssl.ssl.client.auth": "required"},
		},
	} {
		s, root := read(t, c.env, c.files)
		for key, want := range c.want {
			if got := filepath.ToSlash(s.Properties[key]); got != filepath.ToSlash(strings.Replace(want, "ROOT", root, 1)) {
				t.Errorf("%s: %s is %q, want %q", name, key, got, want)
			}
		}
	}
}

func with(files pairs, name, text string) pairs {
	files = maps.Clone(files)
	files[name] = text
	return files
}

// With Bitnami's environment variables, each listener accepts exactly the users configured for it.
// Passwords may contain special characters.
func TestBitnamiListenersAcceptOnlyTheirOwnUsers(t *testing.T) {
	s, _ := read(t, compose("SASL_PLAINTEXT",
		"KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT,CLIENT:SASL_PLAINTEXT",
		"KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL=PLAIN", "KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL=SCRAM-SHA-512",
		"KAFKA_CLIENT_USERS=ann@x;bob", `KAFKA_CLIENT_PASSWORDS=a"\n,b`,
		"KAFKA_INTER_BROKER_PASSWORD=i, j", "KAFKA_CONTROLLER_PASSWORD=c"), nil)
	for listener, want := range map[string]pairs{
		"client":   {"ann@x": `a"\n`, "bob": "b"},
		"internal": {"ann@x": `a"\n`, "bob": "b", "user": "i, j"}, "controller": {"controller_user": "c"},
	} {
		module, err := sasl.ParseJAAS(s.Properties["listener.name."+listener+".plain.sasl.jaas.config"])
		if got := sasl.PlainPasswords(module); err != nil || !maps.Equal(got, want) {
			t.Errorf("%s: got %v, %v, want %v", listener, got, err, want)
		}
	}
	if len(s.ScramUsers) != 5 || !slices.Contains(s.ScramUsers, ScramUser{sasl.ScramSHA512, "user", "i, j"}) {
		t.Errorf("the SCRAM users are %v", s.ScramUsers)
	}
	if _, warnings, err := config.ParseBroker(s.Properties); err != nil || len(s.WithVariables(warnings)) > 0 {
		t.Errorf("got %v, %v", s.WithVariables(warnings), err)
	}
}

func TestBitnamiVariablesControlFormatting(t *testing.T) {
	const dynamic = "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS="
	for _, c := range []struct {
		env         []string
		files       pairs
		id, initial string
		standalone  bool
	}{
		{env: compose("PLAINTEXT", "KAFKA_KRAFT_CLUSTER_ID=mine"), id: "mine"},
		{env: compose("PLAINTEXT"), files: pairs{"bitnami/kafka/data/meta.properties": "cluster.id=random"}, id: "random"},
		{env: compose("PLAINTEXT", "KAFKA_SKIP_KRAFT_STORAGE_INIT=true")},
		{env: compose("PLAINTEXT", dynamic), id: defaultClusterID, standalone: true},
		{env: compose("PLAINTEXT", dynamic, "KAFKA_CLUSTER_ID=mine", "KAFKA_INITIAL_CONTROLLERS=all"), id: "mine", initial: "all"},
		{env: compose("PLAINTEXT", dynamic, "KAFKA_CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=a:1,b:1"), id: defaultClusterID},
	} {
		if s, _ := read(t, c.env, c.files); s.ClusterID != c.id || s.InitialControllers != c.initial || s.Standalone != c.standalone {
			t.Errorf("%q: got %q, %q, %v", c.env[6:], s.ClusterID, s.InitialControllers, s.Standalone)
		}
	}
}

func TestUnsupportedOrUnsafeVariablesAreRefused(t *testing.T) {
	onZooKeeper := func(more ...string) []string {
		return append(more, "KAFKA_CFG_ZOOKEEPER_CONNECT=z:1", "KAFKA_ZOOKEEPER_PROTOCOL=SSL")
	}
	for want, c := range map[string]struct {
		env   []string
		files pairs
	}{
		"KAFKA_CLIENT_PASSWORDS has 0 passwords": {env: compose("SASL_PLAINTEXT", "KAFKA_CLIENT_USERS=ann")},
		"no listener asks for a login":           {env: []string{"KAFKA_CLIENT_USERS=ann", "KAFKA_CLIENT_PASSWORDS=SECRET"}},
		"KAFKA_INTER_BROKER_PASSWORD is not set": {
			env: compose("SASL_PLAINTEXT", "KAFKA_CFG_INTER_BROKER_LISTENER_NAME=CLIENT",
				"KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL=PLAIN"),
		},
		"KAFKA_CLIENT_PASSWORDS_FILE: ":           {env: compose("SASL_PLAINTEXT", "KAFKA_CLIENT_PASSWORDS_FILE=/missing")},
		"kafka.keystore.jks is missing":           {env: compose("SSL")},
		"kafka.truststore.jks is missing":         {env: compose("SSL"), files: pairs{certs + "kafka.keystore.jks": ""}},
		"KAFKA_TLS_CLIENT_AUTH requires":          {env: compose("PLAINTEXT", "KAFKA_TLS_CLIENT_AUTH=required")},
		"KAFKA_TLS_CLEINT_CLIENT_AUTH requires":   {env: compose("SSL", "KAFKA_TLS_CLEINT_CLIENT_AUTH=required")},
		"must be one of required":                 {env: compose("SSL", "KAFKA_TLS_CLIENT_AUTH=need")},
		"KAFKA_LISTENERS and KAFKA_CFG_LISTENERS": {env: compose("PLAINTEXT", "KAFKA_LISTENERS=SSL://:1")},
		"different values for ssl.client.auth": {
			env:   []string{"KAFKA_CFG_SSL_CLIENT_AUTH=required"},
			files: pairs{"bitnami/kafka/config/server.properties": "ssl.client.auth=none"},
		},
		"KAFKA_CFG_SSL_CLIENT_AUTH and KAFKA_TLS_CLIENT_AUTH": {
			env: compose("SSL", "KAFKA_TLS_CLIENT_AUTH=required", "KAFKA_CFG_SSL_CLIENT_AUTH=none"),
		},
		"values for listener.name.client.ssl.client.auth": {
			env: compose("SSL", "KAFKA_TLS_CLIENT_CLIENT_AUTH=required", "KAFKA_CFG_LISTENER_NAME_CLIENT_SSL_CLIENT_AUTH=requested"),
		},
		"values for zookeeper.ssl.client.enable": {env: onZooKeeper("KAFKA_CFG_ZOOKEEPER_SSL_CLIENT_ENABLE=false")},
		"values for zookeeper.ssl.endpoint": {
			env: onZooKeeper("KAFKA_ZOOKEEPER_TLS_VERIFY_HOSTNAME=true", "KAFKA_CFG_ZOOKEEPER_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM="),
		},
		"$(ANN_PASSWORD), which nothing has replaced": {
			env: compose("SASL_PLAINTEXT", "KAFKA_CFG_SASL_ENABLED_MECHANISMS=SCRAM-SHA-512", "KAFKA_CLIENT_PASSWORDS=$(ANN_PASSWORD)"),
		},
		"KAFKA_EXTRA_FLAGS":                   {env: []string{"KAFKA_EXTRA_FLAGS=--override ssl.key.password=SECRET"}},
		"ALLOW_PLAINTEXT_LISTENER is not yes": {env: compose("PLAINTEXT", "ALLOW_PLAINTEXT_LISTENER=no")},
		"KAFKA_ZOOKEEPER_USER and": {
			env: []string{"KAFKA_CFG_ZOOKEEPER_CONNECT=z:1", "KAFKA_ZOOKEEPER_PROTOCOL=SASL"},
		},
		"zookeeper.truststore.jks is missing": {env: onZooKeeper()},
	} {
		_, err := Open(c.env, tooltest.WriteFiles(t, c.files)).Broker(t.Context())
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestWarningsNameTheVariable(t *testing.T) {
	for want, env := range map[string][]string{
		"KAFKA_CLIENT_USERS":                            compose("SASL_PLAINTEXT"),
		"KAFKA_CERTIFICATE_PASSWORD":                    compose("PLAINTEXT", "KAFKA_CERTIFICATE_PASSWORD=x"),
		"KAFKA_CONTROLLER_PASSWORD":                     compose("PLAINTEXT", "KAFKA_CONTROLLER_PASSWORD=x"),
		"KAKFA_AUTHORIZER_CLASS_NAME":                   {"KAKFA_AUTHORIZER_CLASS_NAME=x", "ZOOKEEPER_PORT=tcp://10.0.0.1:2181"},
		"authorizer.class (KAFKA_CFG_AUTHORIZER_CLASS)": compose("PLAINTEXT", "KAFKA_CFG_AUTHORIZER_CLASS=x"),
	} {
		s, _ := read(t, env, nil)
		_, warnings, err := config.ParseBroker(s.Properties)
		if got := s.WithVariables(warnings); err != nil || len(got) != 1 || got[0].Key != want {
			t.Errorf("got %v, %v, want a warning about %s", got, err, want)
		}
	}
}

func TestUnappliedZooKeeperVariablesAreRefused(t *testing.T) {
	for _, c := range []struct {
		variable string
		has      ZooKeeperProtection
		refused  bool
	}{
		{"ZOO_ENABLE_AUTH=yes", ZooKeeperProtection{TLS: true}, true},
		{"ZOO_ENABLE_AUTH=no", ZooKeeperProtection{}, false},
		{"ZOOKEEPER_AUTH_PROVIDER_SASL=x", ZooKeeperProtection{}, true},
		{"ZOOKEEPER_AUTH_PROVIDER_SASL=x", ZooKeeperProtection{Logins: true}, false},
		{"ZOOKEEPER_REQUIRE_CLIENT_AUTH_SCHEME=sasl", ZooKeeperProtection{Logins: true}, true},
		{"ZOOKEEPER_SECURE_CLIENT_PORT=2182", ZooKeeperProtection{}, true},
		{"ZOOKEEPER_CLIENT_PORT=2181", ZooKeeperProtection{}, false},
	} {
		if err := CheckZooKeeper([]string{c.variable}, c.has); (err != nil) != c.refused {
			t.Errorf("%s with %+v: %v", c.variable, c.has, err)
		}
	}
}
