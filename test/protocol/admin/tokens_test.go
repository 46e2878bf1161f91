package admin

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	exchange "gregor/internal/auth/sasl"
	"gregor/internal/auth/token"
	"gregor/test/kit"
	"gregor/test/kit/reference"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// tokenBroker returns the settings of a broker with a SASL listener. Delegation tokens are enabled
// unless secret is empty.
func tokenBroker(port, secured int, secret string) []string {
	extra := []string{
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,SASL_PLAINTEXT://localhost:%d,CONTROLLER://localhost:%d", port, secured, port+1),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
		`listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="secret" user_bob="secret" user_dan="secret";`,
		`listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;`,
		`listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;`,
	}
	if secret != "" {
		extra = append(extra, "delegation.token.secret.key="+secret)
	}
	return extra
}

const (
	tokenSecret = "the secret of all tokens"
	tokensFile  = "testdata/tokens-authenticated.txt"
)

func TestSameTokensAsKafka(t *testing.T) {
	t.Parallel()
	got := playTokens(t, func(port, secured int, secret string) string {
		return kit.Start(t, kit.Options{Ours: true, Port: port, Extra: tokenBroker(port, secured, secret)}).Addr
	})
	want, err := os.ReadFile(tokensFile)
	if err != nil {
		t.Fatal(err)
	}
	compare(t, string(want), got)
}

// TestTokenRecordings checks the responses recorded in testdata against a real Apache Kafka. To
// record them again:
//
//	GREGOR_INTEROP=1 go test ./test/protocol/admin -run TokenRecordings -rewrite
func TestTokenRecordings(t *testing.T) {
	if !*rewrite {
		kit.SoakOnly(t) // this test checks the recordings, and does not run gregor
	}
	t.Parallel()
	if os.Getenv("GREGOR_INTEROP") == "" {
		t.Skipf("run make interop to compare with Apache Kafka %s", reference.Version)
	}
	k, err := reference.Fetch(t.Context(), reference.Version)
	if err != nil {
		t.Fatal(err)
	}
	got := playTokens(t, func(port, secured int, secret string) string {
		dir := t.TempDir()
		node, err := k.StartNode(t.Context(), reference.NodeOptions{
			Dir: dir, DataDir: filepath.Join(dir, "data"), Port: port, NodeID: 1, Extra: tokenBroker(port, secured, secret),
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(node.Kill)
		return node.Addr
	})
	if *rewrite {
		if err := os.WriteFile(tokensFile, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(tokensFile)
	if err != nil {
		t.Fatal(err)
	}
	compare(t, string(want), got)
}

// playTokens sends delegation token requests, and returns the transcript. It first uses a broker
// without a secret key, where tokens are disabled. Then it acts as several users on a broker with a
// key.
func playTokens(t *testing.T, start func(port, secured int, secret string) string) string {
	secured := kit.FreePort(t)
	start(kit.FreePort(t), secured, "")
	without := newScript(t, net.JoinHostPort("localhost", strconv.Itoa(secured)), map[string]string{})
	without.logIn(exchange.Plain, exchange.Credentials{User: "ann", Password: "secret"})
	for v := int16(1); v <= 3; v++ {
		without.say("without a secret key", v, newToken("", ""))
		without.say("without a secret key", v, kmsg.NewPtrDescribeDelegationTokenRequest())
	}
	for v := int16(1); v <= 2; v++ {
		without.say("without a secret key", v, kmsg.NewPtrRenewDelegationTokenRequest())
		without.say("without a secret key", v, kmsg.NewPtrExpireDelegationTokenRequest())
	}

	secured = kit.FreePort(t)
	admin := newScript(t, start(kit.FreePort(t), secured, tokenSecret), map[string]string{})
	as := func(user string) *script {
		s := newScript(t, net.JoinHostPort("localhost", strconv.Itoa(secured)), admin.ids)
		s.logIn(exchange.Plain, exchange.Credentials{User: user, Password: "secret"})
		return s
	}
	ann, bob, dan := as("ann"), as("bob"), as("dan")
	story := strings.Builder{}
	say := func(s *script, who, what string, v int16, req kmsg.Request) kmsg.Response {
		resp := s.say(who+": "+what, v, req)
		if made, ok := resp.(*kmsg.CreateDelegationTokenResponse); ok && made.ErrorCode == 0 {
			if !bytes.Equal(made.HMAC, token.HMAC(tokenSecret, made.TokenID)) {
				t.Errorf("the HMAC of token %s is %x", made.TokenID, made.HMAC)
			}
			name := fmt.Sprintf("token %d", len(admin.ids)/2)
			admin.ids[made.TokenID], admin.ids[base64.StdEncoding.EncodeToString(made.HMAC)] = name, "HMAC of "+name
			// Kafka's brokers hear of a new token a moment after its controller has answered.
			kit.Until(t, "the broker knows the token", func() bool { return strings.Contains(admin.tokensOf(s), made.TokenID) })
		}
		text := s.text.String()
		s.text.Reset()
		story.WriteString(s.hide(text))
		return resp
	}
	hmacOf := func(resp kmsg.Response) []byte { return resp.(*kmsg.CreateDelegationTokenResponse).HMAC }
	var hmac []byte
	for v := int16(1); v <= 3; v++ {
		hmac = hmacOf(say(ann, "ann", "one that bob may renew", v, newToken("", "", "User:bob")))
	}
	say(ann, "ann", "one for dan", 3, newToken("User", "dan"))
	say(ann, "ann", "one that a group may renew", 3, newToken("", "", "Group:x"))
	short := newToken("", "")
	short.MaxLifetimeMillis = 3_600_000
	say(ann, "ann", "a short one", 3, short)
	describe := func(owners ...string) *kmsg.DescribeDelegationTokenRequest {
		req := kmsg.NewPtrDescribeDelegationTokenRequest()
		req.Owners = []kmsg.DescribeDelegationTokenRequestOwner{}
		for _, o := range owners {
			req.Owners = append(req.Owners, kmsg.DescribeDelegationTokenRequestOwner{PrincipalType: "User", PrincipalName: o})
		}
		return req
	}
	for v := int16(1); v <= 3; v++ {
		say(ann, "ann", "all", v, kmsg.NewPtrDescribeDelegationTokenRequest())
		say(ann, "ann", "of nobody", v, describe())
		say(bob, "bob", "of ann", v, describe("ann"))
		say(dan, "dan", "of ann", v, describe("ann", "dan"))
	}
	renew := func(hmac []byte, ms int64) kmsg.Request {
		req := kmsg.NewPtrRenewDelegationTokenRequest()
		req.HMAC, req.RenewTimeMillis = hmac, ms
		return req
	}
	expire := func(hmac []byte, ms int64) kmsg.Request {
		req := kmsg.NewPtrExpireDelegationTokenRequest()
		req.HMAC, req.ExpiryPeriodMillis = hmac, ms
		return req
	}
	say(bob, "bob", "as long as possible", 2, renew(hmac, -1))
	say(bob, "bob", "ten hours", 2, renew(hmac, 36_000_000))
	say(bob, "bob", "ten years", 2, renew(hmac, 315_360_000_000))
	say(dan, "dan", "a token of ann", 2, renew(hmac, -1))
	say(dan, "dan", "a token of ann", 2, expire(hmac, -1))
	say(dan, "dan", "no token", 2, renew([]byte("none"), -1))
	say(dan, "dan", "no token", 2, expire([]byte("none"), -1))
	say(bob, "bob", "in an hour", 2, expire(hmac, 3_600_000))

	admin.permit("User:ann", kmsg.ACLResourceTypeUser, "User:dan", kmsg.ACLOperationCreateTokens)
	admin.permit("User:ann", kmsg.ACLResourceTypeUser, "User:dan", kmsg.ACLOperationDescribeTokens)
	kit.Until(t, "ann may have tokens of dan", func() bool { return !ann.denied(newToken("User", "dan", "Group:x")) })
	ofDan := say(ann, "ann, who may have tokens of dan", "one for dan", 3, newToken("User", "dan"))
	say(ann, "ann, who may have tokens of dan", "of dan", 3, describe("dan"))
	say(dan, "dan", "all", 3, kmsg.NewPtrDescribeDelegationTokenRequest())

	// A client that has logged in with a token may not get another one.
	made := ofDan.(*kmsg.CreateDelegationTokenResponse)
	for _, mechanism := range []string{exchange.ScramSHA256, exchange.ScramSHA512} {
		c := newScript(t, net.JoinHostPort("localhost", strconv.Itoa(secured)), admin.ids)
		c.logIn(mechanism, exchange.Credentials{User: made.TokenID, Password: base64.StdEncoding.EncodeToString(made.HMAC), Token: true})
		say(c, "with the token", "one", 3, newToken("", ""))
		say(c, "with the token", "all", 3, kmsg.NewPtrDescribeDelegationTokenRequest())
		say(c, "with the token", "renew", 2, renew(made.HMAC, -1))
		say(c, "with the token", "expire", 2, expire(made.HMAC, -1))
	}
	say(dan, "dan", "now", 2, expire(made.HMAC, -1))
	return alike(without.text.String() + timestamps.ReplaceAllStringFunc(story.String(), fromNow))
}

func newToken(ownerType, owner string, renewers ...string) *kmsg.CreateDelegationTokenRequest {
	req := kmsg.NewPtrCreateDelegationTokenRequest()
	req.MaxLifetimeMillis = -1
	if owner != "" {
		req.OwnerPrincipalType, req.OwnerPrincipalName = &ownerType, &owner
	}
	for _, r := range renewers {
		kind, name, _ := strings.Cut(r, ":")
		req.Renewers = append(req.Renewers, kmsg.CreateDelegationTokenRequestRenewer{PrincipalType: kind, PrincipalName: name})
	}
	return req
}

// logIn logs in on a new connection.
func (s *script) logIn(mechanism string, who exchange.Credentials) {
	s.t.Helper()
	hello := kmsg.NewPtrSASLHandshakeRequest()
	hello.Mechanism = mechanism
	s.Ask(1, hello)
	client, err := exchange.NewClient(mechanism, who, "nonce")
	if err != nil {
		s.t.Fatal(err)
	}
	message, _, err := client.Next(nil)
	for err == nil && message != nil {
		step := kmsg.NewPtrSASLAuthenticateRequest()
		step.SASLAuthBytes = message
		r := s.Ask(2, step).(*kmsg.SASLAuthenticateResponse)
		if r.ErrorCode != 0 {
			s.t.Fatalf("%s with %s: %s", who.User, mechanism, *r.ErrorMessage)
		}
		if mechanism == exchange.Plain {
			return
		}
		message, _, err = client.Next(r.SASLAuthBytes)
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

// tokensOf returns the ids of the delegation tokens that a client may describe, separated by
// spaces.
func (s *script) tokensOf(client *script) string {
	var ids []string
	for _, d := range client.Ask(3, kmsg.NewPtrDescribeDelegationTokenRequest()).(*kmsg.DescribeDelegationTokenResponse).TokenDetails {
		ids = append(ids, d.TokenID)
	}
	return strings.Join(ids, " ")
}

// denied reports whether the broker refuses a new token for lack of permission.
func (s *script) denied(req *kmsg.CreateDelegationTokenRequest) bool {
	return s.Ask(3, req).(*kmsg.CreateDelegationTokenResponse).ErrorCode == 65
}

func (s *script) permit(principal string, kind kmsg.ACLResourceType, name string, op kmsg.ACLOperation) {
	s.t.Helper()
	req := kmsg.NewPtrCreateACLsRequest()
	c := kmsg.NewCreateACLsRequestCreation()
	c.ResourceType, c.ResourceName, c.ResourcePatternType = kind, name, kmsg.ACLResourcePatternTypeLiteral
	c.Principal, c.Host, c.Operation, c.PermissionType = principal, "*", op, kmsg.ACLPermissionTypeAllow
	req.Creations = append(req.Creations, c)
	if r := s.Ask(3, req).(*kmsg.CreateACLsResponse).Results[0]; r.ErrorCode != 0 {
		s.t.Fatal(*r.ErrorMessage)
	}
}

var timestamps = regexp.MustCompile(`Timestamp":[0-9]{13}`)

// fromNow rewrites a JSON timestamp field as whole hours from now, so that transcripts are the same
// in every run.
func fromNow(field string) string {
	ms, _ := strconv.ParseInt(field[len(`Timestamp":`):], 10, 64)
	return fmt.Sprintf(`Timestamp":%dh`, int(math.Round(time.Until(time.UnixMilli(ms)).Hours())))
}
