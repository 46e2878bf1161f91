package login

import (
	"crypto/subtle"
	"errors"

	"gregor/internal/auth/sasl"
	"gregor/internal/auth/token"
	"gregor/internal/metadata"
)

// ErrPassword is the same whether the user does not exist or the password is wrong.
var ErrPassword = errors.New("wrong user or password")

// HasPasswords reports whether the listener has a mechanism with passwords.
func (l *Listener) HasPasswords() bool { return l.Has(sasl.Plain) || len(l.scram) > 0 }

// CheckPassword returns as who a client could log in with a name and a password, by any mechanism of the listener. They may be the id
// and the HMAC of a delegation token. It takes milliseconds, and a refusal takes as long for a user as for an unknown name.
func (l *Listener) CheckPassword(name, password string) (user string, terms sasl.Terms, err error) {
	if l.Has(sasl.Plain) {
		_, user, err := l.Begin(sasl.Plain).Next([]byte("\x00" + name + "\x00" + password))
		if err == nil {
			return user, terms, nil
		}
	}
	for _, mechanism := range l.mechanisms {
		users := l.scram[mechanism]
		if users == nil {
			continue
		}
		if user, terms := users.checkPassword(name, password); user != "" {
			return user, terms, nil
		}
	}
	return "", terms, ErrPassword
}

// checkPassword returns no user if the password is wrong.
func (u *scramUsers) checkPassword(name, password string) (user string, terms sasl.Terms) {
	secret := u.tokens.secret
	isToken := secret != "" && subtle.ConstantTimeCompare([]byte(password), []byte(token.Password(secret, name))) == 1
	want, user, expiresMs := u.find(name, isToken)
	got, err := sasl.NewScramCredential(u.mechanism, password, want.Salt, want.Iterations)
	if err != nil || subtle.ConstantTimeCompare(got.StoredKey, want.StoredKey) != 1 {
		return "", terms
	}
	return user, sasl.Terms{ExpiresMs: expiresMs, Token: isToken}
}

// PasswordVersion is all that CheckPassword knows of one name. While it stays equal, so do the answers, until their terms expire. That
// holds across the Listeners of a broker, because records of the metadata never change and the secret of tokens is static.
type PasswordVersion struct {
	plain string
	scram [2]*metadata.UserScramCredentialRecord
	token *metadata.DelegationTokenRecord
}

// PasswordVersion returns the current version for a name. It computes no hash. The listener must have the metadata.
func (l *Listener) PasswordVersion(name string) PasswordVersion {
	version := PasswordVersion{plain: l.passwords[name]}
	for mechanism, users := range l.scram {
		image, number := users.image(), scramNumbers[mechanism]
		version.scram[number-1] = image.ScramCredential(number, name)
		version.token = image.DelegationToken(name)
	}
	return version
}
