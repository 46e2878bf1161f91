package zkdata

import (
	"encoding/base64"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/javafloat"
	"gregor/internal/metadata"
)

// ClientParents are the znodes below which Kafka 3.9 stores quotas and SCRAM credentials: in
// /config/clients/C, /config/users/U, /config/users/U/clients/C and /config/ips/IP. The names are
// encoded by EntityName.

var ClientParents = []string{"/config/clients", "/config/users", "/config/ips"}

// ScramNames maps the number of a SCRAM mechanism to its key in the znode of a user.
var ScramNames = map[int8]string{1: "SCRAM-SHA-256", 2: "SCRAM-SHA-512"}

// IsCredential reports whether a key in the znode of a user names a SCRAM credential.
func IsCredential(key string) bool {
	return slices.Contains(slices.Collect(maps.Values(ScramNames)), key)
}

// CredentialsOf returns the credentials that the znode of a user should contain according to image.
func CredentialsOf(image *metadata.Image, znodeName string) map[string]string {
	user, _ := url.QueryUnescape(znodeName) // an invalid name has no credentials
	credentials := map[string]string{}
	for mechanism, key := range ScramNames {
		if r := image.ScramCredential(mechanism, user); r != nil {
			credentials[key] = ScramRecordText(r)
		}
	}
	return credentials
}

// ScramRecordText is like ScramText, but formats a metadata record.
func ScramRecordText(r *metadata.UserScramCredentialRecord) string {
	return ScramText(r.Salt, r.StoredKey, r.ServerKey, r.Iterations)
}

// ScramText formats a SCRAM credential for the znode of a user.
func ScramText(salt, storedKey, serverKey []byte, iterations int32) string {
	b64 := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("salt=%s,stored_key=%s,server_key=%s,iterations=%d", b64(salt), b64(storedKey), b64(serverKey), iterations)
}

// ParseScramCredential parses the result of ScramText.
func ParseScramCredential(user string, mechanism int8, text string) (*metadata.UserScramCredentialRecord, error) {
	fields := map[string]string{}
	for field := range strings.SplitSeq(text, ",") {
		key, value, _ := strings.Cut(field, "=")
		fields[key] = value
	}
	iterations, err := strconv.ParseInt(fields["iterations"], 10, 32)
	valid := err == nil && iterations > 0
	decode := func(key string) []byte {
		b, err := base64.StdEncoding.DecodeString(fields[key])
		valid = valid && err == nil && len(b) > 0
		return b
	}
	r := &metadata.UserScramCredentialRecord{Name: user, Mechanism: mechanism,
		Salt: decode("salt"), StoredKey: decode("stored_key"), ServerKey: decode("server_key"), Iterations: int32(iterations)}
	if !valid {
		return nil, fmt.Errorf("the credential of %s is invalid; set the password again with kafka-configs", ScramNames[mechanism])
	}
	return r, nil
}

// quotaPath returns the path of the znode that stores the quotas of entity, or "" if Kafka 3.9 does
// not support such an entity.
func quotaPath(entity []metadata.QuotaEntity) string {
	names := map[string]string{}
	for _, e := range entity {
		names[e.EntityType] = entityName(e.EntityName)
	}
	user, client, ip := names["user"], names["client-id"], names["ip"]
	switch {
	case len(names) == 2 && user != "" && client != "":
		return "/config/users/" + user + "/clients/" + client
	case len(names) != 1:
		return ""
	case user != "":
		return "/config/users/" + user
	case client != "":
		return "/config/clients/" + client
	case ip != "":
		return "/config/ips/" + ip
	}
	return ""
}

// DefaultEntity is the name of the znode that stores the defaults for all brokers, users, clients
// or addresses.
const DefaultEntity = "<default>"

// UserPath returns the path of a user's znode.
func UserPath(name string) string { return "/config/users/" + EntityName(name) }

func entityName(name *string) string {
	if name == nil {
		return DefaultEntity
	}
	return EntityName(*name)
}

// EntityName encodes the name of a user or a client for use in a znode path. It is like Java's
// URLEncoder, but encodes a space as %20.
func EntityName(name string) string {
	return strings.NewReplacer("+", "%20", "~", "%7E").Replace(url.QueryEscape(name))
}

// quotaText formats the value of a quota for a znode. For some keys, Kafka stores the value as an
// integer.
func quotaText(key string, v float64) string {
	switch key {
	case "producer_byte_rate", "consumer_byte_rate", "connection_creation_rate":
		return strconv.FormatInt(int64(v+1e-6), 10)
	}
	return javafloat.Format(v, 64)
}
