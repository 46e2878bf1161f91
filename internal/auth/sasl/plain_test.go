package sasl

import (
	"errors"
	"testing"
)

func passwords(user string) (string, bool) {
	p, ok := map[string]string{"alice": "alice-secret", "zoë, =": "pass,=word", "nobody": ""}[user]
	return p, ok
}

func TestPlainNeedsTheRightPassword(t *testing.T) {
	for _, test := range []struct {
		message string
		user    string // "" if the login must fail
		told    string
	}{
		{"\x00alice\x00alice-secret", "alice", ""},
		{"alice\x00alice\x00alice-secret", "alice", ""},
		{"\x00zoë, =\x00pass,=word", "zoë, =", ""},
		{"\x00alice\x00wrong", "", "Authentication failed: Invalid username or password"},
		{"\x00mallory\x00alice-secret", "", "Authentication failed: Invalid username or password"},
		{"bob\x00alice\x00alice-secret", "", "Authentication failed: Client requested an authorization id that is different from username"},
		{"bob\x00alice\x00wrong", "", "Authentication failed: Invalid username or password"},
		{"\x00\x00x", "", "Authentication failed: username not specified"},
		{"\x00nobody\x00", "", "Authentication failed: password not specified"},
		{"", "", "Invalid SASL/PLAIN response: expected 3 tokens, got 1"},
		{"a\x00b\x00c\x00d\x00e", "", "Invalid SASL/PLAIN response: expected 3 tokens, got 4"},
	} {
		_, user, err := NewPlainServer(passwords).Next([]byte(test.message))
		if user != test.user || (err == nil) != (test.user != "") {
			t.Errorf("%q: user %q, %v", test.message, user, err)
		}
		if err != nil && (!errors.Is(err, ErrRefused) || Explain(err, Plain) != test.told) {
			t.Errorf("%q: the client is told %q, want %q", test.message, Explain(err, Plain), test.told)
		}
	}
}

func TestPlainClientSendsItsCredentials(t *testing.T) {
	c, err := NewClient(Plain, Credentials{User: "alice", Password: "alice-secret"}, "")
	if err != nil {
		t.Fatal(err)
	}
	message, done, err := c.Next(nil)
	if string(message) != "\x00alice\x00alice-secret" || !done || err != nil {
		t.Errorf("%q %v %v", message, done, err)
	}
	c, _ = NewClient(Plain, Credentials{User: "alice", Password: "a\x00b"}, "")
	if _, _, err := c.Next(nil); err == nil {
		t.Error("a password with a zero byte cannot be sent")
	}
}

func FuzzPlain(f *testing.F) {
	f.Add([]byte("\x00alice\x00alice-secret"))
	f.Add([]byte("a\x00alice\x00\xff"))
	f.Fuzz(func(t *testing.T, message []byte) {
		_, user, err := NewPlainServer(passwords).Next(message)
		if (err == nil) != (user != "") {
			t.Errorf("user %q, %v", user, err)
		}
		if want, _ := passwords(user); err == nil && string(message) != "\x00"+user+"\x00"+want &&
			string(message) != user+"\x00"+user+"\x00"+want {
			t.Errorf("%q is accepted", message)
		}
	})
}
