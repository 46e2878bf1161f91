package registry

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor"
	"gregor/internal/config"
	"gregor/internal/node"
	"gregor/test/kit"

	"github.com/golang-jwt/jwt/v5"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestPasswordsCountUntilTheyChange(t *testing.T) {
	b := startGuarded(t, withPasswords, "delegation.token.secret.key=secret")
	header := b.visitor().expect("GET /subjects", 401, `{"error_code":401,"message":"Unauthorized"}`)
	if got := header.Get("WWW-Authenticate"); !strings.HasPrefix(got, "Basic realm=") {
		t.Errorf("WWW-Authenticate is %q, want Basic", got)
	}
	b.as("ann", "ann-secret").expect("GET /subjects", 200)
	for _, wrong := range [][2]string{{"ann", "admin-secret"}, {"ann", ""}, {"nobody", ""}, {"", ""}, {"ann\x00ann", "ann-secret"}} {
		b.as(wrong[0], wrong[1]).expect("GET /subjects", 401, `"Unauthorized"`)
	}

	b.configs("--user", "carl", "--add-config", "SCRAM-SHA-512=[password=one]")
	b.as("carl", "one").expect("GET /subjects", 200)
	b.configs("--user", "carl", "--add-config", "SCRAM-SHA-512=[password=two]")
	b.as("carl", "one").expect("GET /subjects", 401)
	b.as("carl", "two").expect("GET /subjects", 200)
	b.configs("--user", "carl", "--delete-config", "SCRAM-SHA-512")
	b.as("carl", "two").expect("GET /subjects", 401)

	admin := b.kafkaAdmin()
	token, err := kmsg.NewPtrCreateDelegationTokenRequest().RequestWith(kit.Context(t), admin)
	if err != nil || token.ErrorCode != 0 {
		t.Fatalf("%+v, %v", token, err)
	}
	holder := b.as(token.TokenID, base64.StdEncoding.EncodeToString(token.HMAC))
	holder.expect("GET /subjects", 200)
	b.as(token.TokenID, "guess").expect("GET /subjects", 401)
	expire := &kmsg.ExpireDelegationTokenRequest{HMAC: token.HMAC, ExpiryPeriodMillis: -1}
	if _, err := expire.RequestWith(kit.Context(t), admin); err != nil {
		t.Fatal(err)
	}
	holder.expect("GET /subjects", 401)

	b.configs("--broker", "1",
		"--add-config", "listener.name.sasl_plaintext.plain.sasl.jaas.config=["+plainLogin+` user_admin="admin-secret";]`)
	b.as("ann", "ann-secret").expect("GET /subjects", 401)
}

func TestACLsDecideAndTheAuditLogRecords(t *testing.T) {
	file := filepath.Join(t.TempDir(), "audit.log")
	b := startGuarded(t, withPasswords, withAuthorizer, "audit.log.file="+file)
	admin, ann := b.as("admin", "admin-secret"), b.as("ann", "ann-secret")
	admin.expect(`POST /subjects/salaries/versions {"schema":"\"double\""}`, 200)
	const register = `POST /subjects/orders-value/versions {"schema":"\"boolean\""}`
	ann.expect(register, 403, "User:ann", "WRITE", "--topic orders")

	b.acls("--allow-principal", "User:ann", "--producer", "--topic", "orders")
	ann.expect(register, 200, `"id":2`)
	ann.expect("GET /schemas/ids/2", 200)
	ann.expect("GET /config/orders-value", 404)
	ann.expect("GET /subjects", 200, `["orders-value"]`)
	for _, request := range []string{
		"GET /schemas/ids/1", "GET /schemas/ids/1/schema", "GET /subjects/salaries/versions/1", "GET /subjects/:.:salaries/versions/1",
		"DELETE /subjects/orders-value", `PUT /config/orders-value {"compatibility":"NONE"}`, `PUT /mode {"mode":"READONLY"}`,
		`POST /contexts/.other/subjects/orders-value/versions {"schema":"\"int\""}`,
		`POST /subjects/orders-key/versions {"schema":"\"int\"","references":[{"name":"s","subject":"salaries","version":1}]}`,
	} {
		ann.expect(request, 403)
	}
	b.acls("--allow-principal", "User:ann", "--operation", "Read", "--subject", "*")
	ann.expect("GET /schemas/ids/1", 200)
	b.acls("--deny-principal", "User:ann", "--deny-host", "127.0.0.1", "--subject", "orders-value")
	ann.expect("GET /subjects/orders-value/versions/1", 403)
	b.as("ann", "mistyped").expect("GET /subjects", 401)

	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	expectAudit(t, file, map[string]int{
		`"login","result":"success","principal":"User:ann".*"REGISTRY","mechanism":"Basic"`:         1,
		`"login","result":"failed".*"REGISTRY".*"claimed":"ann"`:                                    1,
		`"denial".*"User:ann".*"WRITE".*"type":"subject","name":"orders-value"`:                     1,
		`"change","result":"success","principal":"User:ann".*"RegisterSchema".*"orders-value".*"2"`: 1,
		`"change","result":"denied","principal":"User:ann".*"DeleteSubject"`:                        1,
		`boolean|ann-secret|mistyped`:                                                               0,
	})
}

func TestOnlyValidTokensCount(t *testing.T) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	keys := filepath.Join(t.TempDir(), "jwks.json")
	public := base64.RawURLEncoding.EncodeToString(key.Public().(ed25519.PublicKey))
	if err := os.WriteFile(keys, fmt.Appendf(nil, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, public), 0o600); err != nil {
		t.Fatal(err)
	}
	bearer := func(method jwt.SigningMethod, key any, left time.Duration) string {
		claims := jwt.MapClaims{
			"sub": "ann", "aud": "kafka", "iss": "test", "iat": time.Now().Unix() - 600, "exp": time.Now().Add(left).Unix(),
		}
		token, err := jwt.NewWithClaims(method, claims).SignedString(key)
		if err != nil {
			t.Fatal(err)
		}
		return "Bearer " + token
	}
	unsigned := bearer(jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, time.Hour)
	const withTokens = withPasswords + "\nsasl.enabled.mechanisms=PLAIN,OAUTHBEARER"

	v := startGuarded(t, withTokens, withAuthorizer, "sasl.oauthbearer.jwks.endpoint.url=file:"+filepath.ToSlash(keys),
		"sasl.oauthbearer.expected.audience=kafka", "sasl.oauthbearer.expected.issuer=test").visitor()
	v.with("Authorization", bearer(jwt.SigningMethodEdDSA, key, time.Hour)).expect("GET /subjects/s/versions", 403, "User:ann")
	for _, wrong := range []string{unsigned, bearer(jwt.SigningMethodEdDSA, key, -2*time.Second), "Bearer", "Negotiate x"} {
		v.with("Authorization", wrong).expect("GET /subjects", 401)
	}

	// Unsigned tokens are accepted on loopback, but not from the network.
	startGuarded(t, withTokens).visitor().with("Authorization", unsigned).expect("GET /subjects", 200)
	visitorFromNetwork(t, withTokens).with("Authorization", unsigned).expect("GET /subjects", 401)
}

func TestCertificatesAreJudgedByTheKafkaListener(t *testing.T) {
	ca, other := kit.NewAuthority(t), kit.NewAuthority(t)
	until := time.Now().Add(time.Hour)
	stores := strings.Join([]string{
		"schema.registry.listener=https://localhost:0", "listener.name.registry.ssl.client.auth=requested",
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + ca.Issue("broker", until),
		"ssl.truststore.type=PEM", "ssl.truststore.location=" + ca.File,
	}, "\n")
	const mutual = "listeners=SSL://127.0.0.1:0\ninter.broker.listener.name=SSL\nssl.client.auth=required"
	ann := ca.Issue("ann", until)

	b := startGuarded(t, stores, mutual, withAuthorizer, "listener.name.ssl.ssl.principal.mapping.rules=RULE:^CN=(ann).*$/$1/U")
	b.visitor().overTLS(ca, ann).expect("GET /subjects/s/versions", 403, "User:ANN ")
	b.visitor().overTLS(ca, ca.Issue("without a rule", until)).expect("GET /subjects", 401)
	b.visitor().overTLS(ca).expect("GET /subjects", 401)
	if log := b.log.String(); strings.Contains(log, "protects nothing") {
		t.Errorf("the settings of the registry's port get a warning:\n%s", log)
	}

	b = startGuarded(t, stores, mutual, "listener.name.registry.ssl.truststore.location="+other.File)
	b.visitor().overTLS(ca, other.Issue("ann", until)).expect("GET /subjects", 401)

	b = startGuarded(t, stores, withPasswords, "listener.security.protocol.map=SASL_PLAINTEXT:SASL_SSL",
		"listener.name.sasl_plaintext.ssl.client.auth=required")
	b.as("ann", "ann-secret").overTLS(ca, ann).expect("GET /subjects", 200)
	b.as("ann", "ann-secret").overTLS(ca).expect("GET /subjects", 401)
	b.visitor().overTLS(ca, ann).expect("GET /subjects", 401)
}

func TestAListenerWithLoginsClosesARunningRegistry(t *testing.T) {
	port := kit.FreePort(t)
	open := fmt.Sprint("PLAINTEXT://127.0.0.1:", port)
	b := startGuarded(t, withPasswords, "listeners="+open, "inter.broker.listener.name=PLAINTEXT")
	b.as("anybody", "anything").expect("GET /subjects", 200)
	b.configs("--broker", "1", "--add-config", fmt.Sprintf("listeners=[%s,SASL_PLAINTEXT://127.0.0.1:%d]", open, port+1))
	b.visitor().expect("GET /subjects", 401)
	b.as("ann", "ann-secret").expect("GET /subjects", 200)
	b.configs("--broker", "1", "--delete-config", "listeners")
	b.visitor().expect("GET /subjects", 503)
	kit.AwaitText(t, b.log.String, "the schema registry refuses all requests")
}

func TestAnOpenedRegistryWarnsAndKeepsItsACLs(t *testing.T) {
	b := startGuarded(t, withPasswords, withAuthorizer, "schema.registry.authentication=optional")
	kit.AwaitText(t, b.log.String, "lets everybody in as User:ANONYMOUS")
	b.visitor().expect("GET /config", 403, "User:ANONYMOUS")
	b.as("admin", "admin-secret").expect("GET /config", 200)
	b.as("admin", "wrong").expect("GET /config", 401)
}

func TestWebPagesCannotUseAnOpenRegistry(t *testing.T) {
	const register = `POST /subjects/s/versions {"schema":"\"int\""}`
	b := startGuarded(t)
	v := b.visitor()
	for _, origin := range []string{"https://site.example", "null", "http://localhost:3000", b.RegistryURL()} {
		v.with("Origin", origin).with("Content-Type", "").expect(register, 403, "Web pages")
	}
	v.with("Host", "site.example").expect("GET /subjects", 403, "schema.registry.allowed.hosts")
	v.with("Sec-Fetch-Site", "cross-site").with("Sec-Fetch-Dest", "script").expect("GET /subjects", 403)
	v.with("Sec-Fetch-Site", "cross-site").with("Sec-Fetch-Dest", "document").expect("GET /subjects", 200, "[]")
	v.with("Cookie", strings.Repeat("a", 32<<10)).expect("GET /subjects", 431)

	v = startGuarded(t, "schema.registry.allowed.hosts=ui.example").visitor()
	v.with("Host", "ui.example").with("Origin", "https://ui.example").expect(register, 200)
}

func TestABadRegistryRefusesTheStartBeforeAnythingIsWritten(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	busy := "schema.registry.listener=http://" + taken.Addr().String()
	for setting, want := range map[string]string{
		busy:                                     "choose another port",
		withAuthorizer:                           "schema.registry.authentication=optional",
		"schema.registry.listener=localhost:0":   "http://HOST:PORT",
		"schema.registry.listener=http://:99999": "from 0 to 65535",
		"schema.registry.listener=https://localhost:0": "ssl.keystore.location",
		"authentication.method=BASIC":                  "Confluent",
	} {
		dir := t.TempDir()
		props := guardedProperties("schema.registry.listener=http://localhost:0", "log.dirs="+dir, setting)
		_, err := gregor.Start(t.Context(), gregor.Config{Dir: dir, Properties: props})
		if files, _ := os.ReadDir(dir); err == nil || !strings.Contains(err.Error(), want) || len(files) > 0 {
			t.Fatalf("%s: got %v and the files %v, want %q and none", setting, err, files, want)
		}
		v, _, err := config.ParseBroker(props)
		if err != nil {
			t.Fatal(err)
		}
		// node.Check accepts a port that is in use, because the broker itself may be running during
		// the check.
		if err := node.Check(v); (err == nil) != (setting == busy) {
			t.Errorf("%s: the check returns %v", setting, err)
		}
	}
}

func TestAControllerHasNoRegistry(t *testing.T) {
	addr := fmt.Sprint("127.0.0.1:", kit.FreePort(t))
	b := startGuarded(t, withAuthorizer, "process.roles=controller", "listeners=CONTROLLER://"+addr,
		"controller.listener.names=CONTROLLER", "controller.quorum.voters=1@"+addr)
	if url := b.RegistryURL(); url != "" {
		t.Errorf("it has a registry at %s", url)
	}
}

func TestAnEmbeddedClusterGivesItsRegistryTLSAndUsers(t *testing.T) {
	for withoutLogin, users := range map[int]map[string]string{200: nil, 401: {"ann": "secret"}} {
		c, err := gregor.StartCluster(t.Context(), gregor.ClusterConfig{Nodes: 1, TLS: true, Users: users, SchemaRegistry: true})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		v := visitor{t: t, url: c.RegistryURLs()[0], header: http.Header{}, tls: c.TLSConfig()}
		v.as("ann", "secret").expect(`POST /subjects/s/versions {"schema":"\"int\""}`, 200)
		c.Node(1).Kill()
		if err := c.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		v.expect("GET /schemas/ids/1", withoutLogin)
	}
}
