package sasl

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// The example of RFC 7677.
const (
	clientNonce = "rOprNGfwEbeRWgbNEkqO"
	serverNonce = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
	exampleSalt = "W22ZaJ0SNY7soEsUEjb6gQ=="
	firstSent   = "n,,n=user,r=" + clientNonce
	firstGot    = "r=" + clientNonce + serverNonce + ",s=" + exampleSalt + ",i=4096"
	finalSent   = "c=biws,r=" + clientNonce + serverNonce + ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
	finalGot    = "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="
)

// stored returns a lookup of SCRAM credentials for the given users, each with the password
// "<name>-secret". It also knows "user", with the password "pencil". Every delegation token belongs
// to alice.
func stored(t testing.TB, mechanism string, users ...string) ScramLookup {
	t.Helper()
	salt, err := decode64(exampleSalt)
	if err != nil {
		t.Fatal(err)
	}
	credentials := map[string]ScramCredential{}
	for _, user := range append(users, "user") {
		password := user + "-secret"
		if user == "user" {
			password = "pencil"
		}
		if credentials[user], err = NewScramCredential(mechanism, password, salt, 4096); err != nil {
			t.Fatal(err)
		}
	}
	return func(name string, token bool) (ScramCredential, string, int64) {
		c, ok := credentials[name]
		if !ok {
			return Decoy(mechanism, "secret", name, credentials["user"]), "", 0
		}
		if token {
			return c, "alice", 12345
		}
		return c, name, 0
	}
}

func TestScramMatchesTheRFCExample(t *testing.T) {
	server := NewScramServer(ScramSHA256, serverNonce, stored(t, ScramSHA256))
	client, err := NewClient(ScramSHA256, Credentials{User: "user", Password: "pencil"}, clientNonce)
	if err != nil {
		t.Fatal(err)
	}
	if m, _, err := client.Next(nil); string(m) != firstSent || err != nil {
		t.Fatalf("client's first message: %q, %v", m, err)
	}
	if m, user, err := server.Next([]byte(firstSent)); string(m) != firstGot || user != "" || err != nil {
		t.Fatalf("server's first message: %q, user %q, %v", m, user, err)
	}
	if m, _, err := client.Next([]byte(firstGot)); string(m) != finalSent || err != nil {
		t.Fatalf("client's final message: %q, %v", m, err)
	}
	if m, user, err := server.Next([]byte(finalSent)); string(m) != finalGot || user != "user" || err != nil {
		t.Fatalf("server's final message: %q, user %q, %v", m, user, err)
	}
	if m, done, err := client.Next([]byte(finalGot)); m != nil || !done || err != nil {
		t.Fatalf("%q %v %v", m, done, err)
	}
}

// exchange runs a SASL exchange between client and server, and returns the authenticated user.
func exchange(client Client, server Server) (user string, err error) {
	message, done, err := client.Next(nil)
	for err == nil && message != nil {
		var answer []byte
		if answer, user, err = server.Next(message); err == nil && !done {
			message, done, err = client.Next(answer)
		} else {
			message = nil
		}
	}
	return user, err
}

func TestScramNeedsTheRightPassword(t *testing.T) {
	users := []string{"alice", "comma, equals=", "=2C=3D", "Ελένη", "line\nbreak"}
	for _, mechanism := range []string{ScramSHA256, ScramSHA512} {
		lookup := stored(t, mechanism, users...)
		login := func(c Credentials) (string, error) {
			client, err := NewClient(mechanism, c, clientNonce)
			if err != nil {
				t.Fatal(err)
			}
			return exchange(client, NewScramServer(mechanism, serverNonce, lookup))
		}
		for _, name := range users {
			if user, err := login(Credentials{User: name, Password: name + "-secret"}); user != name || err != nil {
				t.Errorf("%s %q: user %q, %v", mechanism, name, user, err)
			}
			if user, err := login(Credentials{User: name, Password: "wrong"}); user != "" || !errors.Is(err, ErrRefused) {
				t.Errorf("%s %q with a wrong password: user %q, %v", mechanism, name, user, err)
			}
		}
		if user, err := login(Credentials{User: "comma, equals=", Password: "comma, equals=-secret", Token: true}); user != "alice" ||
			err != nil {
			t.Errorf("%s with a token: user %q, %v", mechanism, user, err)
		}
	}
}

// The server accepts an independent SCRAM implementation.
func TestScramAcceptsAnIndependentClient(t *testing.T) {
	for mechanism, auth := range map[string]scram.Auth{
		ScramSHA256: {User: "a=b", Pass: "a=b-secret"}, ScramSHA512: {User: "a=b", Pass: "a=b-secret"},
	} {
		client := auth.AsSha256Mechanism()
		if mechanism == ScramSHA512 {
			client = auth.AsSha512Mechanism()
		}
		server := NewScramServer(mechanism, serverNonce, stored(t, mechanism, "a=b"))
		session, message, err := client.Authenticate(t.Context(), "")
		user := ""
		for done := false; err == nil && !done; {
			var answer []byte
			if answer, user, err = server.Next(message); err == nil {
				done, message, err = session.Challenge(answer)
			}
		}
		if user != "a=b" || err != nil {
			t.Errorf("%s: user %q, %v", mechanism, user, err)
		}
	}
}

// Old versions of librdkafka send their own nonce twice in the final message.
func TestScramAcceptsARepeatedClientNonce(t *testing.T) {
	lookup := stored(t, ScramSHA256)
	credential, _, _ := lookup("user", false)
	server := NewScramServer(ScramSHA256, serverNonce, lookup)
	if _, _, err := server.Next([]byte(firstSent)); err != nil {
		t.Fatal(err)
	}
	salted, err := saltPassword(scramHashes[ScramSHA256], "pencil", credential.Salt, credential.Iterations)
	if err != nil {
		t.Fatal(err)
	}
	final := "c=biws,r=" + clientNonce + clientNonce + serverNonce
	key := sign(scramHashes[ScramSHA256], salted, "Client Key")
	proof := xor(key, sign(scramHashes[ScramSHA256], credential.StoredKey, strings.TrimPrefix(firstSent, "n,,")+","+firstGot+","+final))
	if _, user, err := server.Next([]byte(final + ",p=" + encode64(proof))); user != "user" || err != nil {
		t.Errorf("user %q, %v", user, err)
	}
}

// A login as an unknown user must fail with the same messages as a login with a wrong password. The
// unknown user must get the same salt each time.
func TestScramUnknownUserLooksLikeAWrongPassword(t *testing.T) {
	lookup := stored(t, ScramSHA256, "alice")
	try := func(name string) (first string, told string) {
		server := NewScramServer(ScramSHA256, serverNonce, lookup)
		answer, _, err := server.Next([]byte("n,,n=" + name + ",r=abc"))
		if err != nil {
			t.Fatalf("%s: the first message is refused: %v", name, err)
		}
		_, _, err = server.Next([]byte("c=biws,r=abc" + serverNonce + ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="))
		return string(answer), Explain(err, ScramSHA256)
	}
	known, wrongPassword := try("alice")
	unknown, noSuchUser := try("mallory")
	again, _ := try("mallory")
	other, _ := try("trudy")
	if wrongPassword != noSuchUser || len(known) != len(unknown) {
		t.Errorf("differs: %q and %q, %q and %q", known, unknown, wrongPassword, noSuchUser)
	}
	if unknown != again || unknown == other {
		t.Errorf("salts of unknown users: %q, then %q; another has %q", unknown, again, other)
	}
}

func TestSaltOfUnknownUserLooksLikeARealOne(t *testing.T) {
	for real, form := range map[string]string{
		"1x2y3z4a5b6c7d8e9f0g1h2i3":        `^(1[0-9a-z]{25}|[1-9a-z][0-9a-z]{22,24})$`, // a salt from Kafka's tools
		"GEZDGNBVGY3TQOJQGEZDGNBVGY":       `^[A-Z2-7]{26}$`,
		"00112233445566778899aabbccddeeff": `^[0-9a-f]{32}$`,
		"Zm9v+mFyYmF6":                     `^[A-Za-z0-9+/]{12}$`,
		strings.Repeat("\x01\xfe", 20):     `[^ -~]`,
	} {
		for i := range 100 {
			c := Decoy(ScramSHA256, "secret", fmt.Sprint("user", i), ScramCredential{Salt: []byte(real), Iterations: 8192})
			if !regexp.MustCompile(form).Match(c.Salt) || c.Iterations != 8192 {
				t.Fatalf("like %q: salt %q and %d iterations", real, c.Salt, c.Iterations)
			}
		}
	}
}

func TestMalformedScramMessagesAreRefused(t *testing.T) {
	first := func(message string) error {
		_, _, err := NewScramServer(ScramSHA256, serverNonce, stored(t, ScramSHA256)).Next([]byte(message))
		return err
	}
	for _, message := range []string{
		"", "n", "n,,", "n,,n=,r=a", "n,,n=user", "n,,r=a,n=user", "n,,n=user,r=",
		"n,,n=us=er,r=a", "n,,n=user,r=a\x01", "n,,n=\xff,r=a", "n,,n=us\x00er,r=a",
		"p=tls-unique,,n=user,r=a", "x,,n=user,r=a", "n,b=user,n=user,r=a", "n,a=other,n=user,r=a", "n,,m=x,n=user,r=a",
	} {
		if err := first(message); !errors.Is(err, ErrRefused) {
			t.Errorf("%q: %v", message, err)
		}
	}
	if err := first("y,a=user,n=user,r=a,ext=1"); err != nil {
		t.Error(err)
	}
	for _, message := range []string{
		"", strings.Replace(finalSent, "biws", "eSws", 1),
		strings.Replace(finalSent, "r=r", "r=R", 1), strings.Replace(finalSent, ",p=", ",q=", 1),
		strings.Replace(finalSent, ",p=d", ",p=e", 1), finalSent[:len(finalSent)-4],
		"c=biws,r=" + clientNonce + serverNonce + ",p=", firstSent,
	} {
		server := NewScramServer(ScramSHA256, serverNonce, stored(t, ScramSHA256))
		if _, _, err := server.Next([]byte(firstSent)); err != nil {
			t.Fatal(err)
		}
		if _, user, err := server.Next([]byte(message)); !errors.Is(err, ErrRefused) || user != "" {
			t.Errorf("%q: user %q, %v", message, user, err)
		}
		if _, user, err := server.Next([]byte(finalSent)); !errors.Is(err, ErrRefused) || user != "" {
			t.Errorf("after %q the right proof comes too late: user %q, %v", message, user, err)
		}
	}
}

func TestScramClientTrustsNobody(t *testing.T) {
	for _, answers := range [][]string{
		{"r=other" + serverNonce + ",s=" + exampleSalt + ",i=4096"},
		{"r=" + clientNonce + ",s=" + exampleSalt + ",i=4096"},
		{strings.Replace(firstGot, "4096", "100", 1)},
		{strings.Replace(firstGot, "4096", "2000000000", 1)},
		{"r=" + clientNonce + serverNonce + ",s=?,i=4096"},
		{""},
		{firstGot, "e=other-error"},
		{firstGot, strings.Replace(finalGot, "v=6", "v=7", 1)},
		{firstGot, ""},
	} {
		client, err := NewClient(ScramSHA256, Credentials{User: "user", Password: "pencil"}, clientNonce)
		if err != nil {
			t.Fatal(err)
		}
		done := false
		_, _, err = client.Next(nil)
		for _, answer := range answers {
			if err != nil {
				t.Fatalf("%q: too early: %v", answers, err)
			}
			_, done, err = client.Next([]byte(answer))
		}
		if err == nil {
			t.Errorf("%q: accepted, done %v", answers, done)
		}
	}
}

func FuzzScramServer(f *testing.F) {
	f.Add([]byte(firstSent), []byte(finalSent))
	f.Add([]byte("n,a=user,n=user,r=a,tokenauth=true"), []byte("c=biws,r=a,p=AAAA"))
	f.Add([]byte("\xff"), []byte(firstSent))
	lookup := stored(f, ScramSHA256)
	f.Fuzz(func(t *testing.T, first, final []byte) {
		server := NewScramServer(ScramSHA256, serverNonce, lookup)
		_, user, err := server.Next(first)
		if user != "" {
			t.Errorf("%q logs in", first)
		}
		_, user, finalErr := server.Next(final)
		if user != "" && (err != nil || finalErr != nil) {
			t.Errorf("user %q in spite of %v, %v", user, err, finalErr)
		}
		if finalErr == nil && user == "" {
			t.Error("neither an error nor a user")
		}
	})
}

func FuzzScramClient(f *testing.F) {
	f.Add([]byte(firstGot), []byte(finalGot))
	f.Add([]byte("0"), []byte("v=\r"))
	f.Add([]byte("r="+clientNonce+"x,s=AAAA,i=4096,e=x"), []byte("e=other-error"))
	f.Fuzz(func(t *testing.T, first, final []byte) {
		client, err := NewClient(ScramSHA256, Credentials{User: "user", Password: "pencil"}, clientNonce)
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := client.Next(nil); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(first), ",i=") && !strings.Contains(string(first), ",i=4096") {
			return // a large iteration count would take too long
		}
		_, _, firstErr := client.Next(first)
		_, done, err := client.Next(final)
		if done && err == nil && (firstErr != nil || string(first) == firstGot && string(final) != finalGot) {
			t.Errorf("the server is trusted for %q and %q", first, final)
		}
	})
}
