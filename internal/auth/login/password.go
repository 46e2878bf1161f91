package login

import (
	"crypto/subtle"
	"errors"

	"gregor/internal/auth/sasl"
	"gregor/internal/auth/token"
	"gregor/internal/metadata"
)

// ErrPassword is returned both for an unknown user and for a wrong password.
var ErrPassword = errors.New("wrong user or password")

// HasPasswords reports whether the listener has a mechanism with passwords.
func (l *Listener) HasPasswords() bool { return l.Has(sasl.Plain) || len(l.scram) > 0 }

// CheckPassword verifies a name and a plain password against the listener's PLAIN and SCRAM users,
// and returns the authenticated user. The name and password may also be the id and HMAC of a
// delegation token. The check takes milliseconds, and takes as long for a wrong password as for an
// unknown name.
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

// checkPassword verifies a plain password against the SCRAM credential. It returns an empty user if
// the password is wrong.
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

// PasswordVersion identifies the credentials that CheckPassword uses for one user name. A caller
// may cache a result of CheckPassword until the version changes or the result's Terms expire.
//
// Versions from different Listeners of a broker may be compared with each other. That is safe
// because metadata records are immutable, and the secret of delegation tokens cannot change at
// runtime.
type PasswordVersion struct {
	plain string
	scram [2]*metadata.UserScramCredentialRecord
	token *metadata.DelegationTokenRecord
}

// Has reports whether the user has a password for a mechanism, which is PLAIN or one of SCRAM.
func (v PasswordVersion) Has(mechanism string) bool {
	if mechanism == sasl.Plain {
		return v.plain != ""
	}
	return v.scram[scramNumbers[mechanism]-1] != nil
}

// PasswordVersion returns a value that changes whenever the named user's credentials do. It is
// cheap, because it hashes no password. The Listener must have been created with a metadata image.
func (l *Listener) PasswordVersion(name string) PasswordVersion {
	version := PasswordVersion{plain: l.passwords[name]}
	for mechanism, users := range l.scram {
		image, number := users.image(), scramNumbers[mechanism]
		version.scram[number-1] = image.ScramCredential(number, name)
		version.token = image.DelegationToken(name)
	}
	return version
}
