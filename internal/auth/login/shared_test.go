package login

import (
	"encoding/asn1"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/internal/auth/sasl"
	"gregor/internal/config"
	"gregor/test/kit"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

const (
	keysKey     = "listener.name.clients.sasl.oauthbearer.jwks.endpoint.url"
	allowedURLs = "org.apache.kafka.sasl.oauthbearer.allowed.urls"
)

// keysFile writes a JWKS file with one key, and returns its URL.
func keysFile(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "keys.json")
	if err := os.WriteFile(path, []byte(`{"keys":[{"kty":"oct","k":"`+strings.Repeat("A", 43)+`"}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	return kit.FileURL(path)
}

func withTokens(url string, allowed ...string) map[string]string {
	props := map[string]string{
		"sasl.enabled.mechanisms": "OAUTHBEARER", keysKey: url,
		"sasl.oauthbearer.allow.unverified.issuer": "true", "sasl.oauthbearer.allow.unverified.audience": "true",
		"listener.name.clients.oauthbearer.sasl.jaas.config": sasl.OAuthModule + " required;",
	}
	if allowed != nil {
		props[allowedURLs] = strings.Join(allowed, ",")
	}
	return props
}

func sharedOf(t *testing.T, live *config.Live, log *kit.Buffer) *Shared {
	t.Helper()
	s, err := NewShared(live, slog.New(slog.NewTextHandler(log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(s.Close)
	return s
}

// A controller or an older release may have stored dynamic settings that this node never validated.
// Such settings must not disable the signature check of OAuth tokens, or load keys from a URL
// outside the allowed list.
func TestStoredSettingsCannotTurnSignaturesOffOrLeaveTheList(t *testing.T) {
	own, other := keysFile(t), keysFile(t)
	part := func(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }
	unsigned := part(`{"alg":"none"}`) + "." + part(`{"sub":"ann","exp":9999999999}`) + "."
	for _, test := range []struct {
		changes []map[string]string
		want    string
	}{
		{[]map[string]string{{keysKey: ""}}, "cannot turn that off"},
		{[]map[string]string{{"listener.name.clients.sasl.enabled.mechanisms": "SCRAM-SHA-256"}, {keysKey: ""}}, "cannot turn that off"},
		{[]map[string]string{{keysKey: other, allowedURLs: other}}, "not in the list"},
		{[]map[string]string{{keysKey: other, "listener.name.clients." + allowedURLs: other}}, "not in the list"},
		{[]map[string]string{{keysKey: other, "listener.name.clients.oauthbearer." + allowedURLs: other}}, "not in the list"},
	} {
		var log kit.Buffer
		live := config.NewLive(parse(t, withTokens(own, own)))
		s := sharedOf(t, live, &log)
		for _, change := range test.changes {
			if err := live.Update(nil, change); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.Check(live.Load()); !strings.Contains(fmt.Sprint(err), test.want) || !strings.Contains(log.String(), test.want) {
			t.Errorf("%v: got %v and the log %q, want %q in both", test.changes, err, log.String(), test.want)
		}
		l, _ := NewListener(live.Load(), "CLIENTS", nil)
		s.Attach("CLIENTS", l)
		if user, _, err := l.checkToken(unsigned); err == nil {
			t.Errorf("%v: %s logs in without a signature", test.changes, user)
		}
	}
}

func TestUnsignedTokensNeedTheLoginModuleAndAreWarnedOf(t *testing.T) {
	props := withTokens("")
	props["sasl.enabled.mechanisms"] = "SCRAM-SHA-256"
	var log kit.Buffer
	live := config.NewLive(parse(t, props))
	sharedOf(t, live, &log)
	err := live.Update(nil, map[string]string{"listener.name.clients.sasl.enabled.mechanisms": "OAUTHBEARER"})
	if err != nil || !strings.Contains(log.String(), "log in as anybody") {
		t.Errorf("turned on at run time: got %v and the log %q, want a warning", err, log.String())
	}
	_, err = NewListener(parse(t, map[string]string{"sasl.enabled.mechanisms": "OAUTHBEARER"}), "CLIENTS", nil)
	if !strings.Contains(fmt.Sprint(err), "jwks.endpoint.url is not set") {
		t.Errorf("without keys and a login module: got %v, want a refusal", err)
	}
	for addr, starts := range map[string]bool{"localhost:9092": true, ":9092": false} {
		props := map[string]string{"sasl.enabled.mechanisms": "OAUTHBEARER", "listeners": "CLIENTS://" + addr}
		if _, err := NewListener(parse(t, props), "CLIENTS", nil); (err == nil) != starts {
			t.Errorf("without keys and a login module at %s: got %v", addr, err)
		}
	}
}

func TestHandlerOfOneListenerGoesBeforeTheKeysOfAll(t *testing.T) {
	const handler = "sasl.server.callback.handler.class"
	const unsigned = "org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"
	const generalKeys = "sasl.oauthbearer.jwks.endpoint.url"
	const own = "listener.name.clients.oauthbearer."
	for _, test := range []struct {
		handler, keys string
		starts        bool
	}{
		{own + handler, generalKeys, true},
		{own + handler, own + generalKeys, false},
		{handler, generalKeys, false},
	} {
		props := withTokens("")
		delete(props, keysKey)
		props[test.handler] = unsigned
		props[test.keys] = keysFile(t)
		s := settings{parse(t, props), "CLIENTS", sasl.OAuthBearer}
		checker, err := s.tokenChecker(s.modules())
		if (err == nil) != test.starts || err == nil && !checker.Unsecured() {
			t.Errorf("%s with %s: got %v", test.handler, test.keys, err)
		}
	}
}

func TestKerberosLoginCannotBePlayedAgainAtAnotherListener(t *testing.T) {
	const realm = "EXAMPLE.TEST"
	keys, dir, now := keytab.New(), t.TempDir(), time.Now().UTC()
	errKey := keys.AddEntry("kafka/host", realm, "secret", now, 1, etypeID.AES128_CTS_HMAC_SHA1_96)
	data, errMarshal := keys.Marshal()
	ticket, key, errTicket := messages.NewTicket(types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, "ann"), realm,
		types.NewPrincipalName(nametype.KRB_NT_SRV_HST, "kafka/host"), realm, types.NewKrbFlags(), keys, etypeID.AES128_CTS_HMAC_SHA1_96, 1,
		now, now, now.Add(time.Hour), now.Add(time.Hour))
	authenticator, errAuthenticator := types.NewAuthenticator(realm, types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, "ann"))
	req, errRequest := messages.NewAPReq(ticket, key, authenticator)
	body, errBody := req.Marshal()
	// This is the OID of Kerberos 5, followed by the token id of an AP-REQ (RFC 4121, 4.1).
	const kind = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01\x00"
	first, errFirst := asn1.Marshal(asn1.RawValue{Class: asn1.ClassApplication, IsCompound: true, Bytes: append([]byte(kind), body...)})
	err := errors.Join(errKey, errMarshal, errTicket, errAuthenticator,
		errRequest, errBody, errFirst, os.WriteFile(dir+"/keytab", data, 0o600),
		os.WriteFile(dir+"/krb5.conf", []byte("[libdefaults]\ndefault_realm = "+realm), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	login := `com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true principal="kafka/host" keyTab="` +
		filepath.ToSlash(dir) + `/keytab";`
	v := parse(t, map[string]string{
		"java.security.krb5.conf": dir + "/krb5.conf", "listener.name.clients.gssapi.sasl.jaas.config": login,
		"listener.name.other.gssapi.sasl.jaas.config": login,
	})
	s := sharedOf(t, config.NewLive(v), &kit.Buffer{})
	play := func(listener string) error {
		l, err := NewListener(v, listener, nil)
		if err != nil {
			t.Fatal(err)
		}
		s.Attach(listener, l)
		_, _, err = l.Begin(sasl.GSSAPI).Next(first)
		return err
	}
	if err := play("CLIENTS"); err != nil {
		t.Fatal(err)
	}
	if err := play("OTHER"); !strings.Contains(fmt.Sprint(err), "replay") {
		t.Errorf("got %v, want that it is a replay", err)
	}
}
