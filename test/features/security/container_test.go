package security

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// TestBitnamiVariables configures SASL and TLS with the environment variables of Bitnami's image.
// The broker must accept only the configured users and trusted certificates.
func TestBitnamiVariables(t *testing.T) {
	t.Parallel()
	authority := issue(t, nil, "company")
	own := issue(t, authority, "kafka")
	mounted := t.TempDir()
	if err := os.Mkdir(filepath.Join(mounted, "certs"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"keystore.pem": own.certPEM(), "keystore.key": own.keyPEM(), "truststore.pem": authority.certPEM(),
	} {
		if err := os.WriteFile(filepath.Join(mounted, "certs", "kafka."+name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	b := &broker{t: t, addr: map[string]string{"SASL_SSL": freeAddr(t), "SSL": freeAddr(t), "CONTROLLER": freeAddr(t)}}
	b.setup.env = []string{
		"KAFKA_CFG_NODE_ID=0",
		"KAFKA_CFG_PROCESS_ROLES=controller,broker",
		"KAFKA_CFG_LOG_DIRS=" + t.TempDir(),
		"KAFKA_CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=" + b.addr["CONTROLLER"],
		"KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER",
		"KAFKA_CFG_LISTENERS=SASL_SSL://" + b.addr["SASL_SSL"] + ",SSL://" + b.addr["SSL"] + ",CONTROLLER://" + b.addr["CONTROLLER"],
		"KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:SASL_PLAINTEXT,SASL_SSL:SASL_SSL,SSL:SSL",
		"KAFKA_CFG_INTER_BROKER_LISTENER_NAME=SASL_SSL",
		"KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL=PLAIN",
		"KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL=PLAIN",
		"KAFKA_CLIENT_LISTENER_NAME=SASL_SSL",
		"KAFKA_CLIENT_USERS=ann",
		"KAFKA_CLIENT_PASSWORDS_FILE=" + writeFile(t, "passwords", "of-ann\n"),
		"KAFKA_INTER_BROKER_PASSWORD=of-broker",
		"KAFKA_CONTROLLER_PASSWORD=of-controller",
		"KAFKA_TLS_TYPE=PEM",
		"KAFKA_MOUNTED_CONF_DIR=" + mounted,
	}
	b.process = kit.StartProcess(t, b.command("container"))
	kit.AwaitText(t, b.log, "Kafka Server started")

	var anonymous *identity
	getsIn(t, "ann with PLAIN", b.enter("SASL_SSL", anonymous.client(), password("ann", "of-ann")))
	getsIn(t, "ann with SCRAM", b.enter("SASL_SSL", anonymous.client(), scram.Auth{User: "ann", Pass: "of-ann"}.AsSha512Mechanism()))
	staysOut(t, "a client without a login", b.enter("SASL_SSL", anonymous.client(), nil))
	staysOut(t, "the default user of Bitnami's image", b.enter("SASL_SSL", anonymous.client(), password("user", "bitnami")))
	getsIn(t, "a certificate of the authority", b.enter("SSL", issue(t, authority, "client").client(), nil))
	staysOut(t, "a client without a certificate", b.enter("SSL", anonymous.client(), nil))
	getsIn(t, "the controllers' user", logIn(b.connect("CONTROLLER", nil), password("controller_user", "of-controller")))
	staysOut(t, "ann at the controller", logIn(b.connect("CONTROLLER", nil), password("ann", "of-ann")))
}

// A broker configured with Bitnami's environment variables must authenticate to ZooKeeper with
// SASL, and create its SCRAM users there at its first start.
func TestBitnamiVariablesOnZooKeeper(t *testing.T) {
	t.Parallel()
	b := &broker{t: t, addr: map[string]string{"INTERNAL": freeAddr(t)}}
	port := strconv.Itoa(kit.FreePort(t))
	users := writeFile(t, "jaas.conf", `Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_kafka="of-kafka"; };`)
	file := writeFile(t, "zoo.cfg", "clientPortAddress=127.0.0.1\nclientPort="+port+"\ndataDir="+t.TempDir()+
		"\nsessionRequireClientSASLAuth=true\njava.security.auth.login.config="+users)
	kit.StartProcess(t, b.command("zookeeper-server-start", file))
	b.setup.env = []string{
		"KAFKA_CFG_ZOOKEEPER_CONNECT=127.0.0.1:" + port,
		"KAFKA_CFG_LOG_DIRS=" + t.TempDir(),
		"KAFKA_CFG_LISTENERS=INTERNAL://" + b.addr["INTERNAL"],
		"KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=INTERNAL:SASL_PLAINTEXT",
		"KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL=SCRAM-SHA-256",
		"KAFKA_CLIENT_USERS=ann",
		"KAFKA_CLIENT_PASSWORDS=of-ann",
		"KAFKA_INTER_BROKER_PASSWORD=of-broker",
		"KAFKA_ZOOKEEPER_PROTOCOL=SASL",
		"KAFKA_ZOOKEEPER_USER=kafka",
		"KAFKA_ZOOKEEPER_PASSWORD=of-kafka",
	}
	b.process = kit.StartProcess(t, b.command("container"))
	kit.AwaitText(t, b.log, "Kafka Server started")
	kit.Eventually(t, func() error {
		return b.enter("INTERNAL", nil, scram.Auth{User: "ann", Pass: "of-ann"}.AsSha256Mechanism())
	})
	staysOut(t, "a client without a login", b.enter("INTERNAL", nil, nil))

	login := writeFile(t, "client.properties", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n"+
		`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="user" password="of-broker";`)
	kit.MustTool(t, "configs", "--bootstrap-server", b.addr["INTERNAL"], "--command-config", login,
		"--alter", "--user", "ann", "--delete-config", "SCRAM-SHA-256")
	b.stop()
	b.process = kit.StartProcess(t, b.command("container"))
	kit.AwaitText(t, b.log, "Kafka Server started")
	staysOut(t, "a deleted user after a restart", b.enter("INTERNAL", nil, scram.Auth{User: "ann", Pass: "of-ann"}.AsSha256Mechanism()))
}
