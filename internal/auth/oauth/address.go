package oauth

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The lists of what the settings may name. They are system properties of Java, and so bind those who can change settings at run time.
// Without a list everything is allowed.
const (
	AllowedURLs  = "org.apache.kafka.sasl.oauthbearer.allowed.urls"
	allowedFiles = "org.apache.kafka.sasl.oauthbearer.allowed.files"
)

// address reads the URL of a server or of a file.
func (s Settings) address(name string) (*url.URL, error) {
	u, err := url.Parse(s.get(name))
	if err != nil || !isFile(u) && (u.Host == "" || u.Scheme != "http" && u.Scheme != "https") {
		return nil, fmt.Errorf("%s is not a URL with http, https or file, such as https://login.example.com/keys or file:///etc/kafka/keys.json", name)
	}
	// Kafka asks only the list of URLs about a file: URL, and allows nothing without that list. So where it is missing, the list of
	// files counts.
	list, entry := AllowedURLs, s.get(name)
	if _, set := s(AllowedURLs); !set && isFile(u) {
		list, entry = allowedFiles, filePath(u)
	}
	if !s.allows(list, entry) {
		return nil, fmt.Errorf("%s is not in the list %s; add it there, in the properties file or in KAFKA_OPTS", name, list)
	}
	return u, nil
}

// allows reports whether a list is not set, or has exactly this entry. An empty list allows nothing, and * everything.
func (s Settings) allows(list, entry string) bool {
	_, set := s(list)
	entries := s.list(list)
	return !set || slices.Contains(entries, entry) || slices.Contains(entries, "*")
}

func isFile(u *url.URL) bool { return u.Scheme == "file" }

// filePath is the file of a URL. Escapes such as %20 are decoded. Kafka does not decode them, so a file with exactly that name goes first.
func filePath(u *url.URL) string {
	written := u.Opaque // of file:keys.json
	if written == "" {
		written = u.EscapedPath()
	}
	if rest := strings.TrimPrefix(written, "/"); filepath.VolumeName(rest) != "" { // of file:///C:/keys.json
		written = rest
	}
	decoded, err := url.PathUnescape(written)
	if err != nil || decoded == written {
		return written
	}
	if _, err := os.Stat(written); err == nil {
		return written
	}
	return decoded
}
