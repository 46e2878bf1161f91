package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/internal/auth/sasl"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
	"gregor/test/kit"
)

const (
	aes128 = etypeID.AES128_CTS_HMAC_SHA1_96
	aes256 = etypeID.AES256_CTS_HMAC_SHA1_96
	rc4    = etypeID.RC4_HMAC
)

// manyKeys returns a keytab with keys of three encryption types for kafka/host, and an AES-256 key
// for http/host. All keys have version 1.
func manyKeys(t *testing.T) *keytab.Keytab {
	keys := keysOf(t, "right")
	for _, id := range []int32{aes128, rc4} {
		if err := keys.AddEntry("kafka/host", realm, "right", time.Now(), 1, id); err != nil {
			t.Fatal(err)
		}
	}
	return keys
}

// setUp writes a keytab and a krb5.conf to a temporary directory. It appends the given lines to
// [libdefaults]. In those lines and in the keyTab option, it replaces "DIR" with the directory.
func setUp(
	t *testing.T, keys *keytab.Keytab, lines string, options map[string]string, properties ...string,
) (Settings, []sasl.LoginModule) {
	dir := t.TempDir()
	data, err := keys.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{
		"useKeyTab": "true", "keyTab": write(t, filepath.Join(dir, "my keytab"), string(data)),
		"principal": "kafka/host", "serviceName": "kafka",
	}
	maps.Copy(all, options)
	all["keyTab"] = strings.NewReplacer("file://DIR", kit.FileURL(dir), "DIR", dir).Replace(all["keyTab"])
	conf := write(t, filepath.Join(dir, "krb5.conf"),
		"[libdefaults]\ndns_lookup_kdc = false\ndefault_realm = "+realm+"\n"+strings.ReplaceAll(lines, "DIR", dir))
	return settingsOf(append(properties, ConfigKey, conf)...), []sasl.LoginModule{
		{Class: "com.sun.security.auth.module.Krb5LoginModule", Options: all},
	}
}

// firstMessage returns the first Kerberos login message of the user "ann". The optional callback
// can alter the authenticator and the unencrypted part of the ticket.
func firstMessage(
	t *testing.T, keys *keytab.Keytab, service string, enctype int32, change func(*messages.Ticket, *types.Authenticator),
) []byte {
	ann, now := types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, "ann"), time.Now().UTC()
	issued, key, errTicket := messages.NewTicket(ann, realm,
		types.NewPrincipalName(nametype.KRB_NT_SRV_HST, service), realm, types.NewKrbFlags(),
		keys, enctype, 1, now, now, now.Add(time.Hour), now.Add(time.Hour))
	authenticator, errAuthenticator := types.NewAuthenticator(realm, ann)
	if change != nil {
		change(&issued, &authenticator)
	}
	req, errRequest := messages.NewAPReq(issued, key, authenticator)
	body, errBody := req.Marshal()
	message, errFrame := frame(requestKind, body)
	if err := errors.Join(errTicket, errAuthenticator, errRequest, errBody, errFrame); err != nil {
		t.Fatal(err)
	}
	return message
}

func TestAcceptorHonoursKrb5ConfAndItsOptions(t *testing.T) {
	keys := manyKeys(t)
	withSubkey := func(_ *messages.Ticket, a *types.Authenticator) {
		a.SubKey = types.EncryptionKey{KeyType: aes128, KeyValue: make([]byte, 16)}
	}
	late := func(_ *messages.Ticket, a *types.Authenticator) { a.CTime = a.CTime.Add(-4 * time.Minute) }
	withAddress := func(ticket *messages.Ticket, _ *types.Authenticator) {
		key, _, errKey := keys.GetEncryptionKey(ticket.SName, realm, 1, aes256)
		opened := *ticket
		errOpen := opened.Decrypt(key)
		opened.DecryptedEncPart.CAddr = types.HostAddresses{types.HostAddressFromNetIP(net.IPv4(127, 0, 0, 1))}
		plain, errMarshal := asn1.Marshal(opened.DecryptedEncPart)
		sealed, errSeal := crypto.GetEncryptedData(asn1tools.AddASNAppTag(plain, asnAppTag.EncTicketPart), key, keyusage.KDC_REP_TICKET, 1)
		if err := errors.Join(errKey, errOpen, errMarshal, errSeal); err != nil {
			t.Fatal(err)
		}
		ticket.EncPart = sealed
	}
	for _, test := range []struct {
		what, lines string
		options     map[string]string
		properties  []string
		service     string // the ticket's service; "" means kafka
		enctype     int32
		change      func(*messages.Ticket, *types.Authenticator)
		want        string // the expected error text, or "" for success
	}{
		{what: "AES-128", enctype: aes128},
		{what: "a type that is not permitted", lines: "permitted_enctypes = aes -aes128-cts", enctype: aes128, want: "permitted_enctypes"},
		{what: "a subkey", enctype: aes256, change: withSubkey},
		{what: "a subkey that is not permitted", lines: "permitted_enctypes = aes256-cts",
			enctype: aes256, change: withSubkey, want: "subkey"},
		{what: "RC4", enctype: rc4, change: withSubkey, want: "allow_weak_crypto"},
		{what: "RC4 where it is allowed", lines: "allow_weak_crypto = on", enctype: rc4, change: withSubkey},
		{what: "a ticket with addresses", enctype: aes256, change: withAddress},
		{what: "a late client", enctype: aes256, change: late},
		{what: "a late client and a small skew", lines: "clockskew = 1m", enctype: aes256, change: late, want: "clock skew"},
		{what: "another version", enctype: aes256, change: func(t *messages.Ticket, _ *types.Authenticator) { t.EncPart.KVNO = 7 }},
		{what: "a file: URL", options: map[string]string{"keyTab": "file://DIR/my%20keytab"}, enctype: aes256},
		{what: "the default keytab", lines: "default_keytab_name = DIR/none FILE:DIR/my%20keytab",
			options: map[string]string{"keyTab": ""}, enctype: aes256},
		{what: "another case", options: map[string]string{"principal": "kafka/HOST"}, enctype: aes256},
		{what: "another case where it counts", options: map[string]string{"principal": "kafka/HOST"},
			properties: []string{"jdk.security.krb5.name.case.sensitive", "true"},
			enctype:    aes256, want: "has no key of kafka/HOST"},
		{what: "another realm", options: map[string]string{"principal": "kafka/host@" + otherRealm},
			enctype: aes256, want: "has no key of kafka/host"},
		{what: "Java's principal", properties: []string{"sun.security.krb5.principal", "http/host"}, service: "http", enctype: aes256},
		{what: "any principal", options: map[string]string{"principal": "*"}, enctype: aes256},
		{what: "any principal, and another service", options: map[string]string{"principal": "*"},
			service: "http", enctype: aes256, want: "no key of the service kafka"},
	} {
		a, err := NewAcceptor(setUp(t, keys, test.lines, test.options, test.properties...))
		if err == nil {
			_, _, err = a.Begin().Next(firstMessage(t, keys, cmp.Or(test.service, "kafka")+"/host", test.enctype, test.change))
		}
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: got %v, want the error %q", test.what, err, test.want)
		}
	}
}

// These errors are detected without contacting a KDC. The realm has no KDC, and DNS lookups are
// off.
func TestInitiatorSaysWhyItCannotLogIn(t *testing.T) {
	t.Setenv("KRB5CCNAME", "KCM:1000")
	keys := manyKeys(t)
	for _, test := range []struct {
		lines   string
		options map[string]string
		want    string
	}{
		{"", map[string]string{"principal": "*"}, "can only accept logins"},
		{"", map[string]string{"useKeyTab": "false", "useTicketCache": "true"}, "a cache of the kind KCM"},
		{"permitted_enctypes = rc4-hmac\nallow_weak_crypto = true", nil, "leave no type of AES"},
		{"permitted_enctypes = aes256-sha2\ndefault_tkt_enctypes = aes", nil, "with a type that krb5.conf allows"},
		{"[realms]\n" + realm + " = {\nkdc = https://127.0.0.1/KdcProxy\n}", nil, "HTTPS proxies"},
		{"[realms]\n" + realm + " = {\ndisable_encrypted_timestamp = true\n}", nil, "disable_encrypted_timestamp"},
	} {
		i, err := NewInitiator(setUp(t, keys, test.lines, test.options))
		if err == nil {
			_, err = i.Begin("host")
		}
		if !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%q with %v: got %v, want the error %q", test.lines, test.options, err, test.want)
		}
	}
}
