package docs

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"gregor/test/docs/page"
	"gregor/test/kit"
)

const (
	secureDir = "/etc/kafka/secure"
	asAdmin   = " --bootstrap-server localhost:9092 --command-config " + secureDir + "/clients/admin.properties"
	asAnn     = " --bootstrap-server localhost:9092 --command-config ann.properties"

	nodeKeyStore      = "ssl.keystore.type=PEM\nssl.keystore.location=" + secureDir + "/node-1.pem"
	clusterTrustStore = "ssl.truststore.type=PEM\nssl.truststore.location=" + secureDir + "/ca.pem"
)

// securedNode formats and starts a node with the files that "gregor secure" has generated. It does
// not wait until the node is ready.
func securedNode(p *page.Page, id int, settings ...string) *page.Job {
	file := fmt.Sprintf("%s/node-%d.properties", secureDir, id)
	p.Sh("kafka-storage.sh format --config " + file + " @" + secureDir + "/format.args")
	return p.Node(file, settings...)
}

// replaceScp makes the page's scp commands copy to /srv/machine-N, which stands for the directory
// of the cluster on the machine kafkaN.
func replaceScp(p *page.Page) {
	p.Replace("scp ", "cp ")
	for id := 1; id <= 3; id++ {
		machine := fmt.Sprintf("/srv/machine-%d/", id)
		p.Sh("mkdir -p " + machine)
		p.Replace(fmt.Sprintf("kafka%d:%s/", id, secureDir), machine)
	}
}

func TestSecurityPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security.md")
	replaceScp(p)
	up := p.Start("up --secure").Prints("Ctrl-C")
	p.Run("--create")
	up.Interrupt()

	first := p.Start("server-start")
	for _, node := range []*page.Job{securedNode(p, 2), securedNode(p, 3), first} {
		node.Serves()
	}
	p.Sh("ls /srv/machine-1", "ca.pem", "format.args", "node-1.pem", "node-1.properties")
	p.Background("kafka-cluster.sh list-endpoints"+asAdmin).Until(" 9092 ", " 9095 ", " 9098 ")
	p.Run("--create")
	p.Start("--list").Exits(1)
	p.Start("--command-config /tmp/stranger.properties").Exits(1)
	first.Prints("the client does not speak TLS", "login failed")
}

func TestSecureDirectoryPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/reference/secure-directory.md")
	p.Sh("gregor secure --dir /etc/kafka/before && mv /etc/kafka/before " + secureDir)
	p.Run("--relocate", "Corrected the paths")
	p.Sh("cat "+secureDir+"/node-1.properties", secureDir+"/node-1.pem")
}

// servesCertificateOf waits until the node with this id shows the certificate that the directory of
// the cluster has for it.
func servesCertificateOf(p *page.Page, id int) {
	serial := p.Sh(fmt.Sprintf("openssl x509 -noout -serial -in %s/node-%d.pem", secureDir, id)).Find(`(serial=\w+)`)
	p.Background(fmt.Sprintf("openssl s_client -connect localhost:%d </dev/null | openssl x509 -noout -serial", 9089+3*id)).Until(serial)
}

// Running nodes must serve new certificates after the steps of the page, first from their old
// authority and then from a new one. Each node has its own copy of its stores, as on a machine of
// its own.
func TestRenewPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/renew.md", "openssl")
	replaceScp(p)
	p.Sh("gregor secure --brokers 3 --days 20 --dir " + secureDir)
	copyToMachines := func(file string) {
		p.Sh("for id in 1 2 3; do cp " + secureDir + "/" + file + " /srv/machine-$id/; done")
	}
	copyToMachines("ca.pem")
	copyToMachines("node-$id.pem")
	var nodes []*page.Job
	for id := 1; id <= 3; id++ {
		nodes = append(nodes, securedNode(p, id,
			fmt.Sprintf("ssl.keystore.location=/srv/machine-%d/node-%[1]d.pem", id),
			fmt.Sprintf("ssl.truststore.location=/srv/machine-%d/ca.pem", id)))
	}
	allServeTheirFiles := func() {
		for i, node := range nodes {
			node.Serves()
			servesCertificateOf(p, i+1)
		}
	}
	allServeTheirFiles()

	oldSerial := p.Run("s_client").Find(`(serial=\w+)`)
	p.Run("--renew", "They have no effect until you copy them", "A node that runs then uses its new file within seconds")
	p.Before("s_client")
	allServeTheirFiles()
	newSerial := p.Run("s_client").Find(`(serial=\w+)`)
	if newSerial == oldSerial {
		t.Errorf("got %s before and after the renewal, want a new certificate", oldSerial)
	}
	p.Run("x509 -in", newSerial)
	nodes[0].Prints(`TLS settings and stores reloaded listener=CLIENTS subject="CN=kafka-node"`)

	p.Sh("cp " + secureDir + "/clients/admin.properties old-admin.properties")
	p.Run("sed")
	copyToMachines("ca.pem")
	p.Run("--renew")
	copyToMachines("node-$id.pem")
	allServeTheirFiles()
	p.Rest()
	copyToMachines("ca.pem")
	p.Background("kafka-topics.sh --create --if-not-exists --topic orders" + asAdmin).Until()
	p.Background("echo one | gregor produce orders" + asAdmin).Until("Wrote 1 record")
	p.Background("kafka-topics.sh --list --bootstrap-server localhost:9092 --command-config old-admin.properties").
		Exits(1).Prints("TLS handshake")
}

// A node that was started with an expired certificate must serve clients after a renewal, without
// a restart.
func TestRenewalOfAnExpiredCertificate(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/reference/tls.md", "openssl")
	p.Sh("gregor secure --dir " + secureDir)
	p.Sh("cd " + secureDir + " && openssl pkey -in node-1.pem -out expired.pem && " +
		"openssl req -new -key expired.pem -subj /CN=kafka-node -addext subjectAltName=DNS:localhost -out expired.csr && " +
		"openssl x509 -req -in expired.csr -CA ca.pem -CAkey ca.key -copy_extensions copy -days -1 >> expired.pem && " +
		"mv expired.pem node-1.pem")
	node := securedNode(p, 1).Serves()
	p.Background("kafka-topics.sh --list" + asAdmin).Exits(1).Prints("its certificate has expired or is not valid yet")
	p.Sh("gregor secure --renew --dir "+secureDir, "Nodes that run use them within seconds")
	p.Background("kafka-topics.sh --list" + asAdmin).Until()
	node.Prints("TLS settings and stores reloaded")
}

// upSecured starts the cluster of "gregor up --secure", and returns the options that connect a
// tool to it as one of its users.
func upSecured(p *page.Page) (up *page.Job, as func(user string) string) {
	up = p.Background("gregor up --secure --log-level INFO --topic orders --override offsets.topic.num.partitions=1 " +
		"--override group.initial.rebalance.delay.ms=0").Prints("Ctrl-C")
	return up, func(user string) string {
		return " --bootstrap-server localhost:9092 --command-config data/secure/clients/" + user + ".properties"
	}
}

func TestPermissionsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/permissions.md")
	up, as := upSecured(p)
	p.Await("produce orders")
	p.Await("console-consumer")
	p.Await("--list", "name=shop-1, patternType=LITERAL", "name=totals-, patternType=PREFIXED")
	p.Start("produce refunds").Exits(1)
	up.Prints(p.Block("kafka.authorizer.logger"))

	p.Sh("cp data/secure/clients/shop.properties data/secure/clients/before.properties")
	p.Run("--add-config-file")
	p.Background("kafka-topics.sh --list" + as("shop")).Until("orders")
	p.Background("kafka-topics.sh --list" + as("before")).Exits(1).Prints("SASL_AUTHENTICATION_FAILED")

	p.Rest()
	p.Background("! kafka-topics.sh --list" + as("shop")).Until("SASL_AUTHENTICATION_FAILED")
	if left := p.Sh("kafka-acls.sh --list" + as("admin")).Output(); strings.Contains(left, "User:shop") {
		t.Errorf("got these ACLs after the user was removed, want none of User:shop:\n%s", left)
	}
}

func TestQuotasPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/quotas.md")
	_, as := upSecured(p)
	p.Await("--describe")
	p.Rest()
	users := p.Background("kafka-configs.sh --describe --entity-type users" + as("admin")).Until("default user-principal").Output()
	if strings.Contains(users, "'shop'") {
		t.Errorf("got these quotas, want none for shop:\n%s", users)
	}
}

func TestTLSPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/tls.md", "openssl")
	p.Replace("DNS:kafka1", "DNS:localhost")
	p.Sh("mkdir -p /etc/kafka")
	p.Before("--create")
	broker := p.Broker(p.Block("advertised.listeners="))
	p.Write("client.properties", p.Block("security.protocol=SSL"))
	p.Run("--create")

	broker.Interrupt()
	broker = p.Broker("ssl.client.auth=required")
	p.Background("kafka-topics.sh --list --bootstrap-server localhost:9092 --command-config client.properties").Exits(1)
	broker.Prints("it has shown no certificate")
	p.Append("client.properties", p.Block("=app1.pem"))
	p.Await("--list")
}

func TestAuditPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/audit.md", "jq")
	p.Sh("mkdir -p /var/log/kafka && gregor secure --dir " + secureDir)
	securedNode(p, 1, p.Block("audit.log.file="), p.Block("audit.log.topic=")).Serves()
	p.Await(`"change"`)
	p.Sh(`sed 's/"admin"/"ann"/' ` + secureDir + "/clients/admin.properties > ann.properties")
	p.Background("kafka-topics.sh --list" + asAnn).Exits(1)
	p.Await(`"login"`)
	p.Background("gregor consume audit" + asAdmin).Until(`"name":"payments"`)
}

// A broker must refuse to start with a Java security option that it does not support, and must
// start when gregor.java.ignore lists that option.
func TestJavaOptionsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/java.md")
	p.Sh("gregor secure --dir " + secureDir)
	p.Sh("kafka-storage.sh format --config " + secureDir + "/node-1.properties @" + secureDir + "/format.args")
	p.Start("com.redhat.fips").Exits(1)
	p.Start("gregor.java.ignore").PrintsAsShown()
}

func TestLoginsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/logins.md")
	p.Broker(p.Block("listeners="), "delegation.token.secret.key=token-secret")
	p.Write("admin.properties", p.Block(`username="admin"`))
	p.Write("ann.properties", p.Block(`username="ann"`))
	p.Await("--list")

	created := p.Run("delegation-tokens", "User:ann")
	token := strings.NewReplacer("TOKENID", created.Find(`(?m)^(\S+) +\S+ +User:ann`), "HMAC", created.Find(`(?m)^\S+ +(\S+) +User:ann`))
	p.Append("ann.properties", token.Replace(p.Block("tokenauth")))
	p.Background("kafka-topics.sh --list" + asAnn).Until("orders")
}

// identityProvider starts a server with the keys and the token endpoint of an OAuth provider, and
// returns its address. It gives tokens for the audience "kafka" to the client app1.
func identityProvider(t *testing.T) (url string) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	encode := base64.RawURLEncoding.EncodeToString
	mux := http.NewServeMux()
	mux.HandleFunc("/keys", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, encode(key[ed25519.SeedSize:]))
	})
	mux.HandleFunc("/token", func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		if id != "app1" || secret != "app1-secret" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		now := time.Now().Unix()
		claims := fmt.Appendf(nil, `{"sub":"app1","iss":"http://%s","aud":"kafka","iat":%d,"exp":%d}`, r.Host, now, now+3600)
		signed := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode(claims)
		fmt.Fprintf(w, `{"access_token":"%s.%s"}`, signed, encode(ed25519.Sign(key, []byte(signed))))
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL
}

func TestOAuthPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/oauth.md")
	provider := strings.NewReplacer("https://login.example.com", identityProvider(t))
	p.Sh("gregor secure --dir " + secureDir)
	p.Broker(nodeKeyStore, clusterTrustStore, provider.Replace(p.Block("jwks.endpoint.url=")))
	p.Write("oauth.properties", clusterTrustStore, provider.Replace(p.Block("token.endpoint.url=")))
	p.Await("--create")
}

// startKDC starts a KDC for the realm EXAMPLE.COM. It has the user ann with the password
// ann-secret, and the broker kafka/localhost with the keytab /etc/kafka/kafka.keytab.
func startKDC(t *testing.T, p *page.Page) {
	address := fmt.Sprint("127.0.0.1:", kit.FreePort(t))
	p.Write("/etc/krb5.conf", "[libdefaults]", "default_realm = EXAMPLE.COM", "dns_lookup_kdc = false", "dns_lookup_realm = false",
		"[realms]", "EXAMPLE.COM = {", "kdc = "+address, "kdc_listen = "+address, "kdc_tcp_listen = "+address,
		"database_name = /etc/kdc-database", "key_stash_file = /etc/kdc-stash", "}")
	p.Env = append(p.Env, "KRB5_CONFIG="+p.Path("/etc/krb5.conf"), "KRB5_KDC_PROFILE="+p.Path("/etc/krb5.conf"))
	p.Sh("kdb5_util create -s -P secret && kadmin.local addprinc -pw ann-secret ann")
	p.Sh("kadmin.local addprinc -randkey kafka/localhost && kadmin.local ktadd -k /etc/kafka/kafka.keytab kafka/localhost")
	p.Background("krb5kdc -n")
	p.Background("kinit -c /tmp/tickets -k -t /etc/kafka/kafka.keytab kafka/localhost").Until()
}

func TestKerberosPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/kerberos.md", "krb5kdc", "kdb5_util", "kadmin.local", "kinit")
	p.Sh("gregor secure --dir " + secureDir)
	startKDC(t, p)
	p.Broker(nodeKeyStore, clusterTrustStore, strings.ReplaceAll(p.Block("keyTab="), "kafka1.example.com", "localhost"))
	p.Write("kerberos.properties", clusterTrustStore, p.Block("useTicketCache"))
	p.Start("kinit").Type("ann-secret").Exits(0)
	p.Run("--create")
}

func TestRevocationPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/revocation.md", "openssl")
	p.Sh("gregor secure --dir " + secureDir + " && cp " + secureDir + "/ca.* .")
	p.Sh("openssl req -new -newkey rsa -nodes -subj /CN=ann -keyout ann.key | " +
		"openssl x509 -req -CA ca.pem -CAkey ca.key -set_serial 7 -out ann.pem")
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
	p.Write("order.avsc", `{"type": "record", "name": "Order", "fields": []}`)
	p.Sh(
		"gregor schemas register --url https://localhost:8081 --command-config admin.properties --subject com.shop.Order --file order.avsc")
	p.Sh("curl -s -o /dev/null -w '%{http_code}' --cacert "+secureDir+"/ca.pem https://localhost:8081/subjects", "401")
	subjects := p.Run("curl")
	p.Run("kafka-acls.sh")
	subjects.Again().Until(`["com.shop.Order"]`)
}

func TestSecretsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/secrets.md", "openssl")
	p.Sh("gregor secure --dir " + secureDir + " && cp " + secureDir + "/clients/admin.properties .")
	p.Sh("openssl pkcs12 -export -in " + secureDir + "/node-1.pem -out node.p12 -passout pass:store-secret")
	p.Write("/run/secrets/kafka.properties", p.Block("keystore="))
	securedNode(p, 1, p.Block("config.providers="), "ssl.keystore.type=PKCS12", "ssl.keystore.location=node.p12").Serves()
	p.Run("kafka-configs.sh")
	p.Background("kafka-configs.sh --describe --broker 1" + asAdmin).Until("listener.name.clients.ssl.keystore.password")
}
