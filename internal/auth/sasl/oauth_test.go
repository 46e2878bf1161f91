package sasl

import (
	"errors"
	"strings"
	"testing"
)

// known is a fake token validator. It accepts only "alice.", and gives it an expiry time.
func known(token string) (string, int64, error) {
	switch token {
	case "alice.":
		return "alice", 12345, nil
	case "poor.":
		return "", 0, &TokenError{Status: "insufficient_scope", Scope: "[kafka]", Reason: "no scope"}
	}
	return "", 0, errors.New("the secret reason")
}

func TestOAuthNeedsAValidToken(t *testing.T) {
	for _, test := range []struct{ token, user, told string }{
		{"alice.", "alice", ""},
		{"nobody.", "", `{"status":"invalid_token"}`},
		{"poor.", "", `{"status":"insufficient_scope", "scope":"[kafka]"}`},
	} {
		client, err := NewOAuthClient(test.token, map[string]string{"b": "2", "a": "1 x"})
		if err != nil {
			t.Fatal(err)
		}
		server := NewOAuthServer(known)
		user, err := exchange(client, server)
		if user != test.user || (err != nil) != (test.told != "") || err != nil && Explain(err, OAuthBearer) != test.told {
			t.Errorf("%s: user %q, %v", test.token, user, err)
		}
		if terms := server.Terms(); (terms.Problem != nil) != (test.told != "") || test.user != "" && terms.ExpiresMs != 12345 {
			t.Errorf("%s: %+v", test.token, terms)
		}
	}
}

func TestMalformedOAuthMessagesAreRefused(t *testing.T) {
	for _, test := range []struct {
		message string
		ok      bool
	}{
		{"n,,\x01auth=Bearer alice.\x01\x01", true},
		{"n,,\x01auth=bEARER  alice.\x01\x01", true},
		{"n,a=alice,\x01auth=Bearer alice.\x01x=y\x01\x01", true},
		{"n,a=bob,\x01auth=Bearer alice.\x01\x01", false},
		{"n,a=al=ice,\x01auth=Bearer alice.\x01\x01", false},
		{"y,,\x01auth=Bearer alice.\x01\x01", false},
		{"n,,\x01auth=Basic alice.\x01\x01", false},
		{"n,,\x01auth=Bearer alice.\x01", false},
		{"n,,\x01auth=Bearer alice.\n\x01\x01", false},
		{"n,,\x01x1=y\x01auth=Bearer alice.\x01\x01", false},
		{"n,,\x01x=y\x01\x01", false},
		{"n,,\x01\x01", false},
		{"\x01", false},
		{"", false},
	} {
		server := NewOAuthServer(known)
		_, user, err := server.Next([]byte(test.message))
		if (user == "alice") != test.ok || (err == nil) != test.ok || err != nil && !errors.Is(err, ErrRefused) {
			t.Errorf("%q: user %q, %v", test.message, user, err)
		}
		if _, user, err := server.Next([]byte("n,,\x01auth=Bearer alice.\x01\x01")); err == nil || user != "" {
			t.Errorf("%q: a second message logs in", test.message)
		}
	}
	for _, token := range []string{"", "a b", "a\x01x=y", "a\n"} {
		if _, err := NewOAuthClient(token, nil); err == nil || token != "" && strings.Contains(err.Error(), token) {
			t.Errorf("%q: %v", token, err)
		}
	}
	if _, err := NewOAuthClient("a", map[string]string{"auth": "x"}); err == nil {
		t.Error("an extension has the name of the token")
	}
}

// FuzzOAuth checks that no input logs a client in without a valid token.
func FuzzOAuth(f *testing.F) {
	f.Add([]byte("n,,\x01auth=Bearer alice.\x01\x01"), []byte{1})
	f.Add([]byte("n,a=alice,\x01auth=Bearer nobody\x01a=b\x01\x01"), []byte{1})
	f.Fuzz(func(t *testing.T, first, second []byte) {
		server := NewOAuthServer(known)
		_, user, err := server.Next(first)
		if user != "" && (err != nil || !strings.Contains(string(first), "alice.")) {
			t.Fatalf("%q: user %q, %v", first, user, err)
		}
		if _, user, err := server.Next(second); user != "" || err == nil {
			t.Fatalf("%q, %q: the login goes on", first, second)
		}
	})
}
