package oauth

import (
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/userfile"
)

// These Java system properties list the URLs and files that the OAuth settings may refer to. A user
// who may alter broker settings at run time cannot change system properties, and so cannot bypass
// the lists. For a node without a list, see [Settings.CheckAddresses].
const (
	AllowedURLs  = "org.apache.kafka.sasl.oauthbearer.allowed.urls"
	allowedFiles = "org.apache.kafka.sasl.oauthbearer.allowed.files"
)

// CheckAddresses returns an error if the settings have an address that no allow list covers, and
// that is not in the node's properties file either. Such an address was set at run time. The node
// would trust the keys there, or send its own secret there.
func (s Settings) CheckAddresses(file map[string]string) error {
	if _, set := s(AllowedURLs); set {
		return nil
	}
	_, listsFiles := s(allowedFiles)
	for _, name := range []string{keysURL, tokenURL} {
		address := s.get(name)
		isAllowed := address == "" || listsFiles && strings.HasPrefix(address, "file:")
		for key, value := range file {
			isAllowed = isAllowed || strings.HasSuffix(key, name) && strings.TrimSpace(value) == address
		}
		if !isAllowed {
			return fmt.Errorf("%s names an address that is not in the node's properties file; set it there, or add it to the list %s there",
				name, AllowedURLs)
		}
	}
	return nil
}

// address parses the http, https or file URL in the named setting, and checks it against the allow
// lists.
func (s Settings) address(name string) (*url.URL, error) {
	u, err := url.Parse(s.get(name))
	if err != nil || !isFile(u) && (u.Host == "" || u.Scheme != "http" && u.Scheme != "https") {
		return nil, fmt.Errorf(
			"%s is not a URL with http, https or file, such as https://login.example.com/keys or file:///etc/kafka/keys.json", name)
	}
	// If the operator has set no allow list for URLs, check a file: URL against the allow list for
	// files. An unset list allows everything, unlike in Kafka, so the URL could otherwise name any
	// file.
	list, entry := AllowedURLs, s.get(name)
	if _, set := s(AllowedURLs); !set && isFile(u) {
		list, entry = allowedFiles, filePath(u)
	}
	if !s.allows(list, entry) {
		return nil, fmt.Errorf("%s is not in the list %s; add it there, in the properties file or in KAFKA_OPTS", name, list)
	}
	return u, nil
}

// allows reports whether the named allow list permits entry. An unset list or "*" permits
// everything, and an empty list permits nothing.
func (s Settings) allows(list, entry string) bool {
	_, set := s(list)
	entries := s.list(list)
	return !set || slices.Contains(entries, entry) || slices.Contains(entries, "*")
}

func isFile(u *url.URL) bool { return u.Scheme == "file" }

// filePath returns the path of a file: URL, with escapes such as %20 decoded. Kafka does not decode
// escapes, so if a file with the undecoded name exists, that file is used.
func filePath(u *url.URL) string {
	written := u.Opaque // set for a relative URL such as file:keys.json
	if written == "" {
		written = u.EscapedPath()
	}
	// A Windows URL such as file:///C:/keys.json.
	if rest := strings.TrimPrefix(written, "/"); filepath.VolumeName(rest) != "" {
		written = rest
	}
	decoded, err := url.PathUnescape(written)
	if err != nil || decoded == written {
		return written
	}
	if userfile.MayExist(written) {
		return written
	}
	return decoded
}
