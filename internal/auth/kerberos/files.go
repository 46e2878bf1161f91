package kerberos

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/userfile"
)

// keytabPath returns the path of the keytab, from the first of these sources that is set:
//   - the keyTab option of the login module
//   - default_keytab_name in krb5.conf
//   - the defaults /etc/krb5.keytab and ~/krb5.keytab
//
// If the source names several files, the first one that exists is used.
func (id identity) keytabPath() string {
	if name := id.options["keyTab"]; name != "" {
		return filePath(name)
	}
	var paths []string
	for name := range strings.FieldsSeq(id.config.profile.sub("libdefaults").value("default_keytab_name")) {
		paths = append(paths, filePath(expand(name)))
	}
	if paths == nil {
		home, _ := os.UserHomeDir()
		paths = []string{"/etc/krb5.keytab", filepath.Join(home, "krb5.keytab")}
	}
	return paths[max(slices.IndexFunc(paths, userfile.MayExist), 0)]
}

// cachePath returns the path of the ticket cache that kinit writes. Like Java, this package
// supports only file caches.
func (id identity) cachePath() (string, error) {
	name := cmp.Or(id.options["ticketCache"], os.Getenv("KRB5CCNAME"))
	if name == "" {
		usual := fmt.Sprintf("/tmp/krb5cc_%d", os.Getuid())
		name = cmp.Or(expand(id.config.profile.sub("libdefaults").value("default_ccache_name")), usual)
		if !userfile.MayExist(filePath(name)) && userfile.MayExist(usual) {
			name = usual
		}
	}
	kind, _, _ := strings.Cut(name, ":")
	if slices.Contains([]string{"KCM", "KEYRING", "DIR", "API", "MEMORY", "MSLSA"}, kind) {
		return "", fmt.Errorf(
			"the tickets are in a cache of the kind %s, and only a file can be read; set KRB5CCNAME=FILE:/tmp/krb5cc_%d and run kinit",
			kind, os.Getuid())
	}
	return filePath(name), nil
}

// filePath extracts the path from a name such as FILE:/etc/kafka.keytab or
// file:///etc/kafka%20one.keytab.
func filePath(name string) string {
	for _, kind := range []string{"FILE:", "WRFILE:", "ANY:FILE:", "SRVTAB:"} {
		if len(name) < len(kind) || !strings.EqualFold(name[:len(kind)], kind) {
			continue
		}
		path := name[len(kind):]
		if rest, ok := strings.CutPrefix(path, "//localhost/"); ok {
			path = "/" + rest
		}
		if rest := strings.TrimLeft(path, "/"); filepath.VolumeName(rest) != "" {
			path = rest // Drop the slashes before the Windows drive in file:///C:/kafka.keytab.
		}
		if decoded, err := url.PathUnescape(path); err == nil && !userfile.MayExist(path) {
			return decoded
		}
		return path
	}
	return name
}

// expand replaces parameters such as %{uid} in a file name from krb5.conf.
func expand(name string) string {
	uid := strconv.Itoa(os.Getuid())
	return strings.NewReplacer("%{uid}", uid, "%{USERID}", uid, "%{euid}", strconv.Itoa(os.Geteuid()), "%{TEMP}", os.TempDir(),
		"%{username}", os.Getenv("USER"), "%{null}", "").Replace(name)
}
