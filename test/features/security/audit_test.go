package security

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// auditLog returns the text of an audit log.
type auditLog func() string

// withAuditFile returns the setup with an audit log.
func withAuditFile(t *testing.T, s setup) (setup, auditLog) {
	path := filepath.Join(t.TempDir(), "audit.log")
	return s.with("audit.log.file=" + path), func() string {
		text, _ := os.ReadFile(path)
		return string(text)
	}
}

// events returns the lines that contain all the given substrings. A single quote in a substring
// matches a double quote.
func (l auditLog) events(parts ...string) (found []string) {
	for line := range strings.Lines(l()) {
		if !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, strings.ReplaceAll(part, "'", `"`)) }) {
			found = append(found, line)
		}
	}
	return found
}

// await waits until a line of the audit log contains all the given substrings.
func (l auditLog) await(t *testing.T, parts ...string) {
	t.Helper()
	kit.Eventually(t, func() error {
		if l.events(parts...) == nil {
			return fmt.Errorf("no event has %s:\n%s", parts, l())
		}
		return nil
	})
}

func (l auditLog) lacks(t *testing.T, parts ...string) {
	t.Helper()
	if found := l.events(parts...); found != nil {
		t.Errorf("an event has %s: %s", parts, found[0])
	}
}

func newTopic(name string) *kmsg.CreateTopicsRequest {
	return &kmsg.CreateTopicsRequest{
		Version: 7, TimeoutMillis: 30_000, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: -1}},
	}
}

func deleteTopics(names ...string) *kmsg.DeleteTopicsRequest {
	return &kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: 30_000, TopicNames: names}
}

func metadataOf(names ...string) *kmsg.MetadataRequest {
	req := &kmsg.MetadataRequest{Version: 8, AllowAutoTopicCreation: true}
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	return req
}

func madeUpNames(n int) (names []string) {
	for i := range n {
		names = append(names, "t"+strconv.Itoa(i))
	}
	return names
}

// One client causes a flood of denied requests. Other denials and failed logins must still appear
// in the server log and in the audit log. Both logs must report how many entries they suppressed.
func TestFloodHidesNoDenial(t *testing.T) {
	t.Parallel()
	s, audit := withAuditFile(t, withUsers("ann", "nobody"))
	b := s.start(t)
	kit.Do[kmsg.Response](b.admin(), newTopic("payments"))
	for _, user := range []string{"ann", "nobody", "node", "ann"} {
		staysOut(t, user, b.enter("CLIENTS", nil, password(user, "wrong")))
	}
	nobody := b.as("CLIENTS", "nobody")
	kit.Do[kmsg.Response](nobody, metadataOf(madeUpNames(1001)...))
	kit.Do[kmsg.Response](nobody, deleteTopics(append(madeUpNames(1001), "payments")...))
	kit.Do[kmsg.Response](b.as("CLIENTS", "ann"), deleteTopics("unknown"))
	if err := b.process.Cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	b.process.Wait(t)
	log := auditLog(b.log)
	if n := len(log.events("login failed")); n != 3 {
		t.Errorf("the failed logins of three users are in %d lines", n)
	}
	log.await(t, "denied principal=User:nobody", "operation=DELETE resource=Topic:LITERAL:payments")
	log.await(t, "denied principal=User:ann", "Topic:LITERAL:unknown")
	log.await(t, "left out", "source=User:nobody", "DESCRIBE in Metadata", "others=951")
	if n := len(audit.events("'type':'login','result':'failed'")); n != 4 {
		t.Errorf("four failed logins are in %d events", n)
	}
	audit.await(t, "'type':'denial','result':'denied','principal':'User:nobody'",
		"'request':'DeleteTopics','operation':'DELETE'", "payments", "no ACL fits")
	audit.await(t, "'type':'change','result':'denied','principal':'User:nobody'",
		"'name':'payments','result':'denied','error':'TOPIC_AUTHORIZATION_FAILED'")
	audit.await(t, "'type':'dropped','principal':'User:nobody'", "'times':901", "DESCRIBE in Metadata")
	audit.await(t, "'type':'stop'")
}

func TestAuditOfChanges(t *testing.T) {
	t.Parallel()
	web := freeAddr(t)
	s, audit := withAuditFile(t, withUsers().with("web.listener=http://"+web))
	b := s.start(t)
	c := b.as("CLIENTS", "node")
	changed := func(req kmsg.Request, parts ...string) {
		t.Helper()
		kit.Do[kmsg.Response](c, req)
		audit.await(t, append(parts, "'node':1", "'type':'change'", "'principal':'User:node','address':'127.0.0.1','port':",
			"'listener':'CLIENTS'")...)
	}
	const success = "'change','result':'success'"
	validated := newTopic("validated")
	validated.ValidateOnly = true
	kit.Do[kmsg.Response](c, validated)
	changed(newTopic("orders"), success, "CreateTopics", "'name':'orders'", "'partitions':'1','replication_factor':'1'")
	changed(newTopic("orders"), "'name':'orders'", "'result':'failed','error':'TOPIC_ALREADY_EXISTS'")
	changed(newTopic("a\n\xff"+strings.Repeat("x", 20_000)), `'name':'a\n`, "...(20005 bytes)")
	changed(metadataOf("missing"), success, "'automatic':true", "'name':'missing'")
	changed(&kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "orders", Count: 2}}},
		success, "CreatePartitions", "'partitions':'2'")
	changed(&kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders",
		Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("5000")}},
	}}}, success, "'name':'retention.ms','operation':'set','value':'5000'")
	changed(&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: "1",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "root", Value: new("WARN")}}},
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "pass", Value: new("hunter2")}}},
	}}, "'result':'mixed'", "broker_logger", "'value':'WARN'", "'name':'pass','operation':'set','value':'[hidden]'")
	changed(&kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "orders", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:ann", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}}, success, "'type':'acl','name':'orders'", "'operation':'READ'", "User:ann")
	changed(&kmsg.DeleteACLsRequest{
		Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1}},
	},
		success, "acl_filter", "'type':'acl','name':'orders'", "User:ann")
	changed(&kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new("ann")}, {Type: "client-id"}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1e7}},
	}}}, success, `client-id=default,user=\'ann\'`, "'value':'10000000'")
	changed(&kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{
		Name: "bob", Mechanism: 1, Iterations: 4096, Salt: []byte("hunter2"), SaltedPassword: bytes.Repeat([]byte("hunter2 "), 4),
	}}}, success, "'type':'user','name':'bob'", "SCRAM-SHA-256")
	changed(&kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic: "orders", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{1}}},
	}}}, success, "'partition':0,'values':{'replicas':'1'}")
	changed(&kmsg.ElectLeadersRequest{Version: 2, ElectionType: 1}, success, "kafka-cluster", "unclean")
	changed(&kmsg.AlterReplicaLogDirsRequest{Version: 2, Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{
		Dir: "/none", Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "orders", Partitions: []int32{0}}},
	}}}, "'directory':'/none'", "LOG_DIR_NOT_FOUND")
	changed(&kmsg.DeleteRecordsRequest{TimeoutMillis: 30_000, Topics: []kmsg.DeleteRecordsRequestTopic{{
		Topic: "orders", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: -1}},
	}}}, success, "'before_offset':'-1','start_offset':'0'")
	changed(&kmsg.WriteTxnMarkersRequest{Version: 1, Markers: []kmsg.WriteTxnMarkersRequestMarker{{
		ProducerID: 7, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "orders", Partitions: []int32{0}}},
	}}}, success, "'marker':'abort'", "'producer_id':'7'")
	changed(&kmsg.UpdateFeaturesRequest{
		Version: 2, FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "share.version", UpgradeType: 2}},
	},
		success, "'name':'share.version'", "'downgrade':'safe','level':'0'")
	changed(&kmsg.UnregisterBrokerRequest{BrokerID: 9}, "UnregisterBroker", "'name':'9'")
	changed(&kmsg.RemoveRaftVoterRequest{VoterID: 9}, "'type':'voter','name':'9'", "'result':'failed'")

	changed(&kmsg.FindCoordinatorRequest{CoordinatorKey: "billing"}, success, "'automatic':true", "__consumer_offsets")
	reset := func(generation int32, offset int64) *kmsg.OffsetCommitRequest {
		return &kmsg.OffsetCommitRequest{Version: 8, Group: "billing", Generation: generation, Topics: []kmsg.OffsetCommitRequestTopic{{
			Topic: "orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}},
		}}}
	}
	kit.Eventually(t, func() error {
		return errorOf(kit.Do[*kmsg.OffsetFetchResponse](c, &kmsg.OffsetFetchRequest{Version: 7, Group: "billing"}).ErrorCode, nil)
	})
	kit.Do[kmsg.Response](c, reset(3, 4711))
	changed(reset(-1, 42), success, "OffsetCommit", "'group':'billing','offset':'42'")
	changed(&kmsg.OffsetDeleteRequest{
		Group: "billing", Topics: []kmsg.OffsetDeleteRequestTopic{
			{Topic: "orders", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}},
		},
	},
		success, "OffsetDelete", "'group':'billing'")
	changed(&kmsg.DeleteGroupsRequest{Groups: []string{"billing"}}, "DeleteGroups", "'type':'group','name':'billing'")

	c.Send(deleteTopics("orders"))
	_ = c.Net.Close() // before the answer
	audit.await(t, success, "DeleteTopics", "'name':'orders'")
	audit.lacks(t, "validated")
	audit.lacks(t, "hunter2")
	audit.lacks(t, "'offset':'4711'")
	for _, line := range audit.events() {
		if !json.Valid([]byte(line)) {
			t.Errorf("a line is no JSON: %s", line)
		}
	}
	resp, err := http.Get("http://" + web + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	page, _ := io.ReadAll(resp.Body)
	if want := `gregor_audit_dropped_events_total{destination="file",reason="full"} 0`; !bytes.Contains(page, []byte(want)) {
		t.Errorf("the metrics lack %s", want)
	}
}

func TestAuditAtAController(t *testing.T) {
	t.Parallel()
	s, audit := withAuditFile(t, withUsers("ann"))
	b := s.start(t)
	staysOut(t, "ann", b.enter("CONTROLLER", nil, password("ann", "wrong")))
	audit.await(t, "'type':'login','result':'failed','address'", "'listener':'CONTROLLER'", "'mechanism':'PLAIN','claimed':'ann'")
	node := b.as("CONTROLLER", "node")
	kit.Do[kmsg.Response](node, newTopic("direct"))
	audit.await(t, "'result':'success','principal':'User:node'", "'listener':'CONTROLLER'", "'name':'direct'")

	b.allow("ann", kmsg.ACLOperationCreate, kmsg.ACLResourceTypeTopic, "allowed")
	for _, topic := range []string{"allowed", "forbidden"} {
		kit.Do[kmsg.Response](node, &kmsg.EnvelopeRequest{ // as a broker of Apache Kafka sends it
			RequestData:       kmsg.NewRequestFormatter(kmsg.FormatterClientID("tool")).AppendRequest(nil, newTopic(topic), 1)[4:],
			RequestPrincipal:  []byte("\x00\x00\x05User\x04ann\x00\x00"),
			ClientHostAddress: []byte{10, 1, 2, 3},
		})
	}
	const client = "'principal':'User:ann','address':'10.1.2.3','client_id':'tool','forwarded_by':'User:node','forwarded_from':'127.0.0.1'"
	audit.await(t, "'type':'change','result':'success',"+client, "'name':'allowed'")
	audit.await(t, "'type':'change','result':'denied',"+client, "'name':'forbidden'")
	audit.await(t, "'type':'denial','result':'denied',"+client, "'name':'forbidden'")
}

func TestAuditWhileAControllerWaitsForItsQuorum(t *testing.T) {
	t.Parallel()
	controller := freeAddr(t)
	s, audit := withAuditFile(t, withUsers("ann").with("process.roles=controller", "listeners=CONTROLLER://"+controller,
		"advertised.listeners=CONTROLLER://"+controller, "controller.quorum.voters=1@"+controller+",0@"+freeAddr(t)))
	b := s.configure(t)
	b.addr["CONTROLLER"], b.process = controller, kit.StartProcess(t, b.command("server-start", b.file))
	audit.await(t, "'type':'start'")
	staysOut(t, "ann", b.enter("CONTROLLER", nil, password("ann", "wrong")))
	b.as("CONTROLLER", "ann")
	audit.await(t, "'node':1", "'result':'failed','address':'127.0.0.1'", "'listener':'CONTROLLER','mechanism':'PLAIN','claimed':'ann'")
	audit.await(t, "'result':'success','principal':'User:ann'")
	auditLog(b.log).await(t, "login failed", "user=ann")
}

// A controller that is still waiting for its quorum must accept and audit a login with a 20 kB
// token. Active Directory issues tokens and tickets of many kilobytes.
func TestTokensWhileAControllerWaitsForItsQuorum(t *testing.T) {
	t.Parallel()
	controller := freeAddr(t)
	s, audit := withAuditFile(t, setup{controller: "SASL_PLAINTEXT"}.with("process.roles=controller", "listeners=CONTROLLER://"+controller,
		"advertised.listeners=CONTROLLER://"+controller, "controller.quorum.voters=1@"+controller+",0@"+freeAddr(t),
		"sasl.enabled.mechanisms=OAUTHBEARER", "sasl.mechanism.controller.protocol=OAUTHBEARER",
		"listener.name.controller.oauthbearer.sasl.jaas.config="+oauthClasses+
			`OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="node";`))
	b := s.configure(t)
	b.addr["CONTROLLER"], b.process = controller, kit.StartProcess(t, b.command("server-start", b.file))
	audit.await(t, "'type':'start'")
	token := func(expires time.Time) string {
		claims := fmt.Appendf(nil, `{"sub":"ann","exp":%d,"groups":%q}`, expires.Unix(), strings.Repeat("x", 20_000))
		return base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + base64.RawURLEncoding.EncodeToString(claims) + "."
	}
	if err := logIn(b.connect("CONTROLLER", nil), oauth.Auth{Token: token(time.Now().Add(time.Hour))}.AsMechanism()); err != nil {
		t.Fatalf("a large token does not get in: %v", err)
	}
	audit.await(t, "'result':'success','principal':'User:ann'", "OAUTHBEARER")

	// This client aborts the SASL exchange when it receives the OAUTHBEARER error challenge, before
	// the server's final error. The failed login must still be audited.
	expired := token(time.Unix(1000, 0))
	staysOut(t, "an expired token", logIn(b.connect("CONTROLLER", nil), oauth.Auth{Token: expired}.AsMechanism()))
	audit.await(t, "'result':'failed'", "OAUTHBEARER", "expired")
	audit.lacks(t, expired[:100])
}

func TestAuditOfLogins(t *testing.T) {
	t.Parallel()
	authority, web := issue(t, nil, "authority"), freeAddr(t)
	s := withUsers("ann").with("delegation.token.secret.key=secret",
		"web.listener=http://"+web, "web.console=login", "web.console.listener.name=CLIENTS")
	s.listeners = append(s.listeners,
		listener{"CERTS", "SSL", mutualTLS(t, issue(t, authority, "broker"), authority)},
		listener{"TOKENS", "SASL_PLAINTEXT", []string{
			"sasl.enabled.mechanisms=SCRAM-SHA-256",
			"scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
		}})
	s, audit := withAuditFile(t, s)
	b := s.start(t)

	getsIn(t, "app", b.enter("CERTS", issue(t, authority, "app").client(), nil))
	staysOut(t, "a stranger", b.enter("CERTS", issue(t, issue(t, nil, "other"), "stranger").client(), nil))
	staysOut(t, "another mechanism", b.enter("TOKENS", nil, password("ann", "p")))
	audit.await(t, "'type':'login','result':'success','principal':'User:CN=app'", "'listener':'CERTS','mechanism':'SSL'")
	audit.await(t, "'type':'login','result':'failed'", "'listener':'CERTS','mechanism':'SSL','claimed':'CN=stranger'", "'reason':")
	audit.await(t, "'type':'login','result':'failed'", "'listener':'TOKENS'", "'mechanism':'PLAIN'", "not enabled")

	node := b.as("CLIENTS", "node")
	create := &kmsg.CreateDelegationTokenRequest{
		Version: 3, OwnerPrincipalType: new("User"), OwnerPrincipalName: new("ann"), MaxLifetimeMillis: -1,
	}
	token := kit.Do[*kmsg.CreateDelegationTokenResponse](node, create)
	secret := base64.StdEncoding.EncodeToString(token.HMAC)
	audit.await(t, "'principal':'User:node'", "CreateDelegationToken", "'name':'"+token.TokenID, "'owner':'User:ann'")
	withToken := b.connect("TOKENS", nil)
	getsIn(t, "the token", logIn(withToken, scram.Auth{User: token.TokenID, Pass: secret, IsToken: true}.AsSha256Mechanism()))
	kit.Do[kmsg.Response](withToken, newTopic("orders"))
	holder := "'principal':'User:ann','token':'" + token.TokenID + "','token_requester':'User:node'"
	audit.await(t, "'type':'login','result':'success',"+holder, "SCRAM-SHA-256")
	audit.await(t, "'type':'change','result':'denied',"+holder)
	kit.Do[kmsg.Response](b.as("CLIENTS", "ann"), &kmsg.ExpireDelegationTokenRequest{Version: 2, HMAC: token.HMAC, ExpiryPeriodMillis: -1})
	audit.await(t, "'result':'success','principal':'User:ann'", "ExpireDelegationToken", "'name':'"+token.TokenID)
	audit.lacks(t, secret)

	jar, _ := cookiejar.New(nil)
	browser := &http.Client{Jar: jar, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	post := func(path string, form url.Values) {
		resp, err := browser.PostForm("http://"+web+path, form)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
	}
	post("/login", url.Values{"user": {"ann"}, "password": {"hunter2"}})
	post("/login", url.Values{"user": {"node"}, "password": {"p"}})
	post("/topics", url.Values{"action": {"create-topic"}, "name": {"clicked"}})
	audit.await(t, "'type':'login','result':'failed','address':'127.0.0.1'", "'mechanism':'console','claimed':'ann'")
	audit.await(t, "'type':'login','result':'success','principal':'User:node'", "'mechanism':'console'")
	audit.await(t, "'type':'change','result':'success','principal':'User:node'", "'client_id':'gregor-console'", "clicked")
	audit.await(t, "'type':'console','result':'success','principal':'User:node','address':'127.0.0.1'", "'request':'create-topic'")
	audit.lacks(t, "hunter2")
}

func TestAuditDestinationThatCannotBeUsed(t *testing.T) {
	t.Parallel()
	setup{}.with("audit.log.file="+filepath.Join(t.TempDir(), "missing", "audit.log")).refusal(t, "audit.log.file needs a directory")
	setup{}.with("audit.log.file="+t.TempDir()).refusal(t, "audit.log.file cannot be written")
	setup{}.with("audit.log.topic=__consumer_offsets").refusal(t, "audit.log.topic", "internal topics")
	controller := freeAddr(t)
	setup{}.with("audit.log.topic=audit", "process.roles=controller",
		"listeners=CONTROLLER://"+controller, "advertised.listeners=CONTROLLER://"+controller,
		"controller.quorum.voters=1@"+controller).refusal(t, "only a controller", "audit.log.file")
}
