package sasl

import (
	"errors"
	"strings"
	"testing"
)

var digestUsers = map[string]string{"alice": "alice-secret", "ödön": "pässword", "日本": "語", `a"b\c`: `",=\`}

func digestPassword(user string) (string, bool) {
	password, ok := digestUsers[user]
	return password, ok
}

// The inputs and the expected digests come from the example in RFC 2831.
func TestDigestMatchesTheRFCExample(t *testing.T) {
	l := digestLogin{
		user: "chris", realm: "elwood.innosoft.com", nonce: "OA6MG9tEQGm2hh", cnonce: "OA6MHXh6VqTrRk", uri: "imap/elwood.innosoft.com",
	}
	if got := l.response(digestMethod, "secret"); got != "d388dad90d4bbd760a152321f2143af7" {
		t.Errorf("the client proves %s", got)
	}
	if got := l.response("", "secret"); got != "ea40f60335c427b5527b84dbabcdfffd" {
		t.Errorf("the server proves %s", got)
	}
}

func TestDigestNeedsTheRightPassword(t *testing.T) {
	for user, password := range digestUsers {
		got, err := exchange(NewDigestClient(Credentials{User: user, Password: password}, clientNonce),
			NewDigestServer("n", digestPassword))
		if got != user || err != nil {
			t.Errorf("%s is logged in as %q, %v", user, got, err)
		}
	}
	for _, c := range []Credentials{
		{User: "alice", Password: "wrong"}, {User: "nobody", Password: "alice-secret"}, {User: "nobody"}, {User: "alice"},
	} {
		server := NewDigestServer("n", digestPassword)
		got, err := exchange(NewDigestClient(c, clientNonce), server)
		if got != "" || !errors.Is(err, ErrRefused) ||
			!strings.Contains(err.Error(), "wrong user or password") || server.Claimed() != c.User {
			t.Errorf("%+v is logged in as %q, %v", c, got, err)
		}
	}
}

// The test uses the DIGEST-MD5 response of ZooKeeper's Java client, which includes an authorization
// id (authzid).
func TestDigestServerAcceptsJavasClient(t *testing.T) {
	l := digestLogin{user: "alice", realm: digestRealm, nonce: "n", cnonce: "c", uri: digestURI, authzid: "alice"}
	message := `charset=utf-8,username="alice",realm="zk-sasl-md5",nonce="n",nc=00000001,cnonce="c",digest-uri="zookeeper/zk-sasl-md5",maxbuf=65536,response=` +
		l.response(digestMethod, "alice-secret") + `,qop=auth,authzid="alice"`
	for _, c := range []struct{ old, new, want string }{
		{"", "", ""},
		{`nonce="n"`, `nonce="m"`, "another login"},
		{"nc=00000001", "nc=00000002", "another login"},
		{`realm="zk-sasl-md5"`, `realm="x"`, `realm "x"`},
		{"zookeeper/", "kafka/", "kafka/zk-sasl-md5"},
		{"qop=auth", "qop=auth-conf", "use TLS"},
		{`authzid="alice"`, `authzid="super"`, "wrong user or password"},
		{`authzid="alice"`, `username="super"`, "twice"},
		{`authzid="alice"`, `authzid="alice`, "not closed"},
		{`cnonce="c",`, ``, "no nonce"},
		{`username="alice",`, ``, "no user"},
		{"charset=", strings.Repeat("x", maxDigestBytes), "longer"},
	} {
		server := NewDigestServer("n", digestPassword)
		if _, _, err := server.Next(nil); err != nil {
			t.Fatal(err)
		}
		_, user, err := server.Next([]byte(strings.Replace(message, c.old, c.new, 1)))
		if ok := c.want == ""; ok != (user == "alice") || !ok && (!errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: user %q, %v", c.new, user, err)
		}
		if _, user, err := server.Next([]byte(message)); user != "" || err == nil {
			t.Errorf("%s: a second answer logs in %q", c.new, user)
		}
	}
	if _, _, err := NewDigestServer("n", digestPassword).Next([]byte(message)); err == nil {
		t.Error("an answer without a challenge is accepted")
	}
}

// The client must reject a malformed or unsupported challenge, and a server that cannot prove that
// it knows the password.
func TestDigestClientRefusesBadServers(t *testing.T) {
	for challenge, want := range map[string]string{
		`realm="r",algorithm=md5-sess`:                       "no nonce",
		`realm="r",nonce="n",algorithm=sha`:                  `"sha"`,
		`realm="r",nonce="n",algorithm=md5-sess,qop="a,int"`: "only auth",
		`nonce`:               "no value",
		`nonce="n"x=y`:        "no comma",
		`nonce="n",nonce="m"`: "twice",
	} {
		c := NewDigestClient(Credentials{User: "alice", Password: "alice-secret"}, clientNonce)
		_, _, _ = c.Next(nil)
		if m, done, err := c.Next([]byte(challenge)); m != nil || done || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %q %v %v", challenge, m, done, err)
		}
	}
	c := NewDigestClient(Credentials{User: "alice", Password: "alice-secret"}, clientNonce)
	_, _, _ = c.Next(nil)
	if _, _, err := c.Next([]byte(`realm="a",realm="b",nonce="n",algorithm=md5-sess,qop="auth-int, auth"`)); err != nil {
		t.Error(err)
	}
	if _, done, err := c.Next([]byte("rspauth=0123")); done || err == nil {
		t.Error("a server that does not know the password is trusted")
	}
}

func FuzzDigestServer(f *testing.F) {
	l := digestLogin{user: "alice", realm: digestRealm, nonce: "n", cnonce: "c", uri: digestURI}
	f.Add([]byte(`username="alice",realm="zk-sasl-md5",nonce="n",nc=00000001,cnonce="c",digest-uri="zookeeper/zk-sasl-md5",response=` +
		l.response(digestMethod, "alice-secret")))
	f.Add([]byte(`a=b , c = "d\"" ,,`))
	f.Fuzz(func(t *testing.T, message []byte) {
		server := NewDigestServer("n", digestPassword)
		if _, _, err := server.Next(nil); err != nil {
			t.Fatal(err)
		}
		answer, user, err := server.Next(message)
		if (err == nil) != (user != "") || (err == nil) != (answer != nil) {
			t.Errorf("user %q, answer %q, %v", user, answer, err)
		}
		if _, known := digestUsers[user]; user != "" && !known {
			t.Errorf("%q logs in as %q", message, user)
		}
	})
}

func FuzzDigestClient(f *testing.F) {
	f.Add([]byte(`realm="zk-sasl-md5",nonce="n",charset=utf-8,algorithm=md5-sess`), []byte("rspauth=x"))
	f.Fuzz(func(t *testing.T, challenge, final []byte) {
		c := NewDigestClient(Credentials{User: "alice", Password: "alice-secret"}, clientNonce)
		_, _, _ = c.Next(nil)
		message, _, err := c.Next(challenge)
		if err == nil {
			// The client's message must be parsable, and repeat the challenge's nonce and realm.
			asked, _ := directives(challenge)
			if got, err := directives(message); len(message) <= maxDigestBytes &&
				(err != nil || got["nonce"] != asked["nonce"] || got["realm"] != asked["realm"]) {
				t.Errorf("%q is answered with %q, %v", challenge, message, err)
			}
		}
		if _, done, finalErr := c.Next(final); done && (err != nil || finalErr != nil) {
			t.Errorf("the server is trusted for %q and %q", challenge, final)
		}
	})
}
