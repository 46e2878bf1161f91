package standalone

import (
	"crypto/md5"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"log/slog"
	"maps"
	"strconv"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/properties"
	"gregor/internal/base/userfile"
	"gregor/internal/config"
)

// rereadAfter is how long a changed password, or a removed user, may still be accepted.
const rereadAfter = time.Second

// passwordFile is a file in Jetty's format, whose lines are "NAME: PASSWORD,ROLE,ROLE".
type passwordFile struct {
	path string
	log  *slog.Logger

	mu       sync.Mutex
	readAt   time.Time
	isSilent bool
	lines    map[string]string
	users    map[string]user
}

// user is one line of a password file. The zero value has no valid password.
type user struct {
	digest []byte // the MD5 or the SHA-256 of the password
	roles  []string
}

// read loads the file. After an error there are no users, so that nobody gets in. Only a file that
// does not answer keeps its users, because clients do not repeat a refused request.
func (f *passwordFile) read() error {
	lines, err := config.ReadProperties(f.path)
	f.readAt = time.Now()
	wasSilent := f.isSilent
	f.isSilent = errors.Is(err, userfile.ErrNoAnswer)
	if f.isSilent {
		if !wasSilent {
			f.log.Warn("the password file does not answer, so its last users stay in force", "error", err.Error())
		}
		return err
	}
	if err != nil {
		lines = nil
	}
	if maps.Equal(lines, f.lines) {
		return err
	}
	f.lines = lines
	f.users = map[string]user{}
	for name, line := range lines {
		password, roles, _ := strings.Cut(line, ",")
		f.users[name] = user{digest: digestOf(strings.TrimSpace(password)), roles: properties.List(roles)}
		if f.users[name].digest == nil {
			f.log.Warn("a user cannot log in; write the password as plain text, or with OBF: or MD5:", "user", name, "file", f.path)
		}
	}
	return err
}

func (f *passwordFile) user(name string) user {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.readAt) >= rereadAfter {
		hadUsers := len(f.users) > 0
		if err := f.read(); err != nil && hadUsers && !f.isSilent {
			f.log.Error("nobody can log in until the password file is readable again", "error", err.Error())
		}
	}
	return f.users[name]
}

// hasPassword computes both digests, so that its time does not reveal which users exist.
func (u user) hasPassword(password string) bool {
	short, long := md5.Sum([]byte(password)), sha256.Sum256([]byte(password))
	return subtle.ConstantTimeCompare(u.digest, short[:])|subtle.ConstantTimeCompare(u.digest, long[:]) == 1
}

// digestOf returns the digest for a password as the file has it. It returns nil for an empty or
// malformed password, and for a hash of another kind, whose text must not work as a password.
func digestOf(stored string) []byte {
	if text, ok := strings.CutPrefix(stored, "MD5:"); ok {
		digest, err := hex.DecodeString(text)
		if err != nil || len(digest) != md5.Size {
			return nil
		}
		return digest
	}
	if hasAnyPrefix(stored, "CRYPT:", "MD:", "PBKDF2:", "BCRYPT:") {
		return nil
	}
	if text, ok := strings.CutPrefix(stored, "OBF:"); ok {
		stored = deobfuscate(text)
	}
	if stored == "" {
		return nil
	}
	digest := sha256.Sum256([]byte(stored))
	return digest[:]
}

// deobfuscate decodes Jetty's OBF format, or returns "". Each byte is written as four digits in
// base 36, whose value is 256*high + low. After a U the byte is high. Otherwise the byte is the
// mean of high and low, less 127.
func deobfuscate(text string) string {
	const digits = 4
	var password []byte
	for text != "" {
		rest, isHigh := strings.CutPrefix(text, "U")
		n, err := strconv.ParseUint(rest[:min(digits, len(rest))], 36, 32)
		switch {
		case err != nil || len(rest) < digits:
			return ""
		case isHigh:
			password = append(password, byte(n>>8))
		default:
			password = append(password, byte((n>>8+n&0xff)/2-127))
		}
		text = rest[digits:]
	}
	return string(password)
}
