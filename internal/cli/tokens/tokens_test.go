package tokens

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gregor"
	"gregor/internal/cli/tooltest"
)

const plain = "org.apache.kafka.common.security.plain.PlainLoginModule required "

// The tool's output must match that of Apache Kafka 4.4.0. A client must be able to log in with the
// printed token.
func TestTokensArePrintedAsByKafkaAndAllowALogin(t *testing.T) {
	broker, err := gregor.Start(t.Context(), gregor.Config{Dir: t.TempDir(), Properties: map[string]string{
		"listeners": "CLIENTS://127.0.0.1:0", "listener.security.protocol.map": "CLIENTS:SASL_PLAINTEXT",
		"inter.broker.listener.name":           "CLIENTS",
		"sasl.enabled.mechanisms":              "PLAIN,SCRAM-SHA-512",
		"sasl.mechanism.inter.broker.protocol": "PLAIN", "delegation.token.secret.key": "key",
		"listener.name.clients.plain.sasl.jaas.config": plain + `username=ann password=secret user_ann=secret user_bob=secret;`,
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = broker.Close() })
	login := func(mechanism, module string) string {
		return "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=" + mechanism + "\nsasl.jaas.config=" + module + "\n"
	}
	dir := tooltest.WriteFiles(t, map[string]string{
		"ann": login("PLAIN", plain+"username=ann password=secret;"), "bob": login("PLAIN", plain+"username=bob password=secret;"),
	})
	run := func(who, args string) (code int, out, errs string) {
		return tooltest.Run(t, Command(), "",
			append([]string{"--bootstrap-server", broker.Addr(), "--command-config", filepath.Join(dir, who)}, strings.Fields(args)...)...)
	}
	const date = `20\d\d-\d\d-\d\dT\d\d:\d\d`
	const table = `\nTOKENID         HMAC                           OWNER           REQUESTER       RENEWERS                  ISSUEDATE       EXPIRYDATE      MAXDATE        \n`
	const row = `\n(\S{22}) (\S{88}) User:ann        User:ann        \[User:bob\]                ` + date + ` ` + date + ` ` + date + `\n`
	expect := func(who, args, want string) []string {
		t.Helper()
		code, out, errs := run(who, args)
		found := regexp.MustCompile("^" + want + "$").FindStringSubmatch(out)
		if code != 0 || found == nil {
			t.Fatalf("%s: %s: exit code %d\n%s%s\nwant\n%s", who, args, code, out, errs, want)
		}
		return found
	}
	made := expect("ann", "--create --max-life-time-period -1 --renewer-principal User:bob",
		`Calling create token operation with renewers :\[User:bob\] , max-life-time-period :-1\nCreated delegation token with tokenId : \S{22}\n`+
			table+row)
	id, hmac := made[1], made[2]
	expect("bob", "--describe", `Calling describe token operation for current user.\nTotal number of tokens : 1`+table+row)
	expect("bob", "--describe --owner-principal User:dan",
		`Calling describe token operation for owners: \[User:dan\]\nTotal number of tokens : 0`+table)
	expect("bob", "--renew --renew-time-period 1000000 --hmac "+hmac,
		regexp.QuoteMeta("Calling renew token operation with hmac :"+hmac+" , renew-time-period :1000000")+
			`\nCompleted renew operation. New expiry date : `+date+`\n`)

	dir = tooltest.WriteFiles(t, map[string]string{
		"ann": login("PLAIN", plain+"username=ann password=secret;"),
		"token": login("SCRAM-SHA-512", fmt.Sprintf(
			`org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q tokenauth=true;`, id, hmac)),
		"wrong": login("SCRAM-SHA-512",
			fmt.Sprintf(`org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;`, id, hmac)),
	})
	for _, c := range []struct{ who, args, want string }{
		{"token", "--describe", "org.apache.kafka.common.errors.UnsupportedByAuthenticationException: "},
		{"wrong", "--describe", "due to invalid credentials with SASL mechanism SCRAM-SHA-512"},
		{"ann", "--expire --expiry-time-period -1 --hmac AAAA",
			"org.apache.kafka.common.errors.DelegationTokenNotFoundException: Delegation Token is not found on server."},
		{"ann", "--create", `Missing required argument "[max-life-time-period]"`},
		{"ann", "--create --max-life-time-period -1 --owner-principal dan",
			"expected a string in format principalType:principalName but got dan"},
		{"ann", "--renew --expire", "Command must include exactly one action: --create, --renew, --expire or --describe"},
	} {
		if code, _, errs := run(c.who, c.args); code != 1 || !strings.Contains(errs, c.want) {
			t.Errorf("%s: %s: exit code %d\n%s\nwant\n%s", c.who, c.args, code, errs, c.want)
		}
	}
	expect("ann", "--expire --expiry-time-period -1 --hmac "+hmac,
		regexp.QuoteMeta("Calling expire token operation with hmac :"+hmac+" , expire-time-period :-1")+
			`\nCompleted expire operation. New expiry date : `+date+`\n`)
	if code, _, errs := run("token", "--describe"); code != 1 || !strings.Contains(errs, "due to invalid credentials") {
		t.Errorf("a login with a token that is gone: exit code %d\n%s", code, errs)
	}
}
