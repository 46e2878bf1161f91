package docs

import (
	"fmt"
	"testing"

	"gregor/test/docs/page"
)

const (
	secureDir = "/etc/kafka/secure"
	asAdmin   = " --bootstrap-server localhost:9092 --command-config " + secureDir + "/clients/admin.properties"
	asAnn     = " --bootstrap-server localhost:9092 --command-config ann.properties"
)

// securedNode formats and starts a node with the files that "gregor secure" has generated. It does
// not wait until the node is ready.
func securedNode(p *page.Page, id int, settings ...string) *page.Job {
	file := fmt.Sprintf("%s/node-%d.properties", secureDir, id)
	p.Sh("kafka-storage.sh format --config " + file + " @" + secureDir + "/format.args")
	return p.Node(file, settings...)
}

func TestSecurityPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security.md")
	p.Start("up --secure").Prints("Ctrl-C", "admin.properties").Interrupt()
	nodes := []*page.Job{p.Start("server-start"), securedNode(p, 2), securedNode(p, 3)}
	for _, node := range nodes {
		node.Serves()
	}
	p.Run("--create", "Created topic orders")
	added := p.Run("--add-client")
	p.Sh(added.Find(`(\S*(?:kafka-configs\.sh|gregor configs) (?:.*\\\n)*.*)`))
	p.Run("--add-node", "node-4.properties")
	p.Run("--renew")
	p.Run("--relocate", "has not moved")
	p.Await("--list", "User:ann", "billing")
	p.Sh("cp " + secureDir + "/clients/ann.properties .")
	p.Background("kafka-topics.sh --list" + asAnn).Until("orders")
	p.Run("producer_byte_rate")
	p.Background("kafka-configs.sh --describe --entity-type users" + asAdmin).Until("producer_byte_rate")
}

func TestAuditPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/audit.md", "jq")
	p.Sh("mkdir -p /var/log/kafka && gregor secure --dir " + secureDir)
	securedNode(p, 1, p.Block("audit.log.file=")).Serves()
	p.Sh("kafka-topics.sh --create --topic payments" + asAdmin)
	p.Await("jq", `"User:admin","CreateTopics","success","payments"]`)
}

// TestJavaPage follows docs/operate/security/java.md. A broker refuses to start with a Java security option
// that it does not support. It starts after the documented command has added the option to
// gregor.java.ignore.
func TestJavaPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/java.md")
	p.Sh("gregor secure --dir " + secureDir)
	securedNode(p, 1, "com.redhat.fips=true").Exits(1).Prints("com.redhat.fips", "not validated for FIPS 140")
	p.Run("gregor.java.ignore")
	p.Node(secureDir+"/node-1.properties", "com.redhat.fips=true").Serves()
}

func TestLoginsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/logins.md")
	p.Broker(p.Block("listeners="), "delegation.token.secret.key=token-secret")
	p.Write("admin.properties", p.Block(`username="admin"`))
	p.Write("ann.properties", p.Block(`username="ann"`))
	p.Run("delegation-tokens", "TOKENID", "HMAC", "User:ann")
}

func TestRevocationPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/revocation.md", "openssl")
	p.Sh("gregor secure --dir " + secureDir + " && cp " + secureDir + "/ca.* .")
	p.Sh(
		"openssl req -new -newkey rsa -nodes -subj /CN=ann -keyout ann.key | openssl x509 -req -CA ca.pem -CAkey ca.key -set_serial 7 -out ann.pem")
	p.Sh("cat ann.key ann.pem > ann-store.pem && cp " + secureDir + "/clients/admin.properties ann.properties")
	p.Append("ann.properties", "ssl.keystore.type=PEM", "ssl.keystore.location=ann-store.pem")

	p.Run("-gencrl")
	p.Sh("cp ca.crl /etc/kafka")
	node := securedNode(p, 1, p.Block("ssl.crl.location="), "listener.name.clients.ssl.client.auth=required").Serves()
	p.Sh("kafka-topics.sh --list" + asAnn)

	p.Run("-gencrl")
	p.Sh("mv ca.crl /etc/kafka")
	p.Background("! kafka-topics.sh --list" + asAnn).Until()
	node.Prints("CN=ann", "was revoked", "key compromise")
}

func TestSecuredRegistryPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/schema-registry.md", "curl")
	p.Sh("gregor secure --dir " + secureDir + " && cp " + secureDir + "/clients/admin.properties .")
	securedNode(p, 1, p.Block("schema.registry.listener=")).Serves()
	p.Sh("kafka-configs.sh --alter --user ann --add-config 'SCRAM-SHA-512=[password=ann-secret]'" + asAdmin)
	p.Write("order.avsc", orderSchema)
	p.Sh(
		"gregor schemas register --url https://localhost:8081 --command-config admin.properties --subject com.shop.Order --file order.avsc")
	subjects := p.Run("curl", "[]")
	p.Run("kafka-acls.sh")
	subjects.Again().Until(`["com.shop.Order"]`)
}

func TestSecretsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/secrets.md", "openssl")
	p.Sh("gregor secure --dir " + secureDir + " && cp " + secureDir + "/clients/admin.properties .")
	p.Sh("openssl pkcs12 -export -in " + secureDir + "/node-1.pem -out node.p12 -passout pass:store-secret")
	p.Write("/run/secrets/kafka.properties", "keystore=store-secret")
	securedNode(p, 1, p.Block("config.providers="), "ssl.keystore.type=PKCS12", "ssl.keystore.location=node.p12").Serves()
	p.Run("kafka-configs.sh", "Completed updating config")
	p.Sh("kafka-configs.sh --describe --broker 1"+asAdmin, "listener.name.clients.ssl.keystore.password")
}
