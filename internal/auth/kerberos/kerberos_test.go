package kerberos

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/auth/sasl"
	"gregor/test/kit"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

const realm = "EXAMPLE.COM"

func keysOf(t testing.TB, password string) *keytab.Keytab {
	keys := keytab.New()
	for _, name := range []string{"kafka/host", "http/host"} {
		if err := keys.AddEntry(name, realm, password, time.Now(), 1, etypeID.AES256_CTS_HMAC_SHA1_96); err != nil {
			t.Fatal(err)
		}
	}
	return keys
}

// newAcceptor returns an Acceptor with a test keytab. The cut argument is the number of bytes to
// remove from the end of the keytab file.
func newAcceptor(t testing.TB, principal string, cut int) (*Acceptor, error) {
	conf, file := filepath.Join(t.TempDir(), "krb5.conf"), filepath.Join(t.TempDir(), "keytab")
	data, err := keysOf(t, "right").Marshal()
	if err := errors.Join(err, os.WriteFile(file, data[:len(data)-cut], 0o600),
		os.WriteFile(conf, []byte("[libdefaults]\r\ndefault_realm = "+realm+"\r\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	return NewAcceptor(func(name string) string { return map[string]string{ConfigKey: conf}[name] },
		[]sasl.LoginModule{
			{Class: "com.sun.security.auth.module.Krb5LoginModule",
				Options: map[string]string{"useKeyTab": "true", "keyTab": file, "principal": principal}},
		})
}

// annWith returns a Kerberos client for the user ann, with a ticket like one from a KDC. The from
// argument is the user's realm in the ticket. The authenticator always names the server's realm, so
// the two can disagree.
func annWith(t testing.TB, password, service, from string, valid time.Duration) *clientLogin {
	ann, began := types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, "ann"), time.Now().UTC().Add(-2*time.Hour)
	end := time.Now().UTC().Add(valid)
	issued, key, err := messages.NewTicket(ann, from, types.NewPrincipalName(nametype.KRB_NT_SRV_HST, service), realm, types.NewKrbFlags(),
		keysOf(t, password), etypeID.AES256_CTS_HMAC_SHA1_96, 1, began, began, end, end)
	if err != nil {
		t.Fatal(err)
	}
	return &clientLogin{ticket: ticket{Ticket: issued, key: key, client: ann, realm: realm}}
}

// play runs a SASL exchange between a client and a server. It calls onTheWay with each message that
// the client sends.
func play(c sasl.Client, s sasl.Server, onTheWay func([]byte)) (user string, err error) {
	var message []byte
	for user == "" && err == nil {
		if message, _, err = c.Next(message); err == nil {
			onTheWay(message)
			message, user, err = s.Next(message)
		}
	}
	return user, err
}

func TestOnlyAValidTicketLogsIn(t *testing.T) {
	a, err := newAcceptor(t, "kafka/host", 0)
	if err != nil {
		t.Fatal(err)
	}
	var sent [][]byte
	if user, err := play(annWith(t, "right", "kafka/host", realm, time.Hour),
		a.Begin(), func(m []byte) { sent = append(sent, m) }); user != "ann" {
		t.Fatalf("user %q: %v", user, err)
	}
	if _, _, err := a.Begin().Next(sent[0]); !strings.Contains(fmt.Sprint(err), "replay") {
		t.Errorf("the same message again: %v", err)
	}
	for name, c := range map[string]*clientLogin{
		"another key":                   annWith(t, "wrong", "kafka/host", realm, time.Hour),
		"another service of the keytab": annWith(t, "right", "http/host", realm, time.Hour),
		"another realm":                 annWith(t, "right", "kafka/host", "OTHER.COM", time.Hour),
		"an expired ticket":             annWith(t, "right", "kafka/host", realm, -time.Hour),
	} {
		if user, err := play(c, a.Begin(), func([]byte) {}); user != "" || !errors.Is(err, sasl.ErrRefused) {
			t.Errorf("%s: user %q, %v", name, user, err)
		}
	}
	for damaged := range sent {
		step := 0
		user, err := play(annWith(t, "right", "kafka/host", realm, time.Hour), a.Begin(), func(m []byte) {
			step++
			if step == damaged+1 {
				m[len(m)-1] ^= 1
			}
		})
		if user != "" || !errors.Is(err, sasl.ErrRefused) {
			t.Errorf("message %d damaged: user %q, %v", damaged, user, err)
		}
	}
}

func TestWrongKeytabIsRefused(t *testing.T) {
	if _, err := newAcceptor(t, "kafka/other", 0); !strings.Contains(fmt.Sprint(err), "has no key of kafka/other@"+realm) {
		t.Errorf("another principal: %v", err)
	}
	if _, err := newAcceptor(t, "kafka/host", 9); !strings.HasSuffix(fmt.Sprint(err), "is not a keytab, or is damaged") {
		t.Errorf("a truncated file: %v", err)
	}
}

func TestRulesMapPrincipalsToUsers(t *testing.T) {
	rules, err := parseRules(
		`RULE:[1:$1@$0](.*@A\.COM)s/@.*///L, RULE:[2:$1-$2](app-.*)s/\./_/g,RULE:[2:$2](db.*)s/\./_/U,RULE:[1:$1@$0](raw.*),DEFAULT`)
	if err != nil {
		t.Fatal(err)
	}
	for principal, want := range map[string]string{
		"Ann@A.COM": "ann", "app/a.b.c@B.COM": "app-a_b_c", "x/db.b.c@B.COM": "DB_B.C", "kafka/host@" + realm: "kafka",
		"ann@B.COM": "", "raw@" + realm: "", "a/b/c@" + realm: "",
	} {
		name, from := types.ParseSPNString(principal)
		if got, err := userName(rules, name.NameString, from, realm); got != want || (err == nil) != (want != "") {
			t.Errorf("%s is %q (%v), want %q", principal, got, err, want)
		}
	}
	if _, err := parseRules("RULE:[1:$1"); err == nil {
		t.Error("half a rule is accepted")
	}
}

func FuzzAcceptor(f *testing.F) {
	a, err := newAcceptor(f, "kafka/host", 0)
	if err != nil {
		f.Fatal(err)
	}
	first, _, _ := annWith(f, "right", "kafka/host", realm, time.Hour).Next(nil)
	f.Add(first, []byte{0: 5, 4, 0, 0xff, 0, 12, 31: 0})
	f.Fuzz(func(t *testing.T, first, second []byte) {
		a.replays = &Replays{}
		s := a.Begin()
		for _, message := range [][]byte{first, second, second} {
			if _, user, _ := s.Next(message); user != "" {
				t.Fatalf("%s has logged in without the session key", user)
			}
		}
	})
}

func TestLastKeysOutlastASilentKeytabButNotADeletedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := kit.MustGet(newAcceptor(t, "*", 0))
		logIn := func(service string) error {
			_, err := play(annWith(t, "right", service, realm, time.Hour), a.Begin(), func([]byte) {})
			return err
		}
		kit.Must(t, logIn("kafka/host"))
		answerAgain := kit.Silence(t, a.id.keytabPath())
		kit.Must(t, logIn("http/host"))
		kit.Must(t, logIn("kafka/host"))
		answerAgain()
		kit.Must(t, os.Remove(a.id.keytabPath()))
		if logIn("kafka/host") == nil {
			t.Error("the keys of a deleted keytab are accepted")
		}
		kit.Silence(t, a.id.keytabPath())
		if logIn("kafka/host") == nil {
			t.Error("the silence has brought deleted keys back")
		}
	})
}
