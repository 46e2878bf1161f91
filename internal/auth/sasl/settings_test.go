package sasl

import (
	"errors"
	"maps"
	"testing"
)

func TestLoginModulesYieldCredentials(t *testing.T) {
	plain, err := ParseJAAS(PlainModule + ` required username=admin password=a user_admin=a user_alice=b;`)
	if err != nil {
		t.Fatal(err)
	}
	token, err := ParseJAAS(ScramModule + ` required username=id password=hmac tokenauth=true user_bob=c;`)
	if err != nil {
		t.Fatal(err)
	}
	if users := PlainPasswords(token, plain); !maps.Equal(users, map[string]string{"admin": "a", "alice": "b"}) {
		t.Errorf("%v", users)
	}
	if c, err := CredentialsOf(LoginModule{}, token, plain); c != (Credentials{"id", "hmac", true}) || err != nil {
		t.Errorf("%v, %v", c, err)
	}
	if _, err := CredentialsOf(LoginModule{Options: map[string]string{"username": "x"}}); !errors.Is(err, ErrNoCredentials) {
		t.Error(err)
	}
}
